#include "client/wrapper/lookout.h"

#include <string.h>

#include "protobuf-c/quark/version/v1/version_tracker.pb-c.h"

enum { PAUSE_MS = 50, FAILURE_PAUSE_MS = 500, SILOS_MAX = 1000 };

void lookout_init(struct lookout *lookout, const struct invocation *invocation, const qvt_silo_options *silo)
{
    *lookout = (struct lookout){.silo = silo};
    lookout->views = command_alloc(invocation->memory, silo->version_count * sizeof *lookout->views);
    async_call_init(&lookout->call, invocation);
}

static void hear_proxies(struct proxies_view *view, const Quark__Version__V1__GetProxiesResponse *answer)
{
    view->is_complete = !answer->incomplete;
    view->has_proxies = answer->proxies > 0;
    if (answer->n_silos > 0) {
        view->is_draining = answer->silos[0]->draining;
        view->is_routed = answer->silos[0]->routed;
        view->is_busy = answer->silos[0]->busy;
    }
    for (size_t i = 0; i < answer->n_quiet_moves; i++) {
        view->quiet_moves[answer->quiet_moves[i]->slot % HOME_SLOTS] = answer->quiet_moves[i]->target_term;
    }
}

static enum others judge_others(const Quark__Version__V1__ListSilosResponse *answer, const char *own_id)
{
    enum others others = OTHERS_NONE;
    for (size_t i = 0; i < answer->n_silos && others != OTHERS_WELL; i++) {
        const Quark__Version__V1__SiloInfo *silo = answer->silos[i];
        const bool is_well = silo->status == QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_ACTIVE && !silo->unhealthy &&
                             !silo->suspect &&
                             silo->scheduling == QUARK__VERSION__V1__SCHEDULING__SCHEDULING_SCHEDULABLE;
        if (strcmp(silo->silo_id, own_id) != 0) {
            others = is_well ? OTHERS_WELL : OTHERS_UNWELL;
        }
    }
    return others;
}

void lookout_hear(struct lookout *lookout)
{
    struct async_call *call = &lookout->call;
    if (!async_call_take(call, false)) {
        return;
    }
    const void *answer = call->answer;
    if (call->method == METHOD(LIST_SILOS)) {
        lookout->others = answer == NULL ? OTHERS_UNKNOWN : judge_others(answer, lookout->silo->silo_id);
        return;
    }
    struct proxies_view *view = &lookout->views[lookout->type];
    lookout->has_failed = answer == NULL && call->error.status != QVT_UNIMPLEMENTED;
    *view = (struct proxies_view){.asked_ms = lookout->has_failed ? 0 : lookout->asked_ms, .is_complete = true};
    if (answer != NULL) {
        hear_proxies(view, answer);
    }
}

static bool may_ask(struct lookout *lookout, int64_t pause_ms, int64_t now_ms)
{
    const bool may = !lookout->call.is_running && now_ms - lookout->asked_ms >= pause_ms;
    lookout->asked_ms = may ? now_ms : lookout->asked_ms;
    return may;
}

static char *copy_type(struct lookout *lookout, size_t type)
{
    const char *name = lookout->silo->versions[type].actor_type;
    return memcpy(command_alloc(&lookout->call.memory, strlen(name) + 1), name, strlen(name));
}

/* The read is linearizable, because the answer must show the drain that has caused a move. */
void lookout_ask_proxies(struct lookout *lookout, uint64_t incarnation, int64_t now_ms)
{
    struct async_call *call = &lookout->call;
    if (!may_ask(lookout, lookout->has_failed ? FAILURE_PAUSE_MS : PAUSE_MS, now_ms)) {
        return;
    }
    Quark__Version__V1__GetProxiesRequest *request = command_alloc(&call->memory, sizeof *request);
    quark__version__v1__get_proxies_request__init(request);
    lookout->type = (lookout->type + 1) % lookout->silo->version_count;
    request->cluster = call->settings.cluster;
    request->actor_type = copy_type(lookout, lookout->type);
    request->incarnations = command_alloc(&call->memory, sizeof incarnation);
    request->incarnations[request->n_incarnations++] = incarnation;
    request->linearizable = true;
    async_call_send(call, METHOD(GET_PROXIES), &request->base, &quark__version__v1__get_proxies_response__descriptor);
}

void lookout_ask_others(struct lookout *lookout, int64_t now_ms)
{
    static Quark__Version__V1__SiloStatus living[] = {QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_JOINING,
                                                      QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_ACTIVE};
    struct async_call *call = &lookout->call;
    if (!may_ask(lookout, PAUSE_MS, now_ms)) {
        return;
    }
    Quark__Version__V1__ListSilosRequest *request = command_alloc(&call->memory, sizeof *request);
    quark__version__v1__list_silos_request__init(request);
    request->cluster = call->settings.cluster;
    request->actor_type = copy_type(lookout, 0);
    request->statuses = living;
    request->n_statuses = sizeof living / sizeof living[0];
    request->page_size = SILOS_MAX;
    request->linearizable = true;
    async_call_send(call, METHOD(LIST_SILOS), &request->base, &quark__version__v1__list_silos_response__descriptor);
}

struct proxies_summary lookout_summary(const struct lookout *lookout, int64_t since_ms)
{
    struct proxies_summary summary = {.is_known = true};
    for (const struct proxies_view *view = lookout->views; view < lookout->views + lookout->silo->version_count;
         view++) {
        const bool counts = view->asked_ms >= since_ms && view->is_complete;
        summary.is_known &= counts;
        summary.is_draining |= counts && view->is_draining;
        summary.is_routed |= counts && view->is_routed;
        summary.is_busy |= counts && view->is_busy;
    }
    return summary;
}

/* The silo registers, is offered while its container passes the check, follows drains, and leaves when the container
 * ends. It also leaves if it withdraws or the container gets another name. The agent then makes a new one.
 *
 * The instance id comes from the container's id. So a restarted or second agent continues the incarnation that the
 * tracker has, with its status and its drain. */
#include "client/qvtctl/agent/container_silo.h"

#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "base/minmax.h"
#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/wrapper/readiness.h"
#include "rules/validate.h"

enum {
    CHECK_EVERY_MS = 1000,
    HURRIED_CHECK_MS = 100,   /* while a container starts or stops, each pause adds to the downtime */
    HURRIED_FOR_MS = 30000,   /* a container that never listens must not keep the agent busy */
    START_PATIENCE_MS = 3000, /* for so long, the log does not mention that a new container is not ready */
    FIRST_HEALTH_MS = 15000,  /* a health check that never passes must not keep a site down when it gets qvt */
    REFUSED_PAUSE_MS = 10000  /* a silo that the tracker refuses must not flood the log */
};

struct container_silo {
    struct container *container;
    struct agent_service *service;
    struct container_listing registered; /* the container at the registration */
    char id[SILO_ID_MAX + 1];
    char log_prefix[CONTAINER_ADDRESS_SIZE + 2];
    struct arena memory;
    qvt_actor_version type;
    struct detached_program program;
    struct member_options member_options;
    struct member member;
    struct lookout lookout;
    struct readiness readiness;
    struct periodic_command no_save;
    struct draining_options drain_options;
    struct draining drain;
    enum port_state port;      /* the last clear answer of the port */
    enum check_result verdict; /* what Docker said at the last check */
    int64_t began_ms, check_due_ms, due_ms;
    bool has_logged_wait;
};

/* ---- the check ---- */

static enum check_result docker_verdict(const struct container *container, int64_t now_ms)
{
    if (container_is_unfit(container, now_ms)) {
        return CHECK_UNFIT;
    }
    return container->listing.lacks_health ? CHECK_FAILED : CHECK_PASSED;
}

/* The port is probed by the container's name, as a proxy would reach it. A list may have a stale IP address. */
static void run_container_check(struct container_silo *silo, int64_t now_ms)
{
    const struct container_listing *listing = &silo->container->listing;
    enum port_state port = PORT_UNKNOWN;
    if (!listing->is_apart && !listing->is_paused) {
        port = port_probe(silo->registered.address, silo->service->port);
    }
    if (port != PORT_UNKNOWN) {
        silo->port = port;
    }

    silo->verdict = docker_verdict(silo->container, now_ms);
    if (silo->port == PORT_CLOSED) {
        readiness_record(&silo->readiness, CHECK_CLOSED);
    } else if (silo->port == PORT_OPEN || silo->verdict != CHECK_PASSED) {
        readiness_record(&silo->readiness, silo->verdict);
    }

    const bool is_starting = !silo->member.state.is_offered && now_ms - silo->began_ms < HURRIED_FOR_MS;
    silo->check_due_ms = now_ms + (is_starting && silo->port != PORT_OPEN ? HURRIED_CHECK_MS : CHECK_EVERY_MS);
}

static void log_wait(const struct container_silo *silo)
{
    if (silo->container->listing.is_apart) {
        report_notice("warning: %sthe silo stays JOINING, because the container shares no network with the agent; "
                      "add a network of the service %s to the agent and the proxy",
                      silo->log_prefix, silo->service->name);
    } else if (silo->port != PORT_OPEN) {
        report_notice("%sthe silo stays JOINING until the container takes connections on port %u", silo->log_prefix,
                      (unsigned)silo->service->port);
    } else {
        report_notice("%sthe silo stays JOINING until Docker's health check passes", silo->log_prefix);
    }
}

/* Docker's first health check may come 30 s after a restart. Without qvt, the container would serve meanwhile. So a
 * service that has served before does not wait for it, unless another silo is healthy. A new one waits briefly. */
static bool is_needed_now(struct container_silo *silo, int64_t now_ms)
{
    const bool may_skip_health = silo->service->has_served || now_ms - silo->began_ms >= FIRST_HEALTH_MS;
    return may_skip_health && silo->port == PORT_OPEN && silo->verdict == CHECK_FAILED &&
           readiness_is_last_resort(&silo->readiness, now_ms);
}

/* A silo that is ACTIVE at the tracker counts as offered, whatever its check says. Only then can it withdraw. */
static void advance_joining(struct container_silo *silo, int64_t now_ms)
{
    const bool is_active =
        silo->program.is_serving || silo->container->active_incarnation == member_incarnation(&silo->member);
    if (is_active || is_needed_now(silo, now_ms)) {
        member_let_pass(&silo->member);
    } else if (!silo->has_logged_wait && silo->verdict != CHECK_UNFIT && now_ms - silo->began_ms >= START_PATIENCE_MS) {
        silo->has_logged_wait = true;
        log_wait(silo);
    }
}

/* ---- the silo's life ---- */

static void describe_container(struct container_silo *silo, const struct agent_options *options)
{
    const char *id = silo->container->id;
    snprintf(silo->id, sizeof silo->id, "%s_%.12s", silo->service->name, id);
    snprintf(silo->log_prefix, sizeof silo->log_prefix, "%s: ", silo->container->listing.address);
    (void)hex_read(silo->program.instance_id, sizeof silo->program.instance_id, qvt_slice_text(id));
    silo->type = (qvt_actor_version){.actor_type = silo->service->name, .version = "0"};

    qvt_silo_options described = options->silo;
    described.silo_id = silo->id;
    described.address = silo->registered.address;
    described.port = silo->service->port;
    described.service = silo->service->name;
    described.build_id = silo->registered.build;
    described.versions = &silo->type;
    described.version_count = 1;
    silo->member_options =
        (struct member_options){.client = options->client, .silo = described, .detached = &silo->program};
}

static void init_modules(struct container_silo *silo, const struct agent_options *options)
{
    /* The memory of the invocation would grow with each container. */
    struct invocation invocation = *options->invocation;
    invocation.memory = &silo->memory;
    arena_init(&silo->memory, SIZE_MAX);
    lookout_init(&silo->lookout, &invocation, &silo->member_options.silo);

    silo->readiness = (struct readiness){.member = &silo->member,
                                         .lookout = &silo->lookout,
                                         .log_prefix = silo->log_prefix,
                                         .condition = "the container is healthy, and is neither paused nor stopping"};

    silo->drain_options = options->drain;
    silo->drain_options.lookout = &silo->lookout;
    silo->drain_options.log_prefix = silo->log_prefix;
    silo->drain = (struct draining){.options = &silo->drain_options, .member = &silo->member, .save = &silo->no_save};
}

static void report_crash(struct container_silo *silo)
{
    report_notice("%sthe container has crashed with exit code %d", silo->log_prefix, silo->container->exit_code);
    member_leave(&silo->member, true);
}

struct container_silo *container_silo_new(const struct agent_options *options, struct container *container,
                                          bool has_crashed, void (*wake)(void *data), void *data)
{
    struct container_silo *silo = calloc(1, sizeof *silo);
    if (silo == NULL) {
        command_end_without_memory();
    }

    silo->container = container;
    silo->service = &options->services[container->listing.service];
    silo->registered = container->listing;
    silo->port = PORT_UNKNOWN;
    silo->began_ms = session_now_ms();
    describe_container(silo, options);
    if (!member_init(&silo->member, &silo->member_options)) {
        free(silo);
        return NULL;
    }

    init_modules(silo, options);
    silo->lookout.call.on_done = wake;
    silo->lookout.call.data = data;

    if (has_crashed) {
        member_join(&silo->member);
        report_crash(silo);
    } else {
        run_container_check(silo, silo->began_ms);
        silo->program.is_serving = silo->readiness.last == CHECK_PASSED;
        member_join(&silo->member);
    }
    return silo;
}

void container_silo_free(struct container_silo *silo)
{
    draining_deinit(&silo->drain);
    member_deinit(&silo->member);
    async_call_deinit(&silo->lookout.call);
    arena_deinit(&silo->memory);
    free(silo);
}

static void leave_if_over(struct container_silo *silo)
{
    struct container *container = silo->container;
    const enum container_end end = container_take_end(container);
    if (end == END_CRASH) {
        report_crash(silo);
    } else if (end == END_STOP) {
        report_notice("%sthe container has stopped", silo->log_prefix);
        member_leave(&silo->member, false);
    } else if (container_runs_wrapper(container) || strcmp(container->listing.address, silo->registered.address) != 0) {
        member_leave(&silo->member, false);
    }
}

static void advance_living(struct container_silo *silo, int64_t now_ms)
{
    if (now_ms >= silo->check_due_ms || docker_verdict(silo->container, now_ms) != silo->verdict) {
        run_container_check(silo, now_ms);
    }
    readiness_advance(&silo->readiness, now_ms);
    if (silo->member.state.gate == GATE_OFFER) {
        advance_joining(silo, now_ms);
    }

    silo->due_ms = silo->check_due_ms;
    if (!silo->member.state.is_offered) {
        return;
    }

    silo->service->has_served = true;
    draining_advance(&silo->drain, (struct program_facts){.was_ready = true}, now_ms);
    silo->due_ms = earlier_of(silo->due_ms, draining_due_ms(&silo->drain));
    if (silo->verdict == CHECK_UNFIT) {
        /* The silo withdraws after the answer to a heartbeat, which does not wake the agent. */
        silo->due_ms = earlier_of(silo->due_ms, now_ms + HURRIED_CHECK_MS);
    }
}

bool container_silo_advance(struct container_silo *silo, int64_t now_ms)
{
    const struct member_state *state = &silo->member.state;
    member_read_events(&silo->member);
    lookout_apply_answer(&silo->lookout);
    silo->due_ms = INT64_MAX;

    if (state->has_left) {
        const bool was_refused = !state->is_leaving && !state->is_superseded;
        return silo->lookout.call.is_running || (was_refused && now_ms - silo->began_ms < REFUSED_PAUSE_MS);
    }

    if (!state->is_leaving) {
        leave_if_over(silo);
    }
    if (!state->is_leaving) {
        advance_living(silo, now_ms);
    }
    return true;
}

int container_silo_descriptor(const struct container_silo *silo)
{
    return silo->member.events[0];
}

int64_t container_silo_due_ms(const struct container_silo *silo)
{
    return silo->due_ms;
}

void container_silo_heartbeat(struct container_silo *silo)
{
    if (silo->member.silo != NULL) {
        qvt_client_heartbeat(qvt_silo_client(silo->member.silo));
    }
}

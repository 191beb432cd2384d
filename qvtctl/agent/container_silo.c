/* The silo registers, is offered while its container passes the check, follows drains, and leaves when the container
 * ends. It also leaves if it withdraws or the container gets another name. The agent then makes a new one.
 *
 * The instance id comes from the container's id. So a restarted or second agent continues the incarnation that the
 * tracker has, with its status and its drain. */
#include "qvtctl/agent/container_silo.h"

#include <stdlib.h>
#include <string.h>

#include "base/hex.h"
#include "base/minmax.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/wrapper/readiness.h"
#include "rules/validate.h"

enum {
    CHECK_EVERY_MS = 1000,
    FAST_CHECK_EVERY_MS = 100,  /* while a container starts or stops, each pause adds to the downtime */
    FAST_CHECKS_FOR_MS = 30000, /* a container that never listens must not keep the agent busy */
    START_PATIENCE_MS = 3000,   /* for so long, the log does not mention that a new container is not ready */
    FIRST_HEALTH_MS = 15000,    /* a health check that never passes must not keep a site down when it gets qvt */
    REFUSED_PAUSE_MS = 10000    /* a silo that the tracker refuses must not flood the log */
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
    struct membership_options membership_options;
    struct membership membership;
    struct tracker_poller poller;
    struct readiness readiness;
    struct periodic_command no_save;
    struct silo_drain_options drain_options;
    struct silo_drain drain;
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
    if (!listing->lacks_shared_network && !listing->is_paused) {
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

    const bool is_starting = !silo->membership.state.is_offered && now_ms - silo->began_ms < FAST_CHECKS_FOR_MS;
    silo->check_due_ms = now_ms + (is_starting && silo->port != PORT_OPEN ? FAST_CHECK_EVERY_MS : CHECK_EVERY_MS);
}

static void log_wait(const struct container_silo *silo)
{
    if (silo->container->listing.lacks_shared_network) {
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
static void advance_joining_silo(struct container_silo *silo, int64_t now_ms)
{
    const bool is_active =
        silo->program.is_serving || silo->container->active_incarnation == membership_incarnation(&silo->membership);
    if (is_active || is_needed_now(silo, now_ms)) {
        membership_open_gate(&silo->membership);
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
    silo->membership_options =
        (struct membership_options){.client = options->client, .silo = described, .detached = &silo->program};
}

static void init_modules(struct container_silo *silo, const struct agent_options *options)
{
    /* The memory of the invocation would grow with each container. */
    struct invocation invocation = *options->invocation;
    invocation.memory = &silo->memory;
    arena_init(&silo->memory, SIZE_MAX);
    tracker_poller_init(&silo->poller, &invocation, &silo->membership_options.silo);

    silo->readiness = (struct readiness){.membership = &silo->membership,
                                         .poller = &silo->poller,
                                         .log_prefix = silo->log_prefix,
                                         .condition = "the container is healthy, and is neither paused nor stopping"};

    silo->drain_options = options->drain;
    silo->drain_options.poller = &silo->poller;
    silo->drain_options.log_prefix = silo->log_prefix;
    silo->drain =
        (struct silo_drain){.options = &silo->drain_options, .membership = &silo->membership, .save = &silo->no_save};
}

static void report_crash(struct container_silo *silo)
{
    report_notice("%sthe container has crashed with exit code %d", silo->log_prefix, silo->container->exit_code);
    membership_leave(&silo->membership, true);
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
    if (!membership_init(&silo->membership, &silo->membership_options)) {
        free(silo);
        return NULL;
    }

    init_modules(silo, options);
    silo->poller.call.on_done = wake;
    silo->poller.call.data = data;

    if (has_crashed) {
        membership_join(&silo->membership);
        report_crash(silo);
    } else {
        run_container_check(silo, silo->began_ms);
        silo->program.is_serving = silo->readiness.last == CHECK_PASSED;
        membership_join(&silo->membership);
    }
    return silo;
}

void container_silo_free(struct container_silo *silo)
{
    silo_drain_deinit(&silo->drain);
    membership_deinit(&silo->membership);
    async_call_deinit(&silo->poller.call);
    arena_deinit(&silo->memory);
    free(silo);
}

static void leave_if_container_is_gone(struct container_silo *silo)
{
    struct container *container = silo->container;
    const enum container_end end = container_take_end(container);
    if (end == END_CRASH) {
        report_crash(silo);
    } else if (end == END_STOP) {
        report_notice("%sthe container has stopped", silo->log_prefix);
        membership_leave(&silo->membership, false);
    } else if (container_runs_wrapper(container) || strcmp(container->listing.address, silo->registered.address) != 0) {
        membership_leave(&silo->membership, false);
    }
}

static void advance_registered_silo(struct container_silo *silo, int64_t now_ms)
{
    if (now_ms >= silo->check_due_ms || docker_verdict(silo->container, now_ms) != silo->verdict) {
        run_container_check(silo, now_ms);
    }
    readiness_advance(&silo->readiness, now_ms);
    if (silo->membership.state.gate == GATE_OFFER) {
        advance_joining_silo(silo, now_ms);
    }

    silo->due_ms = silo->check_due_ms;
    if (!silo->membership.state.is_offered) {
        return;
    }

    silo->service->has_served = true;
    silo_drain_advance(&silo->drain, (struct program_facts){.was_ready = true}, now_ms);
    silo->due_ms = earlier_of(silo->due_ms, silo_drain_due_ms(&silo->drain));
    if (silo->verdict == CHECK_UNFIT) {
        /* The silo withdraws after the answer to a heartbeat, which does not wake the agent. */
        silo->due_ms = earlier_of(silo->due_ms, now_ms + FAST_CHECK_EVERY_MS);
    }
}

bool container_silo_advance(struct container_silo *silo, int64_t now_ms)
{
    const struct membership_state *state = &silo->membership.state;
    membership_read_events(&silo->membership);
    tracker_poller_apply_answer(&silo->poller);
    silo->due_ms = INT64_MAX;

    if (state->has_left) {
        const bool was_refused = !state->is_leaving && !state->is_superseded;
        return silo->poller.call.is_running || (was_refused && now_ms - silo->began_ms < REFUSED_PAUSE_MS);
    }

    if (!state->is_leaving) {
        leave_if_container_is_gone(silo);
    }
    if (!state->is_leaving) {
        advance_registered_silo(silo, now_ms);
    }
    return true;
}

int container_silo_descriptor(const struct container_silo *silo)
{
    return silo->membership.events[0];
}

int64_t container_silo_due_ms(const struct container_silo *silo)
{
    return silo->due_ms;
}

void container_silo_heartbeat(struct container_silo *silo)
{
    if (silo->membership.silo != NULL) {
        qvt_client_heartbeat(qvt_silo_client(silo->membership.silo));
    }
}

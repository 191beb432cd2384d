/* Each turn works like Kubernetes' reconciliation loop. The autoscaler may change the number of replicas. The rolling
 * update creates and deletes pods. Then each pod restarts its process or checks its readiness, if that is due.
 *
 * Trackers control the pace only through the readiness check: while new pods are not ready, old pods stay. */
#include "tests/simulation/deployment.h"

#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "tests/simulation/world.h"

enum { CALL_TIMEOUT_US = 900000, PROBE_EVERY_US = 2000000, REFUSALS_TO_FAIL = 3, REPLICAS_MIN = 4 };
enum { CALLS_A_TURN = 1000, FAST_BUCKET = 2, SLOW_BUCKET = 9 };

/* Counts of pods, without those that are terminating. */
struct pod_set {
    unsigned all;
    unsigned ready;
};

static int64_t now(const struct deployment *deployment)
{
    return deployment->world->timeline.now_us;
}

static int64_t pick_start_time_us(struct deployment *deployment)
{
    return now(deployment) + dice_between(&deployment->world->dice, 500000, 3000000);
}

/* Parameters named `versions` are bit masks, with one bit for each minor version. */
static unsigned version_bit(unsigned minor)
{
    return 1u << minor;
}

static bool is_pod_of_versions(const struct pod *pod, unsigned versions)
{
    return pod->exists && !pod->is_deleted && (version_bit(pod->silo.minor) & versions) != 0;
}

static struct pod_set count_pods(const struct deployment *deployment, unsigned versions)
{
    struct pod_set set = {0, 0};
    for (const struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        set.all += is_pod_of_versions(pod, versions);
        set.ready += is_pod_of_versions(pod, versions) && pod->is_ready;
    }
    return set;
}

bool pod_is_running(const struct pod *pod)
{
    return pod->exists && !pod->is_deleted && pod->silo.state != SILO_DOWN;
}

bool pod_takes_calls(const struct pod *pod)
{
    return pod_is_running(pod) && pod->silo.incarnation != 0 &&
           pod->silo.stopped_until_us <= pod->silo.world->timeline.now_us;
}

unsigned deployment_count_running(const struct deployment *deployment, unsigned minor)
{
    unsigned count = 0;
    for (const struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        count += pod_is_running(pod) && pod->silo.minor == minor;
    }
    return count;
}

unsigned deployment_count_all_running(const struct deployment *deployment)
{
    unsigned count = 0;
    for (const struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        count += pod_is_running(pod);
    }
    return count;
}

static void note_harm(const struct pod *pod)
{
    if (pod->silo.service == NULL) {
        release_judge_note_pod_harmed(&pod->silo.world->releases, pod);
    } else if (pod->silo.world->has_services) {
        service_judge_note_pod_harmed(&pod->silo.world->services, pod);
    }
}

struct silo *deployment_pick_silo_and_note_harm(struct deployment *deployment)
{
    unsigned count = deployment->is_harmed ? deployment_count_all_running(deployment) : 0;
    unsigned skipped = count == 0 ? 0 : dice_roll(&deployment->world->dice, count);
    for (struct pod *pod = deployment->pods; count > 0 && pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        if (pod_is_running(pod) && skipped-- == 0) {
            note_harm(pod);
            return &pod->silo;
        }
    }
    return NULL;
}

bool deployment_has_other_images(const struct deployment *deployment)
{
    return count_pods(deployment, ~version_bit(deployment->minor)).all > 0;
}

bool deployment_is_done(const struct deployment *deployment)
{
    return count_pods(deployment, version_bit(deployment->minor)).ready == deployment->replicas &&
           !deployment_has_other_images(deployment);
}

/* ---- one pod ---- */

static uint64_t take_integer_part(double *due)
{
    uint64_t whole = (uint64_t)*due;
    *due -= (double)whole;
    return whole;
}

uint64_t pod_take_calls(struct pod *pod, double share)
{
    pod->calls_due += share * CALLS_A_TURN;
    return take_integer_part(&pod->calls_due);
}

void pod_serve_calls(struct pod *pod, double share, double failure_rate, bool is_slow)
{
    struct actor_calls *counted = &pod->silo.counted;
    const uint64_t calls = pod_take_calls(pod, share);
    pod->failures_due += (double)calls * failure_rate;
    const uint64_t failed = take_integer_part(&pod->failures_due);
    counted->ok += calls - failed;
    counted->failed += failed;
    counted->buckets[is_slow ? SLOW_BUCKET : FAST_BUCKET] += calls;
}

void pod_answer_calls(struct pod *pod, uint64_t calls)
{
    pod->silo.counted.ok += calls;
    pod->silo.counted.buckets[FAST_BUCKET] += calls;
}

/* If the tracker does not answer, the pod's readiness stays unchanged. */
static void on_readiness_reply(void *data, const struct call_args *args, const struct reply *reply)
{
    struct pod *pod = data;
    bool was_ready = pod->is_ready;
    pod->probe = NULL;
    if (reply->status == QVT_OK) {
        pod->is_ready = pod->has_been_ready = true;
        pod->refusals = 0;
    } else if (reply->status != QVT_UNAVAILABLE && reply->status != QVT_DEADLINE_EXCEEDED) {
        pod->is_ready = pod->is_ready && ++pod->refusals < REFUSALS_TO_FAIL;
        pod->refused_us = reply->sent_us;
    }

    if (pod->is_ready && !was_ready) {
        release_judge_note_pod_ready(&pod->silo.world->releases, pod, reply->sent_us);
    }

    if (pod->is_ready != was_ready) {
        world_trace(pod->silo.world, "pod %s is %s", args->key, pod->is_ready ? "ready" : "not ready");
    }
}

static void probe_readiness(struct deployment *deployment, struct pod *pod)
{
    struct world *world = deployment->world;
    struct call_args args = {.kind = CALL_CHECK_READY};
    memcpy(args.key, pod->silo.id, sizeof args.key);
    pod->probes_us = now(deployment) + PROBE_EVERY_US;
    pod->probe = call_new(world, world_pick_tracker(world), &args, CALL_TIMEOUT_US, on_readiness_reply, pod);
}

static void supervise_pod(struct deployment *deployment, struct pod *pod)
{
    if (pod->silo.state != SILO_DOWN) {
        if (!pod->is_deleted && pod->probes_us <= now(deployment)) {
            probe_readiness(deployment, pod);
        }
        return;
    }

    call_cancel(pod->probe);
    pod->probe = NULL;
    pod->is_ready = false;
    if (pod->is_deleted) {
        pod->exists = false;
    } else if (pod->starts_us == INT64_MAX) {
        pod->starts_us = pick_start_time_us(deployment);
    } else if (pod->starts_us <= now(deployment)) {
        pod->starts_us = pod->crashes_us = INT64_MAX;
        if (release_version_can_start(&deployment->world->release, pod->silo.minor)) {
            silo_start(&pod->silo);
        }
    }
}

/* Returns the first place without a pod of these versions, or `replicas` if there is none. */
static unsigned find_free_place(const struct deployment *deployment, unsigned versions)
{
    uint64_t taken = 0;
    for (const struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        taken |= is_pod_of_versions(pod, versions) ? UINT64_C(1) << pod->place : 0;
    }

    unsigned place = 0;
    while (place < deployment->replicas && (taken >> place & 1u) != 0) {
        place++;
    }
    return place;
}

/* Prefers a place that has no pod at all. */
static unsigned choose_place(const struct deployment *deployment, unsigned minor)
{
    const unsigned empty = find_free_place(deployment, ~0u);
    return empty < deployment->replicas ? empty : find_free_place(deployment, version_bit(minor));
}

static void create_pod(struct deployment *deployment, unsigned minor)
{
    struct pod *pod = deployment->pods;
    while (pod->exists) {
        pod++;
        QVT_ASSERT(pod < deployment->pods + DEPLOYMENT_PODS);
    }

    const unsigned place = deployment->keeps_order ? choose_place(deployment, minor) : 0;
    *pod = (struct pod){.number = ++deployment->created, .place = place, .exists = true, .starts_us = INT64_MAX};
    silo_init_in_pod(&pod->silo, deployment->world, pod->number, minor, deployment->ttl_ms);
    pod->silo.service = deployment->service;
    pod->silo.types = deployment->types;
    world_trace(deployment->world, "pod %s is created with image %u", pod->silo.id, minor);
}

/* Deletes one pod of these versions, and prefers a pod that is not ready. Otherwise it takes the lowest place. */
static void delete_pod(struct deployment *deployment, unsigned versions)
{
    struct pod *chosen = NULL;
    for (struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        if (is_pod_of_versions(pod, versions) &&
            (chosen == NULL || !pod->is_ready || (chosen->is_ready && pod->place < chosen->place))) {
            chosen = pod;
        }
    }

    QVT_ASSERT(chosen != NULL);
    if (deployment->world->has_needs && !deployment->keeps_other_images && deployment->max_unavailable == 0 &&
        count_pods(deployment, version_bit(chosen->silo.minor)).all == 1) {
        need_judge_check_last_pod_deletion(&deployment->world->needs, chosen);
    }

    world_trace(deployment->world, "pod %s is deleted", chosen->silo.id);

    /* During faults, the unregistration may be lost. The lease then expires, which trackers count as a crash. */
    if (!deployment->world->faults_are_over) {
        note_harm(chosen);
    }

    chosen->is_deleted = true;
    silo_leave(&chosen->silo);
}

static void delete_excess_pods(struct deployment *deployment, unsigned versions, unsigned wanted)
{
    for (unsigned count = count_pods(deployment, versions).all; count > wanted; count--) {
        delete_pod(deployment, versions);
    }
}

static void set_pod_count(struct deployment *deployment, unsigned minor, unsigned wanted)
{
    for (unsigned count = count_pods(deployment, version_bit(minor)).all; count < wanted; count++) {
        create_pod(deployment, minor);
    }
    delete_excess_pods(deployment, version_bit(minor), wanted);
}

/* ---- all pods ---- */

void deployment_stop_image(struct deployment *deployment, unsigned minor)
{
    delete_excess_pods(deployment, version_bit(minor), 0);
}

/* Creates new pods up to maxSurge, and deletes old pods up to maxUnavailable. Only ready new pods count as
 * available. */
static void run_rolling_update(struct deployment *deployment)
{
    const unsigned wanted = deployment->minor;
    const unsigned others = count_pods(deployment, ~version_bit(wanted)).all;
    const unsigned most = deployment->replicas + deployment->max_surge;
    const unsigned room = most > others ? most - others : 0;
    const struct pod_set set = count_pods(deployment, version_bit(wanted));
    const unsigned grown = room > set.all ? room : set.all;
    set_pod_count(deployment, wanted, grown < deployment->replicas ? grown : deployment->replicas);

    const unsigned available = deployment->replicas - deployment->max_unavailable;
    const unsigned kept = available > set.ready ? available - set.ready : 0;
    delete_excess_pods(deployment, ~version_bit(wanted), kept);
}

/* Changes the number of replicas by up to a third. In a story of --releases, the old and the new version keep their
 * proportion, unless the fix has been deployed. */
static void run_autoscaler(struct deployment *deployment)
{
    struct dice *dice = &deployment->world->dice;
    const unsigned before = deployment->replicas;
    const unsigned asked = (unsigned)dice_between(dice, before - before / 3, before + before / 3);
    const unsigned newer = count_pods(deployment, version_bit(NEW_MINOR)).all,
                   older = count_pods(deployment, version_bit(OLD_MINOR)).all;

    deployment->replicas = max_u32(REPLICAS_MIN, min_u32(asked, deployment->replicas_max));
    deployment->scaled_us = now(deployment);
    deployment->scales_us = now(deployment) + dice_between(dice, 10000000, 40000000);
    world_trace(deployment->world, "the autoscaler wants %u pods", deployment->replicas);

    if (deployment->service == NULL && newer > 0 && older > 0 &&
        deployment->world->release.releaser.minor != FIX_MINOR) {
        const unsigned most = deployment->replicas + deployment->max_surge;
        const unsigned part = (2 * newer * most + newer + older) / (2 * (newer + older));
        set_pod_count(deployment, NEW_MINOR, part);
        set_pod_count(deployment, OLD_MINOR, most - part);
    }
}

void deployment_turn(struct deployment *deployment)
{
    if (deployment->scales_us <= now(deployment) && !deployment->world->faults_are_over) {
        run_autoscaler(deployment);
    }

    if (deployment->keeps_other_images) {
        set_pod_count(deployment, deployment->minor, deployment->replicas);
    } else {
        run_rolling_update(deployment);
    }

    for (struct pod *pod = deployment->pods; pod < deployment->pods + DEPLOYMENT_PODS; pod++) {
        if (pod->exists) {
            supervise_pod(deployment, pod);
        }
    }
}

void deployment_init(struct deployment *deployment, struct world *world, unsigned replicas_max)
{
    struct dice *dice = &world->dice;
    *deployment = (struct deployment){
        .world = world, .minor = OLD_MINOR, .types = 1, .replicas_max = replicas_max, .scales_us = INT64_MAX};

    deployment->replicas = (unsigned)dice_between(dice, REPLICAS_MIN, replicas_max);
    deployment->max_unavailable = dice_per_mille(dice, 300) ? 1 : 0;
    deployment->max_surge = (unsigned)dice_between(dice, 1 - deployment->max_unavailable, deployment->replicas / 4);
    deployment->ttl_ms = world->limits.lease_default_ms;

    if (dice_per_mille(dice, 400)) {
        deployment->scales_us = now(deployment) + dice_between(dice, 10000000, 40000000);
    }

    world_trace(world, "%u pods with leases of %u ms, maxSurge %u, maxUnavailable %u", deployment->replicas,
                deployment->ttl_ms, deployment->max_surge, deployment->max_unavailable);
}

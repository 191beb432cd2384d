/* What a holder knows of the silos that its slots move to.
 *
 * Before a move stops any actor, the holder pings the target. One answer serves all moves that wait for it. If none
 * comes, the holder gives these moves up, and the tracker bars the target (rules/homes/home_links.h).
 *
 * The holder goes on pinging a barred target, which keeps no caller waiting. When it answers, the holder tells the
 * tracker. Before that, the target rests. Its rest grows with each failure, because a target may answer and yet take no
 * packets. */
#include "base/check.h"
#include "base/minmax.h"
#include "client/lib/host/homes/state.h"

#define PING_SOON_US 100000   /* after a failed ping, while moves wait for an answer */
#define PING_LATER_US 1000000 /* otherwise */
#define REST_FIRST_US INT64_C(1000000)
#define REST_LONGEST_US INT64_C(256000000)
#define KEEP_US INT64_C(60000000) /* how long a target is kept after its last move or bar */

static struct target *find_target(const struct host *host, uint64_t incarnation)
{
    for (struct list *node = host->targets.next; node != &host->targets; node = node->next) {
        struct target *target = LIST_ENTRY(node, struct target, node);
        if (target->incarnation == incarnation) {
            return target;
        }
    }
    return NULL;
}

/* The end of a ping sets the next step, so a target is never freed during one. */
static void step_at(struct host *host, struct target *target, int64_t due_us)
{
    if (!target->is_pinged) {
        host_set_due(host, &host->pings, &target->due, due_us);
    }
}

static struct target *add_target(struct host *host, uint64_t incarnation)
{
    if (deadlines_reserve(&host->pings, host->target_count + 1) != QVT_OK) {
        return NULL;
    }

    struct target *target = malloc(sizeof *target);
    if (target != NULL) {
        *target = (struct target){.due.index = DEADLINE_NONE, .incarnation = incarnation};
        list_push_back(&host->targets, &target->node);
        host->target_count++;
        step_at(host, target, host_now_us(host) + KEEP_US);
    }
    return target;
}

struct target *target_get(struct host *host, uint64_t incarnation)
{
    struct target *target = find_target(host, incarnation);
    if (target == NULL) {
        target = add_target(host, incarnation);
    }
    if (target != NULL) {
        target->used_us = host_now_us(host);
    }
    return target;
}

void target_free(struct host *host, struct target *target)
{
    deadlines_remove(&host->pings, &target->due);
    list_remove(&target->node);
    host->target_count--;
    free(target);
}

void target_ask(struct host *host, struct target *target)
{
    if (!target->is_asked) {
        target->is_asked = true;
        target->asked_us = host_now_us(host);
        step_at(host, target, target->asked_us);
    }
}

/* All moves to a target fail at about the same time, and count as one failure. */
void target_rest(struct host *host, struct target *target)
{
    const int64_t now_us = host_now_us(host);
    if (target->rest_until_us <= now_us) {
        target->rest_us = target->rest_us == 0 ? REST_FIRST_US : shorter_of(4 * target->rest_us, REST_LONGEST_US);
        target->rest_until_us = now_us + target->rest_us;
    }
}

static bool type_bars(const struct host_type *type, uint64_t target)
{
    return home_links_bar(&type->links, type->host->incarnation, target);
}

static bool is_barred(const struct host *host, const struct target *target)
{
    for (size_t i = 0; i < host->options.type_count; i++) {
        if (type_bars(&host->types[i], target->incarnation)) {
            return true;
        }
    }
    return false;
}

void target_step(struct host *host, struct target *target)
{
    const int64_t now_us = host_now_us(host);
    const bool has_bar = is_barred(host, target);
    if (target->moves > 0 || has_bar) {
        target->used_us = now_us;
    }

    if (target->used_us + KEEP_US <= now_us) {
        target_free(host, target);
    } else if ((target->is_asked || has_bar) && !host->is_closing) {
        target->is_pinged = true;
        pthread_mutex_unlock(&host->lock);
        host->driver.ping(host->driver.data, target->incarnation);
        pthread_mutex_lock(&host->lock);
    } else {
        step_at(host, target, target->used_us + KEEP_US);
    }
}

static void hurry_asking_moves(struct host_type *type, const struct target *target)
{
    for (struct slot *slot = type->slots; slot < type->slots + HOME_SLOTS; slot++) {
        if (slot->phase == SLOT_ASKING && slot->move.target == target) {
            move_hurry(slot);
        }
    }
}

/* Releases the lock meanwhile. */
static void on_ping_answered(struct host *host, struct target *target)
{
    target->is_asked = false;
    for (struct host_type *type = host->types; type < host->types + host->options.type_count; type++) {
        hurry_asking_moves(type, target);
        if (target->rest_until_us <= host_now_us(host) && type_bars(type, target->incarnation) && !host->is_closing) {
            pthread_mutex_unlock(&host->lock);
            host->driver.report_reached(host->driver.data, type->functions->actor_type, target->incarnation);
            pthread_mutex_lock(&host->lock);
        }
    }
}

void host_ping_ended(struct host *host, uint64_t incarnation, bool is_answered)
{
    pthread_mutex_lock(&host->lock);
    struct target *target = find_target(host, incarnation);
    const int64_t now_us = host_now_us(host);
    QVT_ASSERT(target != NULL);

    target->is_pinged = false;
    if (is_answered) {
        on_ping_answered(host, target);
    }

    const bool is_awaited = target->is_asked && now_us < target->asked_us + host_ping_timeout_us(host);
    step_at(host, target, now_us + (is_awaited ? PING_SOON_US : PING_LATER_US));
    pthread_mutex_unlock(&host->lock);
}

void targets_apply_links(struct host_type *type, qvt_slice first_block)
{
    struct host *host = type->host;
    home_links_read(first_block, &type->links);
    for (const struct home_link *link = type->links.list; link < type->links.list + type->links.count; link++) {
        if (!type_bars(type, link->target)) {
            continue;
        }

        struct target *target = target_get(host, link->target);
        if (target != NULL) {
            step_at(host, target, host_now_us(host));
        }
    }
}

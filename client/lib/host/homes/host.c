/* The host as a whole: its incarnation, its lease, its time and its end.
 *
 * Before each registration, the host writes its claims: the records of all slots as it knows them. The answer gives it
 * an incarnation and a lease, and heartbeats extend the lease. Newer records from the watch go to slot.c. host_advance
 * fires the timers and takes the steps of moves that are due.
 *
 * If the silo registers after its lease has lapsed, or gets another incarnation, the host drops all actors. If the
 * tracker's store has not seen the claims, or shows an older record than the host knows, a renewal does not count, and
 * the silo registers again. */
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/wire.h"
#include "client/lib/host/homes/state.h"
#include "qvt/quark/version/v1/homes.fields.h"

static qvt_status add_type(struct host *host, struct host_type *type, const qvt_homed_type *functions)
{
    type->host = host;
    type->functions = functions;
    for (struct slot *slot = type->slots; slot < type->slots + HOME_SLOTS; slot++) {
        slot->type = type;
        slot->due.index = DEADLINE_NONE;
        list_init(&slot->actors);
    }
    host->options.type_count++;
    return table_add_named(&host->by_name, functions->actor_type, type);
}

qvt_status host_new(struct host **out, const qvt_homes_options *options, const struct host_driver *driver)
{
    struct host *host = calloc(1, sizeof *host + options->type_count * sizeof host->types[0]);
    if (host == NULL) {
        return QVT_NO_MEMORY;
    }

    host->options = *options;
    host->options.type_count = 0;
    host->driver = *driver;
    host->advance_us = INT64_MAX;
    pthread_mutex_init(&host->lock, NULL);
    pthread_cond_init(&host->has_work, NULL);
    for (size_t i = 0; i < QUEUES; i++) {
        list_init(&host->ready[i]);
    }
    list_init(&host->targets);
    list_init(&host->busy);
    list_init(&host->returns);

    qvt_status status = deadlines_reserve(&host->moves, options->type_count * HOME_SLOTS);
    for (size_t i = 0; i < options->type_count && status == QVT_OK; i++) {
        status = add_type(host, &host->types[i], &options->types[i]);
    }
    if (status != QVT_OK) {
        host_free(host);
        return status;
    }

    *out = host;
    return QVT_OK;
}

static void each_slot(struct host *host, void (*visit)(struct slot *slot))
{
    for (size_t i = 0; i < host->options.type_count; i++) {
        for (uint32_t slot = 0; slot < HOME_SLOTS; slot++) {
            visit(&host->types[i].slots[slot]);
        }
    }
}

static void free_packets(struct slot *slot)
{
    buf_deinit(&slot->move.packets);
}

static void free_type(void *item)
{
    struct host_type *type = item;
    QVT_ASSERT(type->actors.count == 0);
    table_deinit(&type->actors);
}

void host_free(struct host *host)
{
    if (host == NULL) {
        return;
    }

    host_end(host);
    while (host_work(host)) {}

    each_slot(host, free_packets);
    while (!list_is_empty(&host->targets)) {
        target_free(host, LIST_ENTRY(host->targets.next, struct target, node));
    }
    table_release_all(&host->by_name, free_type);
    deadlines_deinit(&host->timers);
    deadlines_deinit(&host->moves);
    deadlines_deinit(&host->pings);
    pthread_cond_destroy(&host->has_work);
    pthread_mutex_destroy(&host->lock);
    free(host);
}

static const char *type_name(const void *item)
{
    return ((const struct host_type *)item)->functions->actor_type;
}

struct host_type *host_type_find(const struct host *host, const char *actor_type)
{
    if (actor_type == NULL) {
        return NULL;
    }
    return table_find_named(&host->by_name, type_name, actor_type);
}

/* --- the tracker --- */

static void reapply_record(struct slot *slot)
{
    slot_apply_record(slot, &slot->record);
}

static void forget_record(struct slot *slot)
{
    slot->record = (struct home_slot){.term = 0};
}

static void settle_actors(struct slot *slot)
{
    slot_each_actor(slot, actor_settle);
}

/* Other silos may have run the actors meanwhile, so nothing in memory counts any more. */
static void give_up_incarnation(struct host *host)
{
    if (host->incarnation != 0) {
        host->given_up = host->incarnation;
        host->incarnation = 0;
        host->lease_until_us = 0;
        each_slot(host, reapply_record);
    }
}

static void extend_lease(struct host *host, int64_t until_us)
{
    const bool had_lease = host_has_lease(host);
    host->lease_until_us = later_of(until_us, host->lease_until_us);
    if (!had_lease) {
        each_slot(host, settle_actors);
        pthread_cond_signal(&host->has_work); /* for on_slots */
    }
}

bool host_registers(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    host->store_id[0] = '\0';
    host->has_newer_record = false;
    if (!host_has_lease(host)) {
        give_up_incarnation(host);
    }

    const bool has_lapsed = host->incarnation == 0 && host->given_up != 0;
    pthread_mutex_unlock(&host->lock);
    return has_lapsed;
}

static qvt_status write_claim(const struct host_type *type, struct buf *out)
{
    QVT_TRY(wire_put_text(out, HOME_CLAIM_FIELD_ACTOR_TYPE, qvt_slice_text(type->functions->actor_type)));
    for (uint32_t block = 0; block < HOME_BLOCKS; block++) {
        struct home_slot records[HOME_BLOCK_SLOTS];
        size_t offset;
        for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
            records[i] = type->slots[block * HOME_BLOCK_SLOTS + i].record;
        }

        QVT_TRY(wire_open(out, HOME_CLAIM_FIELD_BLOCKS, &offset));
        QVT_TRY(home_block_write(out, records));
        QVT_TRY(wire_close(out, offset));
    }
    return QVT_OK;
}

qvt_status host_write_claims(const struct host *host, uint32_t number, struct buf *request)
{
    const bool was_registered = host->incarnation != 0 || host->given_up != 0;
    for (size_t i = 0; was_registered && i < host->options.type_count; i++) {
        size_t offset;
        QVT_TRY(wire_open(request, number, &offset));
        QVT_TRY(write_claim(&host->types[i], request));
        QVT_TRY(wire_close(request, offset));
    }
    return QVT_OK;
}

bool host_registered(struct host *host, uint64_t incarnation, const char *store_id, int64_t lease_until_us)
{
    pthread_mutex_lock(&host->lock);
    if (incarnation != host->incarnation || !host_has_lease(host)) {
        give_up_incarnation(host);
    }

    const bool is_registered = incarnation != host->given_up;
    if (is_registered) {
        if (host->incarnation == 0) {
            /* The claims may have come too late. The records would then hide those of the tracker. */
            each_slot(host, forget_record);
        }
        host->incarnation = incarnation;
        snprintf(host->store_id, sizeof host->store_id, "%s", store_id);
        extend_lease(host, lease_until_us);
    }
    pthread_mutex_unlock(&host->lock);
    return is_registered;
}

static bool has_claims(const struct host *host, const char *store_id)
{
    return host->store_id[0] != '\0' && strcmp(host->store_id, store_id) == 0;
}

bool host_renewed(struct host *host, const char *store_id, int64_t lease_until_us)
{
    pthread_mutex_lock(&host->lock);
    const bool counts = has_claims(host, store_id) && !host->has_newer_record;
    if (counts) {
        extend_lease(host, lease_until_us);
    }
    pthread_mutex_unlock(&host->lock);
    return counts;
}

/* A replica that lags behind may show a state that the silo has left already. So does an older copy of the store
 * that has kept its id. Only the tracker can tell them apart, so the silo sends its claims again. */
void host_apply_block(struct host *host, const char *store_id, const char *actor_type, uint32_t block,
                      const struct home_slot slots[HOME_BLOCK_SLOTS])
{
    struct host_type *type = host_type_find(host, actor_type);
    if (type == NULL || !has_claims(host, store_id)) {
        return;
    }

    pthread_mutex_lock(&host->lock);
    for (uint32_t i = 0; i < HOME_BLOCK_SLOTS; i++) {
        struct slot *slot = &type->slots[block * HOME_BLOCK_SLOTS + i];
        if (home_slot_is_newer(&slots[i], &slot->record)) {
            slot_apply_record(slot, &slots[i]);
        } else if (home_slot_is_newer(&slot->record, &slots[i])) {
            host->has_newer_record = true;
        } else {
            slot->record = slots[i];
            if (slots[i].is_cancelled && slot->phase > SLOT_HELD) {
                move_hurry(slot);
            }
        }
    }
    pthread_mutex_unlock(&host->lock);
}

void host_apply_links(struct host *host, const char *store_id, const char *actor_type, qvt_slice first_block)
{
    struct host_type *type = host_type_find(host, actor_type);
    if (type != NULL && has_claims(host, store_id)) {
        pthread_mutex_lock(&host->lock);
        targets_apply_links(type, first_block);
        pthread_mutex_unlock(&host->lock);
    }
}

/* --- waking actors from storage ---
 *
 * A thread of the application calls on_slots with all slots of a type that came without packets. The slots count as
 * woken only if it returns OK, and the host has refused none of their messages meanwhile. Otherwise the call is
 * repeated. If a slot moves before it is woken, its packets say so, and the target wakes it. */

#define WAKING_PAUSE_US INT64_C(1000000)

uint32_t qvt_homed_slot(const char *actor_type, const char *actor_id)
{
    return rollout_slot(qvt_slice_text(actor_type), qvt_slice_text(actor_id));
}

void waking_ask(struct slot *slot)
{
    struct host *host = slot->type->host;
    if (host->options.on_slots != NULL) {
        slot->waking = WAKING_DUE;
        slot->type->has_unwoken = true;
        pthread_cond_signal(&host->has_work);
    }
}

/* Returns how many slots are due, and marks them as under way. */
static size_t begin_waking(struct host_type *type, uint32_t numbers[HOME_SLOTS])
{
    size_t count = 0;
    type->has_unwoken = false;
    for (struct slot *slot = type->slots; slot < type->slots + HOME_SLOTS; slot++) {
        if (slot->waking == WAKING_DUE && slot->phase == SLOT_HELD) {
            slot->waking = WAKING_UNDER_WAY;
            numbers[count++] = slot_index(slot);
        }
    }
    return count;
}

/* A slot that has begun to move stays due, because its packets may lack what the application posted. */
static void end_waking(struct host_type *type, const uint32_t *numbers, size_t count, bool has_succeeded)
{
    for (size_t i = 0; i < count; i++) {
        struct slot *slot = &type->slots[numbers[i]];
        if (slot->waking == WAKING_UNDER_WAY) {
            slot->waking = has_succeeded && slot->phase == SLOT_HELD ? WAKING_DONE : WAKING_DUE;
            type->has_unwoken |= slot->waking == WAKING_DUE;
        }
    }
}

struct host_type *waking_next(struct host *host)
{
    if (host->is_waking || host->is_closing) {
        return NULL;
    }
    for (struct host_type *type = host->types; type < host->types + host->options.type_count; type++) {
        if (type->has_unwoken && type->waking_again_us == 0 && host_type_may_run(type)) {
            return type;
        }
    }
    return NULL;
}

void waking_run(struct host_type *type)
{
    struct host *host = type->host;
    uint32_t numbers[HOME_SLOTS];
    const qvt_unwoken_slots slots = {type->functions->actor_type, numbers, begin_waking(type, numbers)};
    if (slots.count == 0) {
        return;
    }

    host->is_waking = true;
    pthread_mutex_unlock(&host->lock);
    const qvt_status status = host->options.on_slots(host->options.data, &slots);
    pthread_mutex_lock(&host->lock);
    host->is_waking = false;

    end_waking(type, numbers, slots.count, status == QVT_OK);
    if (status != QVT_OK) {
        type->waking_again_us = host_now_us(host) + WAKING_PAUSE_US;
        host_advance_by(host, type->waking_again_us);
    }
}

int64_t waking_advance(struct host *host, int64_t now_us)
{
    int64_t next_us = INT64_MAX;
    for (struct host_type *type = host->types; type < host->types + host->options.type_count; type++) {
        if (type->waking_again_us > now_us) {
            next_us = earlier_of(type->waking_again_us, next_us);
        } else if (type->waking_again_us != 0) {
            type->waking_again_us = 0;
            pthread_cond_signal(&host->has_work);
        }
    }
    return next_us;
}

/* --- time --- */

void host_advance_by(struct host *host, int64_t due_us)
{
    if (host->advance_us != 0 && due_us < host->advance_us && !host->is_ended) {
        host->advance_us = 0;
        host->driver.wake(host->driver.data);
    }
}

void host_set_due(struct host *host, struct deadlines *heap, struct deadline *item, int64_t due_us)
{
    deadlines_set(heap, item, due_us);
    host_advance_by(host, due_us);
}

static int64_t first_due_us(const struct deadlines *heap)
{
    return heap->count == 0 ? INT64_MAX : deadlines_first(heap)->due_us;
}

/* NULL: nothing is due. */
static struct deadline *first_due_deadline(const struct deadlines *heap, int64_t now_us)
{
    return first_due_us(heap) <= now_us ? deadlines_first(heap) : NULL;
}

/* False: no step of a move or a target is due. */
static bool run_due_step(struct host *host, int64_t now_us)
{
    struct deadline *due = first_due_deadline(&host->moves, now_us);
    if (due != NULL) {
        deadlines_remove(&host->moves, due);
        move_step(LIST_ENTRY(due, struct slot, due));
        return true;
    }

    due = first_due_deadline(&host->pings, now_us);
    if (due != NULL) {
        deadlines_remove(&host->pings, due);
        target_step(host, LIST_ENTRY(due, struct target, due));
        return true;
    }
    return false;
}

int64_t host_advance(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    const int64_t now_us = host_now_us(host);
    host->advance_us = 0;

    for (struct deadline *due; (due = first_due_deadline(&host->timers, now_us)) != NULL;) {
        struct letter *timer = LIST_ENTRY(due, struct letter, due);
        timer_fire(timer, &timer->actor->mailbox);
        actor_settle(timer->actor);
    }
    while (run_due_step(host, now_us)) {}

    int64_t next_us =
        earlier_of(first_due_us(&host->timers), earlier_of(first_due_us(&host->moves), first_due_us(&host->pings)));
    next_us = earlier_of(next_us, waking_advance(host, now_us));
    host->advance_us = next_us;
    pthread_mutex_unlock(&host->lock);
    return next_us;
}

/* --- the end --- */

void host_refuse_packets(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    host->refuses_packets = true;
    pthread_mutex_unlock(&host->lock);
}

void host_close(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    host->is_closing = true;
    each_slot(host, settle_actors);
    pthread_mutex_unlock(&host->lock);
}

static void drop_actors(struct slot *slot)
{
    slot_each_actor(slot, actor_drop);
}

void host_end(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    host->is_closing = true;
    host->is_ended = true;
    each_slot(host, drop_actors);
    pthread_cond_broadcast(&host->has_work);
    pthread_mutex_unlock(&host->lock);
}

struct host_counts host_count(struct host *host)
{
    pthread_mutex_lock(&host->lock);
    struct host_counts counts = host->counts;
    counts.lease_until_us = host->lease_until_us;
    counts.is_closed = host->is_closing && counts.report.actors == 0 && counts.busy == 0;
    if (host->is_ended) {
        counts.report.slots = counts.report.moving_slots = 0;
    }
    pthread_mutex_unlock(&host->lock);
    return counts;
}

void host_notify_held(struct host *host, const char *actor_type)
{
    if (host->options.on_held == NULL) {
        return;
    }
    const struct host_type *type = host_type_find(host, actor_type);
    if (type == NULL) {
        return;
    }

    bool is_held[HOME_SLOTS];
    struct held_slots held = {.shown = {.actor_type = actor_type, .is_held = is_held}};
    pthread_mutex_lock(&host->lock);
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        const struct slot *slot = &type->slots[i];
        is_held[i] = slot->phase == SLOT_HELD && !host->is_closing;
        if (slot->phase >= SLOT_HELD) {
            held.arrivals[i] = slot->arrival;
        }
    }
    held.incarnation = host->incarnation;
    held.shown.lease_until_boot_us = host->lease_until_us;
    const bool is_ended = host->is_ended;
    pthread_mutex_unlock(&host->lock);

    if (held.shown.lease_until_boot_us != 0) {
        held.shown.lease_until_us = held.shown.lease_until_boot_us - clock_suspended_us();
    }
    if (!is_ended) {
        host->options.on_held(host->options.data, &held.shown);
    }
}

uint32_t host_slots_of(struct host *host, const char *actor_type)
{
    const struct host_type *type = host_type_find(host, actor_type);
    pthread_mutex_lock(&host->lock);
    const uint32_t held = type == NULL ? 0 : type->held;
    pthread_mutex_unlock(&host->lock);
    return held;
}

/* A named call is at first counted only in its method. When a report takes the method, or the method loses its place,
 * its calls are added to its type. So the methods of a report are always a part of that report's sums.
 *
 * Each report begins with all places free. If memory is out, a call counts without its method. */
#include "client/lib/core/method_counts.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/text_hash.h"
#include "base/utf8.h"
#include "client/lib/codec/pack.h"
#include "client/lib/core/call_report.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "rules/guard/votes.h"
#include "rules/rollouts/rollout.h"

_Static_assert((int)METHOD_NAME_MAX == (int)ENDPOINT_NAME_MAX && (int)METHOD_PLACES == (int)ENDPOINT_PLACES &&
                   (int)METHOD_VOTES_MAX == (int)VOTES_REPORTED_MAX,
               "the tracker takes as much");

struct answer {
    uint32_t time_ms;
    uint32_t first_time_ms;
    uint16_t slot;
    bool failed;
};

struct method {
    struct call_type *type;
    uint64_t weight; /* each call raises it, and calls of methods without a place lower it */
    char name[METHOD_NAME_MAX + 1];
    uint8_t vote_of_slot[ROLLOUT_SLOTS]; /* the index in `votes` plus 1; 0: the slot has not voted */
    uint64_t calls[CALL_LISTS];          /* by bucket */
    uint64_t failed[CALL_LISTS];
    size_t vote_count;
    struct answer votes[METHOD_VOTES_MAX];
};

struct method_table {
    size_t count;
    uint64_t hashes[METHOD_PLACES]; /* the hash of each method's name */
    struct method *methods[METHOD_PLACES];
};

struct method_counts {
    struct method_hooks hooks;
    struct method_table taken; /* for the newest report; loop thread */
    pthread_mutex_t lock;      /* guards what follows */
    struct method_table open;
    size_t misses; /* how many calls found all places in use */
};

/* ---- reporting ---- */

static void add_to_type(const struct method *method)
{
    struct call_stripe *stripe = &method->type->stripes[0];
    for (size_t i = 0; i < CALL_LISTS; i++) {
        if (method->calls[i] > 0) {
            atomic_fetch_add(&stripe->ok[i], method->calls[i] - method->failed[i]);
            atomic_fetch_add(&stripe->failed[i], method->failed[i]);
        }
    }
}

static void clear_table(struct method_table *table)
{
    while (table->count > 0) {
        free(table->methods[--table->count]);
    }
}

static void take_methods(struct method_hooks *hooks)
{
    struct method_counts *all = LIST_ENTRY(hooks, struct method_counts, hooks);
    clear_table(&all->taken);

    pthread_mutex_lock(&all->lock);
    all->taken = all->open;
    all->open.count = 0;
    pthread_mutex_unlock(&all->lock);

    for (size_t i = 0; i < all->taken.count; i++) {
        add_to_type(all->taken.methods[i]);
    }
}

static bool write_votes(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct method *method = *arg;
    for (const struct answer *answer = method->votes; answer < method->votes + method->vote_count; answer++) {
        quark_version_v1_Vote vote = {
            .slot = answer->slot, .time_ms = answer->time_ms, .first_time_ms = answer->first_time_ms};
        vote.kind = (quark_version_v1_VoteKind)(answer->failed ? VOTE_KIND_FAILED : VOTE_KIND_GOOD);
        if (!pb_encode_tag_for_field(stream, field) ||
            !pb_encode_submessage(stream, quark_version_v1_Vote_fields, &vote)) {
            return false;
        }
    }
    return true;
}

static bool write_method(pb_ostream_t *stream, const pb_field_t *field, const struct method *method)
{
    quark_version_v1_EndpointCalls calls = {.endpoint = pack_text(method->name),
                                            .votes = pack_with(write_votes, method),
                                            .latency_buckets = call_report_pack_buckets(method->calls)};
    for (size_t i = 0; i < CALL_LISTS; i++) {
        calls.calls += method->calls[i];
        calls.failed += method->failed[i];
    }

    return pb_encode_tag_for_field(stream, field) &&
           pb_encode_submessage(stream, quark_version_v1_EndpointCalls_fields, &calls);
}

static bool write_methods(pb_ostream_t *stream, const pb_field_t *field, void *const *arg)
{
    const struct call_type *type = *arg;
    const struct method_table *taken =
        &LIST_ENTRY(atomic_load(&type->owner->methods), struct method_counts, hooks)->taken;
    for (size_t i = 0; i < taken->count; i++) {
        if (taken->methods[i]->type == type && !write_method(stream, field, taken->methods[i])) {
            return false;
        }
    }
    return true;
}

static void free_methods(struct method_hooks *hooks)
{
    struct method_counts *all = LIST_ENTRY(hooks, struct method_counts, hooks);
    clear_table(&all->taken);
    clear_table(&all->open);
    pthread_mutex_destroy(&all->lock);
    free(all);
}

/* ---- counting ---- */

/* Returns the counts of methods, which the first call makes. NULL: out of memory. */
static struct method_counts *methods_of(struct call_counts *counts)
{
    struct method_hooks *hooks = atomic_load(&counts->methods);
    if (hooks == NULL) {
        struct method_counts *all = calloc(1, sizeof *all);
        if (all == NULL || pthread_mutex_init(&all->lock, NULL) != 0) {
            free(all);
            return NULL;
        }

        all->hooks = (struct method_hooks){take_methods, write_methods, free_methods};
        if (atomic_compare_exchange_strong(&counts->methods, &hooks, &all->hooks)) {
            return all;
        }
        free_methods(&all->hooks);
    }
    return LIST_ENTRY(hooks, struct method_counts, hooks);
}

/* If all places are in use, their methods lose weight in turn. A method whose weight reaches 0 loses its place. */
static struct method *allocate_place(struct method_counts *all, uint64_t hash)
{
    struct method_table *open = &all->open;
    size_t place = open->count;

    if (open->count == METHOD_PLACES) {
        place = all->misses++ % METHOD_PLACES;
        struct method *occupant = open->methods[place];
        occupant->weight--;
        if (occupant->weight > 0) {
            return NULL;
        }
        add_to_type(occupant);
    } else {
        open->methods[place] = malloc(sizeof(struct method));
        if (open->methods[place] == NULL) {
            return NULL;
        }
        open->count++;
    }

    open->hashes[place] = hash;
    return memset(open->methods[place], 0, sizeof(struct method));
}

/* The caller holds the lock. Returns NULL if the method gets no place. */
static struct method *find_method(struct method_counts *all, struct call_type *type, const char *name)
{
    const size_t len = strnlen(name, METHOD_NAME_MAX + 1);
    const uint64_t hash = text_hash(name, len);
    for (size_t i = 0; i < all->open.count; i++) {
        struct method *method = all->open.methods[i];
        if (all->open.hashes[i] == hash && method->type == type && strcmp(method->name, name) == 0) {
            return method;
        }
    }

    const bool is_valid = len > 0 && len <= METHOD_NAME_MAX && utf8_is_printable(qvt_slice_make(name, len));
    if (!is_valid) {
        return NULL;
    }

    struct method *method = allocate_place(all, hash);
    if (method != NULL) {
        method->type = type;
        memcpy(method->name, name, len + 1);
    }
    return method;
}

/* The slot's first call gives the vote its kind. Later calls fill in the times that it lacks. */
static void add_vote(struct method *method, const struct actor_call *call, struct counted_call counted, bool failed)
{
    const uint32_t slot = rollout_slot(qvt_slice_text(call->actor_type), qvt_slice_text(call->actor_id));
    if (method->vote_of_slot[slot] == 0) {
        if (method->vote_count == METHOD_VOTES_MAX) {
            return;
        }
        method->votes[method->vote_count++] = (struct answer){.slot = (uint16_t)slot, .failed = failed};
        method->vote_of_slot[slot] = (uint8_t)method->vote_count;
    }

    struct answer *vote = &method->votes[method->vote_of_slot[slot] - 1];
    if (vote->time_ms == 0 && vote->failed == failed) {
        vote->time_ms = call_vote_time_ms(counted.latency_us);
    }
    if (vote->first_time_ms == 0) {
        vote->first_time_ms = counted.first_time_ms;
    }
}

/* An overdue call votes, but only its type counts it. An earlier report may have counted it while it hung. */
void method_counts_add(struct call_counts *counts, const struct actor_call *call)
{
    struct call_type *type = call_counts_own_type(counts, call->actor_type);
    struct method_counts *all = methods_of(counts);
    if (type == NULL || all == NULL) {
        call_counts_add(counts, call->actor_type, call->latency_us, call->failed);
        return;
    }

    const struct counted_call counted = actor_call_judge(type, call);
    if (counted.is_left_out) {
        return;
    }

    const bool is_overdue = call_is_overdue(counts, call->latency_us);
    pthread_mutex_lock(&all->lock);
    struct method *method = find_method(all, type, call->method);
    if (method != NULL) {
        method->weight++;
        add_vote(method, call, counted, call->failed || is_overdue);
    }

    if (method == NULL || is_overdue) {
        actor_call_count(type, call, counted);
    } else {
        method->calls[call_bucket(counted.latency_us)]++;
        method->failed[call_bucket(counted.latency_us)] += call->failed;
    }
    pthread_mutex_unlock(&all->lock);
}

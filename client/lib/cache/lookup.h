/* Answers a find that was asked before, with the answer that the snapshot has prepared for it. Works on any thread,
 * without a lock, an allocation or a system call. The usual case is inline, because a function call is a noticeable
 * part of such a find. */
#ifndef QVT_CLIENT_LIB_CACHE_LOOKUP_H
#define QVT_CLIENT_LIB_CACHE_LOOKUP_H

#include "client/lib/cache/cache.h"
#include "rules/rollouts/rollout.h"
#include "rules/slot_hash.h"
#include "rules/validate.h"

/* Whether the request wants no position, or exactly that of the snapshot. Only the tracker can tell whether an older
 * position is in its history. */
static inline bool snapshot_reaches(const struct snapshot *snapshot, const qvt_position *wanted)
{
    if (wanted == NULL || wanted->revision == 0) {
        return true;
    }
    const qvt_position *at = &snapshot->answer.position;
    return wanted->revision == at->revision && wanted->token == at->token &&
           strcmp(wanted->store_id, at->store_id) == 0;
}

/* ---- the less usual cases, in lookup.c ---- */

/* Finds the query by its hash, and stores its slot as the reader's guess. NULL: it was not asked before. */
const struct snapshot_query *prepared_search(struct reader *reader, const struct snapshot *snapshot,
                                             const qvt_find_request *request, enum query_kind kind);

/* The answer for this actor of a type without homes, if the query has group_answers. */
struct found_silos *prepared_choose(const struct snapshot_query *slot, qvt_slice actor_id);

/* A result with memory of its own, for a thread that has no free reserved result. NULL: out of memory. */
__attribute__((cold)) qvt_find_result *prepared_own_result(const struct snapshot *snapshot,
                                                           struct found_silos *silo_list);

/* ---- the usual case ---- */

/* NULL: the query was not asked before.
 *
 * Most programs keep the texts of a find at one address. So the thread first tries the slot that it found last for
 * these addresses, which saves hashing the texts. The texts themselves decide whether the slot is right. */
static inline const struct snapshot_query *prepared_query(struct reader *reader, const struct snapshot *snapshot,
                                                          const qvt_find_request *request, enum query_kind kind)
{
    const struct reader_guess *guess = reader_guess_for(reader, request->actor_type, request->version);
    const struct snapshot_query *guessed = &snapshot->queries[guess->slot & (snapshot->query_slots - 1)];
    if (guess->is_steady && guessed->query != NULL && cached_query_is(guessed->query, request, kind)) {
        return guessed;
    }
    return prepared_search(reader, snapshot, request, kind);
}

static inline qvt_find_result *prepared_use_reserved(struct reader *reader, const struct snapshot *snapshot,
                                                     struct found_silos *silo_list)
{
    qvt_find_result *result = reader_unused_result(reader);
    if (result == NULL) {
        return prepared_own_result(snapshot, silo_list);
    }
    result_point_to(result, silo_list, &snapshot->answer);
    return result;
}

/* NULL: the actor id is invalid, or there is no memory. */
static inline qvt_find_result *prepared_for_actor(struct cache *cache, struct reader *reader,
                                                  const struct snapshot *snapshot, const struct snapshot_query *slot,
                                                  const char *id)
{
    const qvt_slice actor_id = qvt_slice_make(id, strlen(id));
    if (!actor_id_is_valid(actor_id)) {
        return NULL;
    }

    struct found_silos *silo_list = slot->silo_list;
    if (silo_list->verdicts == NULL) {
        if (slot->group_answers != NULL) {
            silo_list = prepared_choose(slot, actor_id);
        }
        return prepared_use_reserved(reader, snapshot, silo_list);
    }

    /* The type has homes, so the answer is the holder of the actor's slot. */
    const uint32_t index = slot_hash(&slot->query->key, actor_id) % ROLLOUT_SLOTS;
    qvt_find_result *result = prepared_use_reserved(reader, snapshot, silo_list);
    if (result != NULL) {
        found_silos_locate(silo_list, index, atomic_load(&cache->incarnation), result);
    }
    return result;
}

static inline void prepared_count(struct reader *reader, struct cached_query *query)
{
    reader_count(reader, query->counter);
    if (!atomic_load_explicit(&query->is_asked, memory_order_relaxed)) {
        atomic_store_explicit(&query->is_asked, true, memory_order_relaxed);
    }
}

/* Returns the thread's reader after reader_enter. NULL: no prepared answer can serve the request. */
static inline struct reader *prepared_enter(const struct cache *cache, const qvt_find_request *request)
{
    if (request->explain || request->linearizable || request->actor_type == NULL || !cache->is_on) {
        return NULL;
    }

    struct reader *reader = reader_of_thread();
    if (reader != NULL) {
        reader_enter(reader);
    }
    return reader;
}

/* The request's query, if the snapshot has an answer for it. Otherwise NULL. The snapshot may be NULL. */
static inline const struct snapshot_query *prepared_answer(struct reader *reader, const struct snapshot *snapshot,
                                                           const qvt_find_request *request, enum query_kind kind)
{
    if (snapshot == NULL) {
        return NULL;
    }

    const struct snapshot_query *slot = prepared_query(reader, snapshot, request, kind);
    if (slot == NULL || slot->silo_list == NULL || !snapshot_reaches(snapshot, request->min_position)) {
        return NULL;
    }
    return slot;
}

/* NULL: the find is not prepared, see cache_find. The request has this library's size. */
static inline qvt_find_result *prepared_find(struct cache *cache, const qvt_find_request *request, enum query_kind kind)
{
    struct reader *reader = prepared_enter(cache, request);
    if (reader == NULL) {
        return NULL;
    }

    qvt_find_result *result = NULL;
    const struct snapshot *snapshot = atomic_load(&cache->snapshot);
    const struct snapshot_query *slot = prepared_answer(reader, snapshot, request, kind);
    if (slot != NULL) {
        if (kind == QUERY_ACTOR) {
            result = prepared_for_actor(cache, reader, snapshot, slot, request->actor_id);
        } else {
            result = prepared_use_reserved(reader, snapshot, slot->silo_list);
        }
    }

    if (result != NULL) {
        prepared_count(reader, slot->query);
    }
    reader_leave(reader);
    return result;
}

#endif

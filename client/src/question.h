/* A find that was asked: what the answer depends on, copied, and how often it was asked. */
#ifndef QVT_CLIENT_QUESTION_H
#define QVT_CLIENT_QUESTION_H

#include <stdatomic.h>
#include <stdbool.h>
#include <string.h>

#include "qvt/find.h"
#include "base/list.h"
#include "client/src/loop.h"
#include "client/src/readers.h"
#include "client/src/text_map.h"

struct found;

/* Flags in question_facts.rest. */
enum { QUESTION_HAS_MORE = 1, QUESTION_HAS_ACTOR = 2, QUESTION_HAS_NO_OLDER = 4, QUESTION_NO_OLDER = 8 };

/* What finds differ in, but for their texts. Most finds leave out what more holds. */
struct question_facts {
    uint64_t hash;
    uint64_t rules; /* mode and selector */
    uint64_t rest;  /* limit and flags */
    uint64_t type_len, version_len;
    struct question_more { /* all 0 without QUESTION_HAS_MORE */
        uint64_t range_len, caller_len;
        uint64_t fingerprint;
        uint64_t has_fingerprint;
    } more;
};

struct question {
    struct question_facts facts;
    struct list node; /* in cache.questions */
    struct job noting;
    struct cache *cache;
    struct retired retired;
    qvt_find_request request; /* texts never NULL, in the same block; but actor_id: NULL, or any id */
    _Atomic(bool) is_asked;   /* since the loop thread looked last */
    uint32_t counter;         /* of reader_counter_take, once the cache keeps the question */
    /* Of the loop thread: */
    uint32_t counted;       /* of the counter, when counts were reported last */
    uint32_t extra;         /* finds since that the counter does not have */
    uint32_t idle_ticks;    /* without being asked */
    struct found *found;    /* the prepared answer; NULL: none yet, or the find is invalid */
    struct found *targeted; /* for actors that belong to the target of an open rollout; NULL: as for the others */
};

/* What one find depends on, ready to be compared. */
struct question_key {
    struct question_facts facts;
    const qvt_find_request *request;
};

static inline size_t question_length(const char *text)
{
    return text == NULL ? 0 : strlen(text);
}

static inline bool question_has_more(const qvt_find_request *request)
{
    return ((uintptr_t)request->range | (uintptr_t)request->caller | (uintptr_t)request->has_contract_fingerprint |
            (uintptr_t)request->has_no_older) != 0;
}

static inline void question_add_more(struct question_facts *facts, const qvt_find_request *request)
{
    facts->rest |= QUESTION_HAS_MORE | (request->has_no_older ? QUESTION_HAS_NO_OLDER : 0u) |
                   (request->has_no_older && request->no_older ? QUESTION_NO_OLDER : 0u);
    facts->more = (struct question_more){
        .range_len = question_length(request->range),
        .caller_len = question_length(request->caller),
        .fingerprint = request->has_contract_fingerprint ? request->contract_fingerprint : 0,
        .has_fingerprint = request->has_contract_fingerprint,
    };
    facts->hash = text_mix(facts->hash + facts->more.fingerprint, facts->rest);
    if (facts->more.range_len > 0) {
        facts->hash = text_mix(facts->hash + 1, text_hash(request->range, facts->more.range_len));
    }
    if (facts->more.caller_len > 0) {
        facts->hash = text_mix(facts->hash + 2, text_hash(request->caller, facts->more.caller_len));
    }
}

/* Borrows from the request; actor_type is not NULL. Finds for different actors are one question, because an actor id only
 * chooses among prepared answers. Inlined, because each find in the process runs it. */
__attribute__((always_inline)) static inline struct question_key question_key(const qvt_find_request *request)
{
    struct question_key key = {.request = request};
    struct question_facts *facts = &key.facts;
    facts->rules = (uint64_t)request->mode << 32 | (uint32_t)request->selector;
    const bool has_actor = request->actor_id != NULL && request->actor_id[0] != '\0';
    facts->rest = (uint64_t)request->limit << 32 | (has_actor ? QUESTION_HAS_ACTOR : 0u);
    facts->type_len = strlen(request->actor_type);
    facts->version_len = question_length(request->version);
    facts->hash = text_mix(text_hash(request->actor_type, facts->type_len), facts->rules ^ facts->rest);
    if (facts->version_len > 0) {
        facts->hash = text_mix(facts->hash, text_hash(request->version, facts->version_len));
    }
    if (question_has_more(request)) {
        question_add_more(facts, request);
    }
    return key;
}

static inline bool question_has_actor(const struct question_key *key)
{
    return (key->facts.rest & QUESTION_HAS_ACTOR) != 0;
}

/* Who asks: whom the request names, or else the silo. */
static inline const char *find_caller(const qvt_find_request *request, const char *silo_id)
{
    return question_length(request->caller) > 0 ? request->caller : silo_id;
}

static inline bool question_has_same_more(const struct question *question, const struct question_key *key)
{
    const struct question_more *a = &question->facts.more, *b = &key->facts.more;
    return a->range_len == b->range_len && a->caller_len == b->caller_len && a->fingerprint == b->fingerprint &&
           a->has_fingerprint == b->has_fingerprint &&
           (b->range_len == 0 || memcmp(question->request.range, key->request->range, b->range_len) == 0) &&
           (b->caller_len == 0 || memcmp(question->request.caller, key->request->caller, b->caller_len) == 0);
}

/* Whether the question is this find. The numbers are compared without branches, because they nearly always are equal. */
static inline bool question_is(const struct question *question, const struct question_key *key)
{
    const struct question_facts *a = &question->facts, *b = &key->facts;
    const uint64_t difference = (a->hash ^ b->hash) | (a->rules ^ b->rules) | (a->rest ^ b->rest) |
                                (a->type_len ^ b->type_len) | (a->version_len ^ b->version_len);
    return difference == 0 && memcmp(question->request.actor_type, key->request->actor_type, b->type_len) == 0 &&
           (b->version_len == 0 || memcmp(question->request.version, key->request->version, b->version_len) == 0) &&
           ((b->rest & QUESTION_HAS_MORE) == 0 || question_has_same_more(question, key));
}

#endif

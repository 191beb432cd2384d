#include "server/control/drains/demand_room.h"

#include "server/mirror/rollouts/version_facts.h"
#include "server/control/drains/demand.h"

/* A question costs its texts and QUESTION_BYTES more. So a limit of bytes also limits the number of questions. */
enum {
    QUESTION_BYTES = 128,
    ALL_QUESTIONS_BYTES = 4 << 20,
    RESTS_BYTES = 1 << 20, /* beyond ALL_QUESTIONS_BYTES */
    KNOWN_TYPES_BYTES = 640 << 10,
    UNKNOWN_TYPES_BYTES = 256 << 10,
    ASKERS_TO_FILL_POOL = 4,
    TYPE_QUESTIONS = 8,
    TYPE_QUESTIONS_IF_OFFERED = 40
};

enum { NAMES_BYTES = 1 << 20, FEW_NAMES = 8, REST_NAMES = 100 };

/* ---- questions ---- */

/* Whether silos offer the version that the question names. A question with a range never counts, because callers can
 * vary ranges without end. */
static bool is_offered(const struct mirror *mirror, const struct demand_question *question)
{
    struct semver version;
    return question->range.len == 0 &&
           (question->version.len == 0 || (semver_read(&version, question->version) &&
                                           mirror_version_is_offered(mirror, question->actor_type, &version)));
}

static enum room_place choose_place(const struct mirror *mirror, const struct demand_question *question, size_t of_type)
{
    if (question->is_rest) {
        return ROOM_OF_REST;
    }
    if (mirror_candidate_count(mirror, question->actor_type) == 0) {
        return ROOM_OF_UNKNOWN_TYPES;
    }

    bool fits = of_type < TYPE_QUESTIONS || (of_type < TYPE_QUESTIONS_IF_OFFERED && is_offered(mirror, question));
    return fits ? ROOM_OF_TYPE : ROOM_OF_KNOWN_TYPES;
}

/* NULL: the place is no pool. */
static struct room_pool *pool_of(struct demand_room *room, enum room_place place)
{
    switch (place) {
    case ROOM_OF_KNOWN_TYPES: return &room->known_types;
    case ROOM_OF_UNKNOWN_TYPES: return &room->unknown_types;
    default: return NULL;
    }
}

static bool fits_pool(const struct room_pool *pool, const struct room_ticket *ticket)
{
    uint32_t most = ticket->place == ROOM_OF_KNOWN_TYPES ? KNOWN_TYPES_BYTES : UNKNOWN_TYPES_BYTES;
    return pool->bytes + ticket->bytes <= most &&
           pool->bytes_by_asker[ticket->asker] + ticket->bytes <= most / ASKERS_TO_FILL_POOL;
}

bool room_acquire_question(struct demand_room *room, const struct mirror *mirror,
                           const struct demand_question *question, qvt_slice caller, size_t of_type,
                           struct room_ticket *out)
{
    size_t bytes = QUESTION_BYTES + question->actor_type.len + question->version.len + question->range.len;
    if (question->actor_type.len > cluster_limits(mirror)->type_bytes &&
        mirror_candidate_count(mirror, question->actor_type) == 0) {
        return false; /* no silo can register this type */
    }
    if (room->question_bytes + bytes > (size_t)ALL_QUESTIONS_BYTES + (question->is_rest ? RESTS_BYTES : 0)) {
        return false;
    }

    *out = (struct room_ticket){choose_place(mirror, question, of_type), (uint32_t)bytes,
                                (uint32_t)(table_hash(caller, 0) % ROOM_ASKERS)};
    struct room_pool *pool = pool_of(room, out->place);
    if (pool != NULL) {
        if (!fits_pool(pool, out)) {
            return false;
        }
        pool->bytes += out->bytes;
        pool->bytes_by_asker[out->asker] += out->bytes;
    }

    room->question_bytes += bytes;
    return true;
}

void room_release_question(struct demand_room *room, const struct room_ticket *ticket)
{
    struct room_pool *pool = pool_of(room, ticket->place);
    if (pool != NULL) {
        pool->bytes -= ticket->bytes;
        pool->bytes_by_asker[ticket->asker] -= ticket->bytes;
    }
    room->question_bytes -= ticket->bytes;
}

/* ---- names of callers ---- */

bool room_fits_name(const struct demand_room *room, const struct room_ticket *question, size_t callers)
{
    if (callers < FEW_NAMES) {
        return room->names < ROOM_CALLERS + ROOM_CALLERS / 2 && room->name_bytes < NAMES_BYTES + NAMES_BYTES / 2;
    }
    return room->names < ROOM_CALLERS && room->name_bytes < NAMES_BYTES &&
           (question->place != ROOM_OF_REST || callers < REST_NAMES);
}

bool room_fits_build(const struct demand_room *room)
{
    return room->names < 2 * ROOM_CALLERS;
}

void room_acquire_name(struct demand_room *room, size_t bytes)
{
    room->names++;
    room->name_bytes += bytes;
}

void room_release_name(struct demand_room *room, size_t bytes)
{
    room->names--;
    room->name_bytes -= bytes;
}

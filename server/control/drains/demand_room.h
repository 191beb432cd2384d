/* How much of the callers' input the demand of one cluster keeps. The limits bound its memory, the message to other
 * trackers, and the time of every list and check. They are split, so that a flood takes only a part of the room:
 *
 * - Each actor type that silos have has room of its own for a few questions, and for more if they name a version that
 *   is offered.
 * - Further questions about such types share a pool. Questions about other types have a smaller pool.
 * - One caller gets a quarter of a pool.
 * - A question keeps its room as long as somebody asks it.
 * - If many names of callers are kept, each question may still keep a few, and then the builds of its callers. */
#ifndef QVT_SERVER_CONTROL_DRAINS_DEMAND_ROOM_H
#define QVT_SERVER_CONTROL_DRAINS_DEMAND_ROOM_H

#include "server/mirror/mirror.h"

/* So many callers are kept by name, if their names are short. A caller counts once for each of its questions. */
#define ROOM_CALLERS 32768

enum { ROOM_ASKERS = 128 };

enum room_place { ROOM_OF_REST, ROOM_OF_TYPE, ROOM_OF_KNOWN_TYPES, ROOM_OF_UNKNOWN_TYPES };

/* The room that one question has taken. */
struct room_ticket {
    enum room_place place;
    uint32_t bytes;
    uint32_t asker; /* a hash of the first caller's name, below ROOM_ASKERS */
};

struct room_pool {
    uint32_t bytes;
    uint32_t bytes_by_asker[ROOM_ASKERS];
};

/* What is in use. Start from all zero. */
struct demand_room {
    size_t question_bytes;
    struct room_pool known_types;
    struct room_pool unknown_types;
    size_t names;
    size_t name_bytes;
};

struct demand_question;

/* Takes room for a new question of this caller; false: there is none. `of_type` says how many questions about the type
 * have a ticket for ROOM_OF_TYPE. */
bool room_acquire_question(struct demand_room *room, const struct mirror *mirror,
                           const struct demand_question *question, qvt_slice caller, size_t of_type,
                           struct room_ticket *out);
void room_release_question(struct demand_room *room, const struct room_ticket *ticket);

/* Whether a question that has so many callers may keep the name of one more. */
bool room_fits_name(const struct demand_room *room, const struct room_ticket *question, size_t callers);

/* Whether one more caller without a name may keep its build. */
bool room_fits_build(const struct demand_room *room);

/* Each caller takes room for a name, even for one of 0 bytes. */
void room_acquire_name(struct demand_room *room, size_t bytes);
void room_release_name(struct demand_room *room, size_t bytes);

#endif

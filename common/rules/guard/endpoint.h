/* Endpoints: the method and path of a request with a star for each id, or the method of an actor type. Pure. */
#ifndef QVT_RULES_GUARD_ENDPOINT_H
#define QVT_RULES_GUARD_ENDPOINT_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/slice.h"

enum {
    ENDPOINT_NAME_MAX = 120, /* bytes */
    ENDPOINT_PLACES = 64,
    ENDPOINT_OTHER = ENDPOINT_PLACES, /* the index for all names without a place */
    ENDPOINT_COUNT,
    ENDPOINT_CANDIDATES = 2048
};

#define ENDPOINT_OTHER_NAME "other"

/* Silos report the first times of calls without a name for this method. */
#define ENDPOINT_ANY_METHOD "*"

struct endpoint_name {
    char text[ENDPOINT_NAME_MAX + 1];
};

/* The path may have any bytes. The name has only printable ASCII, and no query. */
void endpoint_fold(struct endpoint_name *out, qvt_slice method, qvt_slice path);

/* "Type.Method". A name that is too long loses its start. */
void endpoint_name_method(struct endpoint_name *out, qvt_slice actor_type, qvt_slice method);

/* Whether the name is 1 to ENDPOINT_NAME_MAX bytes of UTF-8, without control characters. */
bool endpoint_is_valid(const char *name);

/* The contract's Tolerance.endpoints. */
struct endpoint_list {
    char *const *names;
    size_t count;
};

/* An entry of the list may leave out the HTTP method or the actor type. */
bool endpoint_is_listed(struct endpoint_list list, const char *name);

/* Room for the copy of a list. */
struct endpoint_list_room {
    struct endpoint_name names[ENDPOINT_PLACES];
    char *pointers[ENDPOINT_PLACES];
};

/* Returns a copy that borrows from the room. What does not fit is left out. */
struct endpoint_list endpoint_list_copy(struct endpoint_list_room *room, struct endpoint_list list);

enum { ENDPOINT_SET_MAX = 8 };

/* A few different names, for messages. Start from all zero. */
struct endpoint_set {
    struct endpoint_name names[ENDPOINT_SET_MAX];
    size_t count;
};

/* Adds a copy of the name. False: the set has the name already, or is full. */
bool endpoint_set_add(struct endpoint_set *set, const char *name);

/* How much a name is used. Private. */
struct endpoint_use {
    uint64_t hash;
    uint16_t weight;        /* how often a slot other than last_slot has asked for the name */
    uint16_t last_slot;     /* the last slot that asked */
    uint16_t previous_slot; /* the last slot that asked, other than last_slot */
    uint16_t users;         /* how many different slots have asked, up to 3 */
};

/* The names that are used most. Private; start from all zero. */
struct endpoint_table {
    struct endpoint_name names[ENDPOINT_PLACES];
    struct endpoint_use uses[ENDPOINT_PLACES];
    struct endpoint_use candidates[ENDPOINT_CANDIDATES];
    uint32_t weight_gained; /* what all weights have gained since they were last halved */
};

/* Records that the slot has asked for the name, and returns the name's index. A name gets a free place once `users_min`
 * slots (1 to 3) have asked for it. *is_new: the name has just got its place, which another name may have had. */
size_t endpoint_table_use(struct endpoint_table *table, const char *name, uint16_t slot, unsigned users_min,
                          bool *is_new);

/* The same, for a request's name that may begin with the user's own name, as in GET /ann/notes.git/info/refs. If the
 * name has no place, this tries it with a star for each segment but the last two, and then for each but the last. */
size_t endpoint_table_use_ending(struct endpoint_table *table, const char *name, uint16_t slot, unsigned users_min,
                                 bool *is_new);

/* The place that a new name would take: a free one, or else that of the name that is used least. */
size_t endpoint_table_next_place(const struct endpoint_table *table);

/* ENDPOINT_OTHER: the name has no place. */
size_t endpoint_table_find(const struct endpoint_table *table, const char *name);

/* How many different slots have asked for the name in this place, up to 3. */
unsigned endpoint_table_users(const struct endpoint_table *table, size_t index);

/* Empty: the place is free. */
const char *endpoint_table_name(const struct endpoint_table *table, size_t index);

#endif

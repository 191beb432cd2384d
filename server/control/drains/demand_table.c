/* Finds, adds and forgets the types, questions and callers of a demand.
 *
 * demand_room.h limits what is kept, including what comes from other trackers and from the store. A caller that finds
 * no room is counted without its name, and at last without its build. A question that finds no room is counted in the
 * rest of its type. The remembered finds of builds take no room for names, because demand_builds.c limits them. */
#include "server/control/drains/demand_table.h"

#include <stdlib.h>

#include "base/array.h"

/* ---- look-up ---- */

/* Orders two questions about one type. */
static int compare_questions(const struct demand_question *a, const struct demand_question *b)
{
    int order = qvt_slice_compare(a->version, b->version);
    if (order == 0) {
        order = qvt_slice_compare(a->range, b->range);
    }
    if (order != 0) {
        return order;
    }

    if (a->mode != b->mode) {
        return a->mode > b->mode ? 1 : -1;
    }
    if (a->has_fingerprint != b->has_fingerprint) {
        return a->has_fingerprint ? 1 : -1;
    }
    if (a->fingerprint != b->fingerprint) {
        return a->fingerprint > b->fingerprint ? 1 : -1;
    }
    if (a->has_no_older != b->has_no_older) {
        return a->has_no_older ? 1 : -1;
    }
    if (a->no_older != b->no_older) {
        return a->no_older ? 1 : -1;
    }
    return (int)a->is_rest - (int)b->is_rest;
}

/* Returns the question, or NULL. *index is where it is or would be. */
static struct asked_question *search_question(const struct demand_type *type, const struct demand_question *question,
                                              size_t *index)
{
    size_t end = type->count;
    *index = 0;
    while (*index < end) {
        size_t middle = *index + (end - *index) / 2;
        int order = compare_questions(&type->list[middle]->question, question);
        if (order == 0) {
            *index = middle;
            return type->list[middle];
        }
        if (order < 0) {
            *index = middle + 1;
        } else {
            end = middle;
        }
    }

    return NULL;
}

const struct asked_question *demand_find_rest(const struct demand_type *type)
{
    size_t index;
    return search_question(type, &(struct demand_question){.is_rest = true}, &index);
}

static bool matches_type(const void *item, const void *key)
{
    return qvt_slice_equal(((const struct demand_type *)item)->name, *(const qvt_slice *)key);
}

static struct demand_type *find_type(const struct demand *demand, qvt_slice name)
{
    return table_find(&demand->types, table_hash(name, 0), matches_type, &name);
}

const struct demand_type *demand_about(const struct demand *demand, qvt_slice actor_type)
{
    static const struct demand_type NONE = {.count = 0};
    const struct demand_type *type = find_type(demand, actor_type);
    return type == NULL ? &NONE : type;
}

bool demand_asker_equal(const struct demand_asker *one, const struct demand_asker *other)
{
    return qvt_slice_equal(one->name, other->name) && qvt_slice_equal(one->silo_id, other->silo_id) &&
           one->build == other->build && one->is_look == other->is_look && one->is_served == other->is_served &&
           one->is_verified == other->is_verified && one->is_reader == other->is_reader &&
           one->is_remembered == other->is_remembered;
}

uint64_t demand_asker_hash(const struct demand_asker *who, uint64_t seed)
{
    const uint64_t hash = table_hash(who->name, seed + who->build);
    if (who->silo_id.len == 0) {
        return hash;
    }
    return table_hash(who->silo_id, hash);
}

struct caller_key {
    const struct asked_question *asked;
    const struct demand_asker *who;
};

static bool matches_caller(const void *item, const void *key)
{
    const struct demand_caller *caller = item;
    const struct caller_key *wanted = key;
    return caller->asked == wanted->asked && demand_asker_equal(&caller->who, wanted->who);
}

static uint64_t hash_caller(const struct asked_question *asked, const struct demand_asker *who)
{
    return demand_asker_hash(who, (uintptr_t)asked);
}

static struct demand_caller *find_caller(const struct demand *demand, const struct asked_question *asked,
                                         const struct demand_asker *who)
{
    return table_find(&demand->callers, hash_caller(asked, who), matches_caller, &(struct caller_key){asked, who});
}

uint64_t demand_own_finds(const struct demand_caller *caller, int64_t wall_us)
{
    int64_t last = demand_window(wall_us) - DEMAND_WINDOWS;
    uint64_t finds = caller->window > last ? caller->sum : 0;
    for (int64_t window = caller->window - DEMAND_WINDOWS + 1; finds > 0 && window <= last; window++) {
        finds -= caller->finds[window % DEMAND_WINDOWS];
    }
    return finds;
}

/* ---- adding and forgetting ---- */

static qvt_slice keep_text(uint8_t **at, qvt_slice text)
{
    uint8_t *kept = *at;
    if (text.len > 0) {
        memcpy(kept, text.data, text.len);
    }
    *at += text.len;
    return qvt_slice_make(kept, text.len);
}

/* Finds the type, or adds it. NULL: out of memory. */
static struct demand_type *keep_type(struct demand *demand, qvt_slice name)
{
    struct demand_type *type = find_type(demand, name);
    if (type != NULL) {
        return type;
    }

    if (table_reserve(&demand->types, 1) != QVT_OK) {
        return NULL;
    }
    type = calloc(1, sizeof *type + name.len);
    if (type == NULL) {
        return NULL;
    }

    uint8_t *text = (uint8_t *)(type + 1);
    type->name = keep_text(&text, name);
    table_add(&demand->types, table_hash(name, 0), type);
    return type;
}

/* NULL: out of memory. */
static struct asked_question *insert_question(struct demand_type *type, size_t index,
                                              const struct demand_question *question, struct room_ticket ticket)
{
    struct asked_question **list = array_grow(type->list, type->count, sizeof(*list));
    if (list == NULL) {
        return NULL;
    }
    type->list = list;

    struct asked_question *asked = malloc(sizeof *asked + question->version.len + question->range.len);
    if (asked == NULL) {
        return NULL;
    }
    uint8_t *text = (uint8_t *)(asked + 1);
    *asked = (struct asked_question){.question = *question, .ticket = ticket};
    asked->question.actor_type = type->name;
    asked->question.version = keep_text(&text, question->version);
    asked->question.range = keep_text(&text, question->range);

    memmove(&list[index + 1], &list[index], (type->count - index) * sizeof(*list));
    list[index] = asked;
    type->count++;
    if (ticket.place == ROOM_OF_TYPE) {
        type->in_own_room++;
    }
    return asked;
}

/* Finds the question, or adds it. NULL: no room, or out of memory. */
static struct asked_question *keep_question(struct demand *demand, const struct mirror *mirror,
                                            const struct demand_question *question, qvt_slice caller)
{
    const struct demand_type *known = demand_about(demand, question->actor_type);
    struct room_ticket ticket;
    size_t index;
    struct asked_question *asked = search_question(known, question, &index);
    if (asked != NULL) {
        return asked;
    }

    if (!room_acquire_question(&demand->room, mirror, question, caller, known->in_own_room, &ticket)) {
        return NULL;
    }

    struct demand_type *type = keep_type(demand, question->actor_type);
    if (type != NULL) {
        asked = insert_question(type, index, question, ticket);
    }
    if (asked == NULL) {
        room_release_question(&demand->room, &ticket);
    }
    return asked;
}

struct asked_question *demand_keep_question_or_rest(struct demand *demand, const struct mirror *mirror,
                                                    const struct demand_question *question, qvt_slice caller)
{
    struct asked_question *asked = keep_question(demand, mirror, question, caller);
    if (asked != NULL) {
        return asked;
    }

    struct demand_question rest = {.is_rest = true};
    if (mirror_candidate_count(mirror, question->actor_type) > 0) {
        rest.actor_type = question->actor_type;
    }
    return keep_question(demand, mirror, &rest, caller);
}

static size_t name_bytes(const struct demand_asker *who)
{
    return who->name.len + who->silo_id.len;
}

/* NULL: out of memory. */
static struct demand_caller *add_caller(struct demand *demand, struct asked_question *asked,
                                        const struct demand_asker *who)
{
    if (table_reserve(&demand->callers, 1) != QVT_OK) {
        return NULL;
    }
    struct demand_caller *caller = calloc(1, sizeof *caller + name_bytes(who));
    if (caller == NULL) {
        return NULL;
    }

    uint8_t *text = (uint8_t *)(caller + 1);
    caller->who = *who;
    caller->who.name = keep_text(&text, who->name);
    caller->who.silo_id = keep_text(&text, who->silo_id);
    caller->asked = asked;
    caller->hash = hash_caller(asked, who);

    caller->next = asked->callers;
    asked->callers = caller;
    asked->caller_count++;
    if (!who->is_remembered) {
        room_acquire_name(&demand->room, name_bytes(who));
    }
    table_add(&demand->callers, caller->hash, caller);
    return caller;
}

struct demand_caller *demand_keep_caller(struct demand *demand, struct asked_question *asked, struct demand_asker who)
{
    struct demand_caller *caller = find_caller(demand, asked, &who);
    if (caller == NULL && !who.is_remembered && !room_fits_name(&demand->room, &asked->ticket, asked->caller_count)) {
        who.name = who.silo_id = qvt_slice_make(NULL, 0);
        caller = find_caller(demand, asked, &who);
    }
    if (caller == NULL && who.name.len == 0 && !room_fits_build(&demand->room)) {
        who = (struct demand_asker){.is_look = who.is_look, .is_reader = who.is_reader};
        caller = find_caller(demand, asked, &who);
    }

    if (caller != NULL) {
        return caller;
    }
    return add_caller(demand, asked, &who);
}

static void forget_caller(struct demand *demand, struct demand_caller *caller)
{
    caller->asked->caller_count--;
    demand->generation++;
    if (!caller->who.is_remembered) {
        room_release_name(&demand->room, name_bytes(&caller->who));
    }

    table_remove(&demand->callers, caller->hash, caller);
    free(caller);
}

/* Forgets the callers that asked nothing after the window `last`. Returns the list of the others. */
static struct demand_caller *keep_recent(struct demand *demand, struct demand_caller *callers, int64_t last)
{
    struct demand_caller *kept = NULL;
    struct demand_caller *next = NULL;
    for (struct demand_caller *caller = callers; caller != NULL; caller = next) {
        next = caller->next;
        if (demand_newest_window(caller) > last || caller->remembered.owner != NULL) {
            caller->next = kept;
            kept = caller;
        } else {
            forget_caller(demand, caller);
        }
    }

    return kept;
}

static void keep_recent_questions(struct demand *demand, struct demand_type *type, int64_t last)
{
    size_t kept = 0;
    for (size_t i = 0; i < type->count; i++) {
        struct asked_question *asked = type->list[i];
        asked->callers = keep_recent(demand, asked->callers, last);
        if (asked->callers != NULL) {
            type->list[kept++] = asked;
        } else {
            if (asked->ticket.place == ROOM_OF_TYPE) {
                type->in_own_room--;
            }
            demand->generation++;
            room_release_question(&demand->room, &asked->ticket);
            free(asked);
        }
    }

    type->count = kept;
}

void demand_forget_until(struct demand *demand, int64_t last)
{
    struct demand_type *type = NULL;
    size_t cursor = 0;
    while ((type = table_next(&demand->types, &cursor)) != NULL) {
        keep_recent_questions(demand, type, last);
        if (type->count == 0) {
            table_remove_at(&demand->types, &cursor);
            free(type->list);
            free(type);
        }
    }
}

void demand_begin_window(struct demand *demand, int64_t window)
{
    if (demand->swept_window != window) {
        demand->swept_window = window;
        demand_forget_until(demand, window - DEMAND_WINDOWS);
    }
}

#include "server/control/rollouts/missing_versions.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/utf8.h"

#define SEARCH_EVERY_US INT64_C(1000000)

/* A search keeps at most so many pairs of a build and a type. */
enum { UNSERVED_MAX = 1024 };

struct unserved_build {
    uint64_t key;
    uint8_t *actor_type; /* a copy, because the demand may forget the type before the next search */
    size_t len;
};

static void forget_search(struct missing_versions *missing)
{
    for (size_t i = 0; i < missing->count; i++) {
        free(missing->list[i].actor_type);
    }
    free(missing->list);
    missing->list = NULL;
    missing->count = 0;
}

void missing_versions_deinit(struct missing_versions *missing)
{
    forget_search(missing);
    type_offers_deinit(&missing->offers);
}

/* Only those who may register a silo speak for it. Otherwise any reader could stop a release, or hide this finding. */
static bool speaks_for_silo(const struct demand_caller *caller, int64_t wall_us)
{
    return caller->who.is_verified && demand_is_active(caller, wall_us);
}

/* ---- the search for all rollouts ---- */

/* The builds of this type begin at the index `first`. */
static qvt_status add_build(struct missing_versions *missing, size_t first, uint64_t key, qvt_slice actor_type)
{
    for (size_t i = missing->count; i-- > first;) {
        if (missing->list[i].key == key) {
            return QVT_OK;
        }
    }

    struct unserved_build *list = array_grow(missing->list, missing->count, sizeof *list);
    if (list == NULL) {
        return QVT_NO_MEMORY;
    }
    missing->list = list;

    uint8_t *copy = malloc(actor_type.len);
    if (copy == NULL) {
        return QVT_NO_MEMORY;
    }
    list[missing->count++] =
        (struct unserved_build){key, memcpy(copy, actor_type.data, actor_type.len), actor_type.len};
    return QVT_OK;
}

/* A type without silos serves the current build no better than the target. */
static qvt_status search_type(struct missing_versions *missing, const struct mirror *mirror,
                              const struct demand_type *type)
{
    const size_t first = missing->count;
    QVT_TRY(type_offers_read_serving(&missing->offers, mirror, type->name));

    for (size_t i = 0; missing->offers.count > 0 && i < type->count; i++) {
        if (question_is_served(&type->list[i]->question, &missing->offers)) {
            continue;
        }

        const struct demand_caller *caller = type->list[i]->callers;
        for (; caller != NULL && missing->count < UNSERVED_MAX; caller = caller->next) {
            if (caller->who.build != 0 && speaks_for_silo(caller, missing->searched_us)) {
                QVT_TRY(add_build(missing, first, caller->who.build, type->name));
            }
        }
    }
    return QVT_OK;
}

static void search_if_due(struct missing_versions *missing, const struct mirror *mirror, struct demand *demand)
{
    const int64_t now_us = demand_now_us(demand);
    if (now_us >= missing->searched_us && now_us - missing->searched_us < SEARCH_EVERY_US) {
        return;
    }

    forget_search(missing);
    missing->searched_us = now_us;

    const struct demand_type *type;
    qvt_status status = QVT_OK;
    for (size_t cursor = 0; status == QVT_OK && (type = demand_next(demand, &cursor)) != NULL;) {
        status = search_type(missing, mirror, type);
    }
}

/* ---- one rollout ---- */

/* What the two builds of a rollout get of one type. */
struct served_sides {
    const struct demand_question *missed; /* a question of the target that nobody serves */
    bool is_target_served;
    bool is_current_served;
};

/* The target's questions from before the rollout belong to an earlier try. */
static void add_question(struct served_sides *sides, const struct missing_versions *missing,
                         const struct mirror *mirror, const rollout_message *rollout,
                         const struct asked_question *asked)
{
    const bool is_served = question_is_served(&asked->question, &missing->offers);
    for (const struct demand_caller *caller = asked->callers; caller != NULL; caller = caller->next) {
        if (!speaks_for_silo(caller, missing->searched_us)) {
            continue;
        }

        const uint64_t key = question_caller_build(mirror, caller);
        sides->is_current_served |= is_served && key == rollout->from_build->key;
        if (key != rollout->target_build->key || caller->last_us < timestamp_us(rollout->started_at)) {
            continue;
        }

        if (is_served) {
            sides->is_target_served = true;
        } else {
            sides->missed = &asked->question;
        }
    }
}

/* NULL: the target misses nothing of the type, or some of its questions may be in the rest. */
static const struct demand_question *find_missed_question(struct missing_versions *missing, const struct mirror *mirror,
                                                          const rollout_message *rollout,
                                                          const struct demand_type *type)
{
    struct served_sides sides = {.missed = NULL};
    if (demand_may_have_rest(type, missing->searched_us) ||
        type_offers_read_serving(&missing->offers, mirror, type->name) != QVT_OK) {
        return NULL;
    }

    for (size_t i = 0; i < type->count; i++) {
        add_question(&sides, missing, mirror, rollout, type->list[i]);
    }
    return sides.is_current_served && !sides.is_target_served ? sides.missed : NULL;
}

void missing_versions_find(char out[ROLLOUT_MISSING_MAX], struct missing_versions *missing, const struct mirror *mirror,
                           struct demand *demand, const rollout_message *rollout)
{
    out[0] = '\0';
    search_if_due(missing, mirror, demand);

    for (const struct unserved_build *build = missing->list; build != NULL && build < missing->list + missing->count;
         build++) {
        if (build->key != rollout->target_build->key) {
            continue;
        }

        const struct demand_type *type = demand_about(demand, qvt_slice_make(build->actor_type, build->len));
        const struct demand_question *missed = find_missed_question(missing, mirror, rollout, type);
        if (missed != NULL) {
            (void)utf8_format(out, ROLLOUT_MISSING_MAX, "\"%s\" %s", UTF8_SHORT(missed->actor_type),
                              UTF8_SHORT(question_version(missed)));
            return;
        }
    }
}

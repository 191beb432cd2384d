#include "server/replica/move_times.h"

#include <stdlib.h>

/* The rest doubles with each move in a row that the holder gives up. After an operator's cancel it is the longest. */
#define REST_FIRST_US INT64_C(1000000)
#define REST_LONGEST_US INT64_C(32000000)

struct move_time {
    struct home_slot seen;
    int64_t since_us; /* when the move or the rest began */
    int64_t rest_us;  /* the length of the last rest; 0: none */
};

void move_times_deinit(struct move_times *times)
{
    free(times->slots);
    times->slots = NULL;
}

static int64_t next_rest_us(const struct move_time *timed, const struct home_scene *scene)
{
    const struct home_silo *target = home_scene_find(scene, timed->seen.target);
    if (target == NULL || target->role >= HOME_ENDED) {
        return 0;
    }
    if (timed->seen.is_cancelled || timed->rest_us == REST_LONGEST_US) {
        return REST_LONGEST_US;
    }
    return timed->rest_us == 0 ? REST_FIRST_US : 2 * timed->rest_us;
}

static void note_slot(struct move_time *timed, const struct home_slot *slot, const struct home_scene *scene,
                      int64_t now_us)
{
    if (slot->holder != timed->seen.holder) {
        timed->rest_us = 0;
    } else if (slot->term != timed->seen.term) {
        timed->rest_us = next_rest_us(timed, scene);
    }
    if (slot->term != timed->seen.term || slot->target_term != timed->seen.target_term) {
        timed->since_us = now_us;
    }
    timed->seen = *slot;
}

static bool has_moves(const struct registry_homes *homes)
{
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (homes->slots[i].target != 0) {
            return true;
        }
    }
    return false;
}

qvt_status move_times_follow(struct move_times *times, struct registry_homes *homes, int64_t overdue_us, int64_t now_us,
                             int64_t *due_us)
{
    bool is_needed = has_moves(homes);
    if (times->slots == NULL && is_needed) {
        times->slots = calloc(HOME_SLOTS, sizeof *times->slots);
    }
    if (times->slots == NULL) {
        return is_needed ? QVT_NO_MEMORY : QVT_OK;
    }
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        struct move_time *timed = &times->slots[i];
        struct home_slot *slot = &homes->slots[i];
        note_slot(timed, slot, &homes->scene, now_us);
        int64_t end_us = timed->since_us + (slot->target != 0 ? overdue_us : timed->rest_us);
        slot->is_overdue |= slot->target != 0 && end_us <= now_us;
        homes->scene.rests[i] = slot->target == 0 && end_us > now_us;
        *due_us = end_us > now_us && end_us < *due_us ? end_us : *due_us;
        is_needed |= timed->rest_us > 0 && end_us + REST_LONGEST_US > now_us;
    }
    if (!is_needed) {
        move_times_deinit(times);
    }
    return QVT_OK;
}

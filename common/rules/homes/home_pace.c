/* A silo gets HOME_PACE_LEAST moves, and one more for each move that it has finished in the last period. So callers
 * wait for about that period and the saves of HOME_PACE_LEAST slots. If moves are quick, their number soon reaches
 * HOME_PACE_MOST.
 *
 * A move can also be slow although the holder has idle threads, as with a slow store or a slow save. More moves at a
 * time would then cost nothing. So the period is longer than the silo's first moves took, which had no queue in front
 * of them. In that case, a scale-out takes about the time of six moves longer than with a fixed HOME_PACE_MOST. */
#include "rules/homes/home_pace.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/minmax.h"

#define PERIOD_LEAST_US INT64_C(100000)

struct home_timed_move {
    uint64_t giver; /* an incarnation; 0: the slot has not moved, or its move was given up */
    uint64_t term;  /* under which the giver held the slot */
    int64_t began_us;
    int64_t finished_us;
    bool is_finished;
};

/* A summary of the moves of one silo. */
struct source_silo {
    bool has_moves;
    int64_t first_began_us;
    uint32_t first_count;      /* how many of the moves that began then are finished */
    int64_t first_took_us;     /* their times, added up */
    int64_t finished_began_us; /* when the youngest of all finished moves began */
};

void home_pace_deinit(struct home_pace *pace)
{
    free(pace->moves);
    pace->moves = NULL;
}

static void record_move(struct home_timed_move *move, const struct home_slot *slot, int64_t now_us)
{
    const bool was_moving = move->giver != 0 && !move->is_finished;
    if (was_moving && slot->target != 0 && slot->term == move->term) {
        return;
    }

    if (slot->target != 0) {
        *move = (struct home_timed_move){.giver = slot->holder, .term = slot->term, .began_us = now_us};
    } else if (was_moving && slot->holder == move->giver) {
        *move = (struct home_timed_move){.giver = 0};
    } else if (was_moving) {
        move->is_finished = true;
        move->finished_us = now_us;
    }
}

/* Records which moves have begun or ended. Returns whether any slot moves. */
static bool record_moves(struct home_pace *pace, const struct home_slot slots[HOME_SLOTS], int64_t now_us)
{
    bool has_moves = false;
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        record_move(&pace->moves[i], &slots[i], now_us);
        has_moves |= slots[i].target != 0;
    }
    return has_moves;
}

static void add_to_giver(struct source_silo *giver, const struct home_timed_move *move)
{
    if (!giver->has_moves || move->began_us < giver->first_began_us) {
        giver->has_moves = true;
        giver->first_began_us = move->began_us;
        giver->first_count = 0;
        giver->first_took_us = 0;
    }

    if (move->is_finished && move->began_us == giver->first_began_us) {
        giver->first_count++;
        giver->first_took_us += move->finished_us - move->began_us;
    }
    if (move->is_finished && move->began_us > giver->finished_began_us) {
        giver->finished_began_us = move->began_us;
    }
}

static int64_t period_us(const struct source_silo *giver)
{
    const int64_t mean_us = giver->first_count == 0 ? 0 : giver->first_took_us / giver->first_count;
    return longer_of(mean_us * 3 / 2, PERIOD_LEAST_US);
}

/* Whether the giver may have one more move because of this one. A move that a younger one has overtaken probably waits
 * for a long call. One that has failed before may well fail again. Neither must hold up the other slots. */
static bool makes_room(const struct home_timed_move *move, const struct home_slot *slot,
                       const struct source_silo *giver, int64_t now_us)
{
    if (move->is_finished) {
        return now_us - move->finished_us <= period_us(giver);
    }
    return move->began_us < giver->finished_began_us || slot->failure != MOVE_FAILURE_UNSPECIFIED;
}

static qvt_status set_paces(const struct home_pace *pace, struct home_plan_input *scene,
                            const struct home_slot slots[HOME_SLOTS], int64_t now_us)
{
    /* The extra giver stands for all silos that the scene does not have. */
    struct source_silo *givers = calloc(scene->silo_count + 1, sizeof *givers);
    uint32_t indexes[HOME_SLOTS];
    if (givers == NULL) {
        return QVT_NO_MEMORY;
    }

    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        const struct home_silo *silo = home_scene_find(scene, pace->moves[i].giver);
        indexes[i] = silo == NULL ? scene->silo_count : (uint32_t)(silo - scene->silos);
        add_to_giver(&givers[indexes[i]], &pace->moves[i]);
    }

    for (uint32_t i = 0; i < scene->silo_count; i++) {
        scene->silos[i].pace = scene->silos[i].awaits_proxies ? HOME_PACE_BEHIND_PROXIES : HOME_PACE_LEAST;
    }
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (indexes[i] < scene->silo_count && makes_room(&pace->moves[i], &slots[i], &givers[indexes[i]], now_us)) {
            scene->silos[indexes[i]].pace++;
        }
    }

    free(givers);
    return QVT_OK;
}

qvt_status home_pace_plan(struct home_pace *pace, struct home_plan_input *scene, struct home_slot slots[HOME_SLOTS],
                          int64_t now_us)
{
    if (!scene->is_paced) {
        return home_plan(scene, slots);
    }

    if (pace->moves == NULL) {
        pace->moves = calloc(HOME_SLOTS, sizeof *pace->moves);
    }
    if (pace->moves == NULL) {
        return QVT_NO_MEMORY;
    }

    (void)record_moves(pace, slots, now_us);
    QVT_TRY(set_paces(pace, scene, slots, now_us));
    QVT_TRY(home_plan(scene, slots));

    /* The new moves are recorded at once, so that their times include the write to the store. */
    if (!record_moves(pace, slots, now_us)) {
        home_pace_deinit(pace);
    }
    return QVT_OK;
}

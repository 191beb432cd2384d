/* The verdict on the calls of one actor type in one step of a rollout. Pure.
 *
 * Calls that speak against the target first raise a suspicion, which holds the step. Only fresh calls confirm it,
 * because a short trouble ends by itself. A confirmed suspicion is a finding, which stops the rollout. Times count only
 * while the tracker counts calls. */
#ifndef QVT_RULES_GUARD_VERDICT_H
#define QVT_RULES_GUARD_VERDICT_H

#include "rules/guard/verdict_counts.h"

/* Samples are 5 s apart, so these span the last 30 s. That window finds a late fault, which the good calls of a long
 * step would hide. See "all bad after 50 good minutes" in verdict_worlds_test.c. */
enum { VERDICT_SAMPLES = 7 };

/* What the guard remembers of one type from one verdict to the next. The members are private. Start from all zero, and
 * call verdict_begin_step. */
struct verdict_memory {
    /* The windows of calls that are judged. */
    struct comparison_sides carried;                  /* the calls of earlier steps that had few calls */
    struct comparison_sides cleared;                  /* the step's calls that a cleared suspicion was about */
    struct comparison_sides samples[VERDICT_SAMPLES]; /* the step's calls every 5 s, the oldest first */
    int64_t sampled_us;

    /* The current build. */
    struct comparison_calls current;        /* the current build's calls at the last verdict */
    struct comparison_calls current_newest; /* the calls that the current build has reported last */
    int64_t current_failed_us;              /* when the current build last reported a failed call */

    /* The suspicion. */
    int64_t suspected_us;
    int64_t target_called_us; /* when the target last had a call under suspicion */
    uint64_t target_calls;    /* how many calls under suspicion the target had at target_called_us */
    int64_t withheld_us;      /* when a freeze last withheld the target's share */
    unsigned clearings;       /* how many suspicions were cleared in the rollout */
    bool is_trouble_shared;   /* the current build has had the suspected trouble too */
    bool has_failed_alike;    /* the current build has failed too, but in too few calls to prove a trouble */
    int64_t excused_us;       /* when the failures of has_failed_alike last excused the target */

    /* Harm to both builds. */
    struct comparison_sides harmed; /* the step's calls when both builds were last seen harmed */
    int64_t harmed_us;              /* when both builds were last seen harmed */
    double harm_share;              /* the share of the calls that failed at harmed_us; 0: the harm is over */

    /* Silence. */
    uint64_t placed;               /* the current build's calls without a pin, at the last verdict */
    uint64_t placed_beside_target; /* how many of the `placed` calls came while the target had silos */
};

/* Forgets the last step. `carried` comes from verdict_add_step. */
void verdict_begin_step(struct verdict_memory *memory, const struct comparison_sides *carried, int64_t now_us);

/* A tracker calls this when it joins a step whose counts may be lost. `recorded` has the step's calls from the
 * rollout's record. A target that was silent in them stays silent until it answers. */
void verdict_recall_silence(struct verdict_memory *memory, const struct comparison_sides *recorded);

/* A tracker calls this if it has missed a part of the step. The target had silos in that part, so all calls that the
 * current build has had so far count towards the target's silence. */
void verdict_assume_target_had_silos(struct verdict_memory *memory);

/* Call these when the rollout's record has gained or lost the suspicion. */
void verdict_begin_suspicion(struct verdict_memory *memory, int64_t now_us);
void verdict_clear_suspicion(struct verdict_memory *memory, const struct verdict_counts *counts);

struct verdict_input {
    const struct verdict_counts *counts; /* the sums of all trackers */
    const struct comparison_past *past;  /* without `earlier_in_step` */
    struct comparison suspicion;         /* suspicion.verdict is NO_FINDING if there is no suspicion */
    unsigned accepted;                   /* 1 << verdict for each finding that an operator has accepted */
    size_t types;                        /* how many actor types the rollout has */
    int64_t now_us;
    struct comparison_tolerance tolerance;
    bool asks_control; /* the step has 100 %, and the current build has got some actors back */
    int64_t cold_us;   /* as verdict_cold.time_us */
    bool is_withheld;  /* a freeze has taken the target's share away, so a lack of calls says nothing against it */

    /* Only the rule for silence reads the following members. */
    bool has_silos;        /* the target has silos */
    bool is_alone;         /* the current build has no silos, so the target gets all calls, whatever its share */
    uint32_t basis_points; /* the target's share, with that of a control */
    uint32_t actors;       /* how many actors of the type are called; 0: not known */
    int64_t baseline_us;   /* in how much time the baseline was counted */
    int64_t step_us;       /* how much of the step's time has run */
};

/* What happens to the suspicion: nothing, it begins, it is cleared, or it becomes a finding. */
enum suspicion_move { SUSPICION_UNCHANGED, SUSPICION_RAISED, SUSPICION_CLEARED, SUSPICION_CONFIRMED };

struct verdict {
    enum suspicion_move move;
    struct comparison reason; /* for RAISED and CONFIRMED */
    struct comparison step;   /* compares all calls of the step; step.verdict is never against the target */
    bool is_silent;           /* the target has answered no call, although many were to be expected */
    bool is_harmed;           /* both builds fail far more than the baseline */
    bool has_pins;            /* a proxy pins the users of the type */
};

/* Judges the step so far, and updates the memory. The caller carries out the move. */
struct verdict verdict_make(struct verdict_memory *memory, const struct verdict_input *input);

/* Changes the verdict for a rollout whose fallback fails clearly more (rules/guard/fallback.h). No suspicion begins,
 * and none is confirmed. has_lasted: the fallback has failed more for some reports. Then suspicion and harm no longer
 * hold the step. */
void verdict_spare_target(struct verdict *verdict, bool is_suspected, bool has_lasted);

#endif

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

/* What a judge remembers from one verdict to the next. Private; start from all zero, and call verdict_begin_step. */
struct verdict_memory {
    struct comparison_sides carried;                  /* the calls of earlier steps that had few calls */
    struct comparison_sides cleared;                  /* the step's calls that a cleared suspicion was about */
    struct comparison_sides samples[VERDICT_SAMPLES]; /* the step's calls every 5 s, the oldest first */
    int64_t sampled_us;
    int64_t suspected_us;
    int64_t called_us; /* when the target last had a call under suspicion */
    uint64_t called;   /* how many calls the target had then */
    uint64_t seen;     /* the current version's calls without a pin at the last verdict */
    uint64_t served;   /* those of them that came while the target had silos */
    unsigned clearings;
    bool is_trouble_shared;          /* the current version has had the suspected trouble too */
    bool has_failed_alike;           /* the current version has failed too, but in too few calls to prove a trouble */
    int64_t excused_us;              /* when such failures last excused the target */
    struct comparison_calls current; /* the current version's calls at the last verdict */
    struct comparison_calls newest;  /* those of them that were reported last */
    int64_t failed_us;               /* when the current version last reported a failed call */
    struct comparison_sides harmed;  /* the step's calls when both versions were last seen harmed */
    int64_t harmed_us;               /* when that was */
    double harm;                     /* the share of the calls that failed then; 0: the harm is over */
};

void verdict_begin_step(struct verdict_memory *memory, const struct comparison_sides *carried, int64_t now_us);

/* A judge calls this when it joins a step whose counts may be lost. `recorded` has the step's calls from the rollout's
 * record. A target that was silent in them stays silent until it answers. */
void verdict_recall_silence(struct verdict_memory *memory, const struct comparison_sides *recorded);

void verdict_begin_suspicion(struct verdict_memory *memory, int64_t now_us);
void verdict_clear_suspicion(struct verdict_memory *memory, const struct verdict_counts *counts);

struct verdict_question {
    const struct verdict_counts *counts; /* the sums of all trackers */
    const struct comparison_past *past;  /* without `lately` */
    struct comparison suspicion;         /* the verdict TOO_FEW: there is none */
    unsigned accepted;                   /* 1 << verdict for each finding that an operator has accepted */
    size_t types;                        /* how many the rollout has */
    int64_t now_us;
    struct comparison_tolerance tolerance;
    bool asks_control; /* the step has 100 %, and the current version has got some actors back */
    int64_t cold_us;   /* as verdict_cold.time_us */

    /* These are only for silence. */
    bool has_silos;        /* the target has silos */
    bool is_alone;         /* the current version has no silos, so the target gets all calls, whatever its share */
    uint32_t basis_points; /* the target's share, with that of a control */
    uint32_t actors;       /* how many actors of the type are called; 0: not known */
    int64_t baseline_us;   /* in how much time the baseline was counted */
    int64_t step_us;       /* how much of the step's time has run */
};

enum verdict_move { VERDICT_STAYS, VERDICT_SUSPECTS, VERDICT_CLEARS, VERDICT_FINDS };

struct verdict {
    enum verdict_move move;
    struct comparison reason; /* for SUSPECTS and FINDS */
    struct comparison step;   /* compares all calls of the step; its verdict is never against the target */
    bool is_silent;           /* the target has answered no call, although many were to be expected */
    bool is_harmed;           /* both versions fail far more than the baseline */
    bool has_pins;            /* a proxy pins the users of the type */
};

struct verdict verdict_make(struct verdict_memory *memory, const struct verdict_question *question);

/* Changes the verdict for a rollout whose fallback fails clearly more (rules/guard/fallback.h). No suspicion begins,
 * and none is confirmed. If that `has_lasted` for some reports, suspicion and harm no longer hold the step. */
void verdict_spare_target(struct verdict *verdict, bool is_suspected, bool has_lasted);

#endif

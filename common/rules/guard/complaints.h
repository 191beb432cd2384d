/* Judges complaints. A complaint is a caller's report that a silo of a rollout's target has not answered.
 *
 * The fault may lie with the caller or the network. So a complaint only holds the step, until the target has counted
 * some good calls. It stops the rollout if a trusted caller repeats it while only the current build answers. A caller
 * is trusted if its credential could also report failed calls of that silo. Pure. */
#ifndef QVT_RULES_GUARD_COMPLAINTS_H
#define QVT_RULES_GUARD_COMPLAINTS_H

#include <stdbool.h>
#include <stdint.h>

/* ---- counting ---- */

/* Limits how often the complaints of one caller count. Start from all zero. */
struct complaint_limit {
    int64_t until_us; /* `silos` is cleared then; 0: the caller has never complained */
    uint64_t silos;   /* a bit for each silo that the caller has named; silos may share a bit */
};

/* Whether the caller's complaint about this incarnation counts. */
bool complaints_admit(struct complaint_limit *limit, uint64_t incarnation, int64_t now_us);

/* The complaints since the rollout began. */
struct complaint_counts {
    uint64_t trusted, untrusted;
    uint64_t silo; /* the incarnation that one of them names; 0: none */
};

void complaints_join(struct complaint_counts *sum, const struct complaint_counts *more);

/* ---- judging ---- */

/* What all trackers have counted, for all types of the rollout. */
struct complaint_sums {
    struct complaint_counts complaints;
    uint64_t target_ok, current_ok; /* the good calls of this step */
};

struct complaint_input {
    struct complaint_sums sums;
    int64_t now_us;
    int64_t settle_us;  /* how long a call may take to get into the sums */
    bool reports_calls; /* one of the two builds has reported a call, in this step or before */
    bool lacks_reports; /* the sums may lack calls that are older than settle_us */
    bool is_excused;    /* no complaint counts that was made until now */
};

/* How far the complaints of trusted callers have got since the target last answered. */
enum complaint_stage { COMPLAINT_NOT_MADE, COMPLAINT_MADE, COMPLAINT_REPEATED };

/* What a tracker remembers for one rollout. Start from all zero. */
struct complaint_memory {
    struct complaint_sums seen; /* at the last look */
    uint64_t owed_calls;        /* so many good calls of the target end the wait; 0: no complaint is open */
    int64_t opened_us;          /* when that wait began */
    enum complaint_stage stage;
    int64_t made_us, repeated_us; /* when these stages began */
    bool has_current_answered;    /* the current build has answered a call after made_us */
};

enum complaint_verdict { COMPLAINTS_NONE, COMPLAINTS_HOLD, COMPLAINTS_STOP };

/* Call it when the counts of calls begin again. Open complaints stay open. */
void complaints_begin_step(struct complaint_memory *memory);

/* Call it whenever the sums change, and at least once a second. */
enum complaint_verdict complaints_judge(struct complaint_memory *memory, const struct complaint_input *input);

#endif

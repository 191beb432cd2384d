/* Counts the votes of a rollout, and says what they show. Pure. */
#ifndef QVT_RULES_GUARD_TALLY_H
#define QVT_RULES_GUARD_TALLY_H

#include "quark/version/v1/upgrade.aliases.h"
#include "rules/guard/votes.h"

/* At 100 %, a build needs this many fresh votes to prove anything. So one user neither blames nor excuses the target. */
enum { TALLY_FRESH_MIN = 3 };

struct tally_input {
    uint8_t step;
    const struct vote_suspicion *suspicion; /* NULL below 100 %; otherwise the finding only raises a suspicion */
    struct comparison_tolerance tolerance;
    struct endpoint_list tolerated;
    endpoint_finding_message *const *accepted; /* the findings that an operator has accepted */
    size_t accepted_count;

    /* For each index of an endpoint, the votes of both sides that count instead of its own. NULL: its own count. */
    const struct votes_side *replacements[ENDPOINT_COUNT];
};

/* The contract's VoteCounts. */
struct tally_side {
    uint32_t votes;
    uint32_t timed;
    uint32_t of_kind[VOTE_KIND_ARRAY_SIZE];
    uint32_t median_ms;
};

/* The contract's ComparedEndpoint. */
struct tally_row {
    struct endpoint_name endpoint;
    struct tally_side sides[SIDE_COUNT];
    uint32_t slow_above_ms;
    bool is_unseen;
    bool is_unseen_for_earlier_users;
    bool is_tolerated;
    bool shows_first_answers;
    double evidence; /* against the target */
};

struct tally_share {
    uint32_t bad;
    uint32_t all;
};

/* The contract's EndpointFinding. */
struct tally_finding {
    enum comparison_verdict verdict; /* may be NO_FINDING */
    enum proto_vote_kind kind;
    struct endpoint_name endpoint;
    struct endpoint_name hung_endpoint;
    uint32_t type;  /* as in votes_endpoint; for all endpoints together, that of the worst endpoint */
    bool is_method; /* comes from the same endpoint as `type` */
    bool is_very_slow;
    bool is_question;
    bool is_unconfirmed; /* the question rests on one user, or no control has confirmed it at 100 % */
    bool is_early;       /* more votes may turn the question into a finding about all endpoints */
    struct tally_share sides[SIDE_COUNT];
    uint32_t slow_above_ms;
    char text[ENDPOINT_NAME_MAX + 200];
};

static inline bool tally_has_found(const struct tally_finding *finding)
{
    return finding->verdict != COMPARISON_NO_FINDING;
}

/* An early question waits, but no step ends without it. */
static inline bool tally_stops(const struct tally_finding *finding, bool is_time_over)
{
    return tally_has_found(finding) && (is_time_over || !finding->is_early);
}

/* The state of vote_suspicion.h, as in the contract's StepState. */
struct vote_suspicion {
    struct tally_finding finding; /* without a finding, the target is not suspected */
    uint8_t round;                /* at first, the index of the step */
    uint8_t control_round;        /* the round of the control's first vote; 0: no finished round had one */
};

/* The votes for the endpoint of a suspicion since it began. */
struct tally_fresh {
    struct tally_share in_round[SIDE_COUNT];
    struct tally_share with_control[SIDE_COUNT]; /* all of the control, and the target's after control_round */
    bool is_accepted;                            /* an operator has accepted the finding, or tolerates the endpoint */
};

struct vote_tally {
    struct tally_finding finding;
    struct tally_finding regression; /* a question about one user; below 100 %, used if there is no finding */
    struct tally_finding broken;     /* a question about an endpoint that has failed all its users; only at 100 % */
    struct tally_fresh fresh;
    /* If the sums of calls show failures or slowness, these name the endpoint that explains them best. */
    struct tally_finding most_failed;
    struct tally_finding most_slowed;
    struct tally_row rows[ENDPOINT_COUNT]; /* the worst first */
    size_t count;
    size_t unseen; /* how many rows have is_unseen */
};

/* This reads all votes several times, which may take a millisecond. */
void tally_make(struct vote_tally *out, const struct votes *votes, const struct tally_input *input);

/* What the proxies report of the target's requests that hung until their callers gave up. */
struct tally_hangs {
    uint64_t calls;
    struct endpoint_name endpoint;
};

/* Explains the failed calls in the sums without votes. False: hangs are not most of these calls, and *out is unchanged. */
bool tally_explain_by_hangs(struct tally_finding *out, const struct tally_hangs *hangs, uint64_t failed_calls);

#endif

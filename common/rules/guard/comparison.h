/* Whether a new build serves its calls worse than the current one. Pure.
 *
 * In the guard, "build" also stands for a version of an actor type, if the rollout has no service. */
#ifndef QVT_RULES_GUARD_COMPARISON_H
#define QVT_RULES_GUARD_COMPARISON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quark/version/v1/upgrade.fields.h"
#include "rules/guard/comparison_calls.h"

/* With this many calls of each build, the builds count as compared. So a handful of good calls does not pass for a
 * comparison. A finding may need fewer. Test: a_finding_needs_five_bad_calls_and_a_comparison_200_calls. */
#define COMPARISON_CALLS_MIN 200u

/* One set of calls or votes is worse than another only if it has this many bad ones. So a few stray failures stop no
 * rollout.
 * Test: a_finding_needs_five_bad_calls_and_a_comparison_200_calls. */
#define COMPARISON_BAD_MIN 5u

/* The log-likelihood ratio from which chance hardly explains a difference. It keeps 15 against 10 failures in 1,000
 * calls from stopping a rollout.
 * Test: target_fails_more_at_1_5_times_the_odds_with_enough_evidence. */
#define COMPARISON_EVIDENCE 9

/* Behind a proxy, a call that is faster than this is never slow. A JVM that has warmed up still pauses for some
 * milliseconds to compile, which no visitor feels. */
enum { COMPARISON_PROXIED_SLOW_MIN_MS = 16 };

/* The calls before those that are compared. */
struct comparison_past {
    struct comparison_calls baseline;        /* the current build's calls before the rollout */
    struct comparison_sides steps;           /* the calls in the earlier steps */
    struct comparison_calls earlier_in_step; /* the current build's calls earlier in this step */
};

/* The contract's Verdict. Its UNSPECIFIED has two meanings here, and a name for each. */
enum comparison_verdict {
    COMPARISON_NO_FINDING = VERDICT_UNSPECIFIED, /* there is no finding, or no suspicion */
    COMPARISON_TOO_FEW = VERDICT_UNSPECIFIED,    /* one of the builds has too few calls */
    COMPARISON_NOT_WORSE = VERDICT_NOT_WORSE,
    COMPARISON_FAILS_MORE = VERDICT_FAILS_MORE,
    COMPARISON_SLOWER = VERDICT_SLOWER,
    COMPARISON_ANSWERS_DIFFER = VERDICT_ANSWERS_DIFFER,     /* rules/guard/votes.h */
    COMPARISON_CRASHES = VERDICT_CRASHES,                   /* rules/guard/crashes.h */
    COMPARISON_FINDS_NO_VERSION = VERDICT_FINDS_NO_VERSION, /* server/control/callers/missing_versions.h */
    COMPARISON_UNREACHABLE = VERDICT_UNREACHABLE,           /* rules/guard/complaints.h */
    COMPARISON_STOPPED = VERDICT_STOPPED                    /* somebody froze the rollout */
};

/* A verdict, and the numbers that people are shown for it. */
struct comparison {
    enum comparison_verdict verdict;
    uint64_t target_calls;
    uint64_t target_failed;
    uint64_t target_slow;
    uint64_t current_calls;
    uint64_t current_failed;
    uint64_t current_slow;
    uint64_t slow_above_ms; /* a call is slow from this latency on; 0: no latency is known */
};

/* The differences that stop no rollout: the contract's Tolerance. All zero: nothing is tolerated. */
struct comparison_tolerance {
    double failures;     /* the target's share of failed calls may be larger by this much */
    uint64_t latency_ms; /* a call that is faster than this is never slow */
};

/* The parameters of one statistical test. */
struct comparison_test {
    enum comparison_verdict kind; /* FAILS_MORE or SLOWER. It says which calls are bad */
    double evidence_min;          /* the log-likelihood ratio that rules out chance */
    struct comparison_tolerance tolerance;
    bool takes_any_control; /* the current build's calls are the control, however few they are */
    bool adds_past;         /* without takes_any_control, the past calls are always added to the control */
    bool is_tail_only;      /* speed is judged only at the 99th percentile */
};

/* Counts the bad calls of both builds, and does not judge them: the verdict is TOO_FEW or NOT_WORSE. */
struct comparison comparison_make(const struct comparison_calls *target, const struct comparison_calls *current);

/* Whether the current build has enough calls beside the target's. If not, the target is compared with the past. */
bool comparison_has_control(const struct comparison_sides *sides);

/* Whether the target has more bad calls than the current build. If so, *out has the verdict and its numbers. */
bool comparison_is_worse(const struct comparison_sides *sides, const struct comparison_past *past,
                         const struct comparison_test *test, struct comparison *out);

/* Whether the current build has far more bad calls than in the past. Something that both builds use is then in
 * trouble. */
bool comparison_is_troubled(const struct comparison_calls *current, const struct comparison_past *past,
                            const struct comparison_test *test);

/* Whether the calls fail so much more often than the usual calls that users feel it. */
bool comparison_is_harmed(const struct comparison_calls *calls, const struct comparison_calls *usual,
                          const struct comparison_test *test);

/* Whether the odds of a failure are clearly larger than in the other calls. evidence_min: as in comparison_test. */
bool comparison_fails_more(const struct comparison_calls *calls, const struct comparison_calls *other,
                           double evidence_min);

/* The share of the calls that failed, from 0 to 1; 0 without calls. */
double comparison_share_failed(const struct comparison_calls *calls);

/* The log-likelihood ratio for the claim that the share bad / all is larger than the share other_bad / other_all. It is
 * 0 if the first share is not larger. */
double comparison_evidence(double bad, double all, double other_bad, double other_all);

/* One term of a log-likelihood ratio: for an event with this observed count and this expected count. */
double comparison_evidence_term(double observed, double expected);

/* Adds up the parts of a baseline, the oldest part first. The parts of an outage that is over are left out. */
struct comparison_calls comparison_sum_baseline(const struct comparison_calls *const *parts, size_t count);

#endif

/* The kinds of findings that stop a rollout, and the words that programs use for them. Pure. */
#ifndef QVT_RULES_GUARD_FINDING_H
#define QVT_RULES_GUARD_FINDING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "quark/version/v1/upgrade.aliases.h"

/* Which numbers show a finding. */
enum finding_basis {
    FINDING_NONE, /* the verdict is no finding of the guard */
    FINDING_BY_FAILED_CALLS,
    FINDING_BY_SLOW_CALLS,
    FINDING_BY_CRASHES,
    FINDING_BY_CALLERS, /* no calls were compared, and the rollout's reason describes the finding */
    FINDING_WITHOUT_NUMBERS
};

/* What programs need to know of one Verdict. */
struct finding_kind {
    const char *name; /* for logs and metrics: the contract's name without VERDICT_ */
    enum finding_basis basis;
    const char *calls_do; /* completes "calls ... than before" */
    const char *why;      /* the audit log's reason for the stop */
};

/* Takes a Verdict of the contract, and never returns NULL. A verdict of a newer tracker gets the kind UNKNOWN. */
const struct finding_kind *finding_kind_of(int verdict);

/* Whether a number of bad calls shows the finding. */
bool finding_counts_calls(const struct finding_kind *kind);

/* Chooses the number of a build's calls that are bad for this kind. 0: the kind counts no calls. */
uint64_t finding_bad_calls(const struct finding_kind *kind, uint64_t failed, uint64_t slow);

/* The votes that say why the rollout is frozen or rolled back. NULL: it is neither, or no votes say why. */
const endpoint_finding_message *finding_of_stop(const rollout_message *rollout);

/* Writes why the rollout is frozen or rolled back, or "" if it is neither. The text is that of finding_of_stop. Without
 * one, it begins with the name of the finding's kind, or with STOPPED if the guard has found nothing. It has no count
 * that grows after the stop, so it can be the label of an alert. */
void finding_describe_stop(char *out, size_t size, const rollout_message *rollout);

/* Whether the finding is about requests that hung until their callers gave up. The finding may be NULL. */
bool finding_shows_hangs(const endpoint_finding_message *finding);

/* The words for the failed calls in the comparison, as in "12 failed". The sums do not count hangs apart. */
const char *finding_failed_words(const comparison_message *comparison);

/* Whether a question has frozen the rollout: a finding about a change that may be meant. */
bool finding_asks_operator(const rollout_message *rollout);

/* Whether that question has also taken the target's share away. */
bool finding_withholds_share(const rollout_message *rollout);

/* Whether the rollout is still frozen at its start, because callers would lose their silos. */
bool rollout_cuts_off_callers(const rollout_message *rollout);

/* Whether the votes are the finding, and do not only explain the sums of calls. Such a comparison repeats its votes as
 * calls, for programs that read only the calls. The comparison may be NULL. */
bool finding_counts_votes(const comparison_message *comparison);

/* The nouns that texts use for the actors and the calls of a rollout. Behind a proxy, they are "user", "users" and
 * "requests". */
struct finding_words {
    const char *actor, *actors, *calls;
};

/* The rollout may be NULL. */
struct finding_words finding_words(const rollout_message *rollout);

#endif

/* Decides which counted votes are a finding. Only the files of the tally use this. Pure.
 * A function that finds nothing leaves *out as it is. */
#ifndef QVT_RULES_GUARD_TALLY_JUDGE_H
#define QVT_RULES_GUARD_TALLY_JUDGE_H

#include "rules/guard/tally_count.h"

/* Tests each bad kind, at each endpoint and at all together, and returns the gravest finding. *out is all zero
 * before. */
void tally_find_gravest(struct tally_finding *out, const struct vote_groups *groups);

/* Returns a question about the first regression that a proxy has reported, and that the rollout does not tolerate. */
void tally_find_regression(struct tally_finding *out, const struct vote_groups *groups);

/* Returns a question about the first endpoint that has answered 5xx to all its users, although it worked before. */
void tally_find_broken_endpoint(struct tally_finding *out, const struct vote_groups *groups);

/* Names the endpoint that best explains why the sums of calls show this kind of trouble: FAILED or SLOW. */
void tally_explain_sums(struct tally_finding *out, const struct vote_groups *groups, enum proto_vote_kind kind);

/* The largest log-likelihood ratio that any bad kind has against the target. */
double tally_strongest_evidence(const struct vote_group *group);

#endif

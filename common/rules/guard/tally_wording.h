/* Puts a finding of votes into numbers and words. Only the files of the tally use this. Pure.
 * Each function overwrites all of *out. The caller then says whether it is a question. */
#ifndef QVT_RULES_GUARD_TALLY_WORDING_H
#define QVT_RULES_GUARD_TALLY_WORDING_H

#include "rules/guard/tally_count.h"

/* "POST /pay answered 500 for 5 of 5 users, against 0 of 60". `worst_endpoint` is the group itself, unless that is all
 * endpoints together. With VIEW_EVER, the text says "for 5 of 5 users at least once". */
void tally_describe_finding(struct tally_finding *out, const struct vote_group *group,
                            const struct vote_group *worst_endpoint, enum tally_view view, unsigned fact);

/* "POST /pay answered 500 again and again for a user whom ...". The group is an endpoint that has a regression. */
void tally_describe_regression(struct tally_finding *out, const struct vote_group *group, enum proto_vote_kind kind);

/* Describes an endpoint that has failed all its users, although it worked before. */
void tally_describe_broken_endpoint(struct tally_finding *out, const struct vote_group *group);

/* "Requests hung until their callers gave up, most often at POST /pay". The finding has no votes. */
void tally_describe_hangs(struct tally_finding *out, const struct endpoint_name *endpoint);

#endif

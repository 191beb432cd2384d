/* Collects who has made a certain find (a question), for the list of versions and for the stop check. */
#ifndef QVT_SERVER_CONTROL_DRAINS_QUESTIONS_H
#define QVT_SERVER_CONTROL_DRAINS_QUESTIONS_H

#include "server/control/drains/demand.h"

/* Somebody who asked in the last 10 minutes, and how often. */
struct question_caller {
    qvt_slice name; /* empty: the caller gave no name */
    uint64_t finds;
    enum proto_empty_reason unserved; /* why these finds would get no silo now; only lists of versions set it */
};

/* Answers show at most so many callers of a version or a question. */
#define QUESTION_CALLERS_SHOWN 100

/* Merges callers that have the same name. If there are thousands, it keeps only those that rank highest. Returns how
 * many are left. */
size_t question_callers_merge(struct question_caller *callers, size_t count);

/* Puts those first who get no silo, and then those who asked most. Cuts the rest, and returns how many are left. */
size_t question_callers_rank(struct question_caller *callers, size_t count);

/* Whether the caller is this silo's process, and has ended with it. A caller that goes on after the silo's death only
 * has the same name. silo may be NULL. */
bool question_caller_has_died(const struct demand_caller *caller, const struct registry_silo *silo);

#endif

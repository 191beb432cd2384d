/* How a release ends. Each step of a release returns an outcome too, and its caller usually returns any outcome but
 * OUTCOME_OK at once.
 *
 * No outcome means "not yet" or "try again". A step that waits has a loop of its own, or is called by one. */
#ifndef QVT_QVTCTL_RELEASE_OUTCOME_H
#define QVT_QVTCTL_RELEASE_OUTCOME_H

#include "qvtctl/cli/command.h"

enum outcome {
    OUTCOME_OK, /* the step has succeeded; after the last phase, the build is current and serves */

    /* The rollout has not made the build current. */
    OUTCOME_FROZEN,      /* a person must decide, because the rollout is frozen or the trial cannot tell */
    OUTCOME_ROLLED_BACK, /* the build was rejected, now or earlier */
    OUTCOME_REPLACED,    /* a later release has replaced this one */
    OUTCOME_TIMED_OUT,   /* the time of --for is over */

    /* The release could not do its work. */
    OUTCOME_BAD_USAGE,   /* a flag, an argument or a setting of the platform is wrong */
    OUTCOME_NOT_FOUND,   /* something that the release names does not exist */
    OUTCOME_UNREACHABLE, /* no tracker has ever answered */
    OUTCOME_FAILED       /* a tool or a drain has failed, the tracker has refused a call, or no silo has come up */
};

/* Returns from the calling function unless the expression is OUTCOME_OK. */
#define OUTCOME_TRY(expression)                                                                                        \
    do {                                                                                                               \
        const enum outcome tried = (expression);                                                                       \
        if (tried != OUTCOME_OK) {                                                                                     \
            return tried;                                                                                              \
        }                                                                                                              \
    } while (0)

enum exit_code outcome_to_exit_code(enum outcome outcome);

/* Functions that other commands share, such as session_open, report their error and return an exit code. This returns
 * the outcome for such an error. */
enum outcome outcome_of_reported_error(enum exit_code code);

#endif

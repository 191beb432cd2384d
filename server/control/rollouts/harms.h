/* Says what harm an operator's change would do. docs/reference/scripts.md has the rules. It changes nothing. */
#ifndef QVT_SERVER_CONTROL_ROLLOUTS_HARMS_H
#define QVT_SERVER_CONTROL_ROLLOUTS_HARMS_H

#include "server/propose/propose.h"
#include "server/control/callers/needs.h"

enum { HARMS_MAX = 20, HARM_TEXT_MAX = 768 };

/* As the contract's Harm. */
struct harm {
    enum proto_harm_kind kind;
    qvt_slice subject; /* borrowed until the mirror or the demand changes */
    char text[HARM_TEXT_MAX];
};

/* The first harms that were found. Start with a count of 0. */
struct harms {
    size_t count;
    struct harm list[HARMS_MAX];
};

/* Adds the harms of the batch's changes. The batch and the needs have the same mirror. NO_MEMORY, DATA_LOSS. */
QVT_MUST_CHECK qvt_status harms_of_changes(struct harms *harms, struct needs *needs, const struct batch *batch);

/* The same for a batch that rolls back, or rejects a build. That may be an emergency, so only a stranded build is a harm. */
void harms_of_rejections(struct harms *harms, const struct needs *needs, const struct batch *batch);

/* Adds the harm of a release of the service with this name. NO_MEMORY. */
QVT_MUST_CHECK qvt_status harms_of_release(struct harms *harms, const struct mirror *mirror, qvt_slice name);

#endif

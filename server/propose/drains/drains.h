/* How drains take part in the writes of the version tracker. */
#ifndef QVT_SERVER_PROPOSE_DRAINS_DRAINS_H
#define QVT_SERVER_PROPOSE_DRAINS_DRAINS_H

#include "server/propose/draft.h"

struct registry_drain;

/* Begins and ends drains if the draft changes which silos are DRAINING or alive. If a drain was put back after a loss
 * of data, it may make a registering silo DRAINING. Deletes the drains of purged silos. */
QVT_MUST_CHECK qvt_status drains_on_commit(struct draft *draft, uint32_t event);

/* Puts the record of the silo's drain. */
QVT_MUST_CHECK qvt_status draft_put_drain(struct draft *draft, const struct registry_drain *drain);

/* Moves the drain into this phase with the draft's change. For ANNOUNCED, that change must make the silo DRAINING. */
void draft_enter_phase(struct draft *draft, struct registry_drain *drain, enum proto_drain_phase phase);

#endif

/* The slots of one actor type while a draft changes them. Private to this folder. */
#ifndef QVT_SERVER_PROPOSE_HOME_EDIT_H
#define QVT_SERVER_PROPOSE_HOME_EDIT_H

#include "server/propose/batch_state.h"
#include "server/mirror/homes.h"

struct home_edit {
    struct draft *draft;
    qvt_slice actor_type;
    struct image *blocks[HOME_BLOCKS]; /* as the batch leaves them; NULL: the type has no homes */
    struct home_slot slots[HOME_SLOTS];
    uint64_t last_term; /* no slot of the type ever had a higher one */
};

/* As registry_homes_are_on_hold, after the changes of the batch. */
bool batch_homes_are_on_hold(const struct batch *batch);

/* The key of a block's record, borrowed until the next call. NO_MEMORY. */
QVT_MUST_CHECK qvt_status batch_home_key(struct batch *batch, qvt_slice actor_type, uint32_t block, qvt_slice *out);

/* Reads the slots; all zero if the type has no homes. The edit is valid until the next one begins. NO_MEMORY, DATA_LOSS. */
QVT_MUST_CHECK qvt_status home_edit_begin(struct home_edit **out, struct draft *draft, qvt_slice actor_type);

/* Replaces HOME_TERM_NEW with the next term, and puts the blocks that have changed or are missing. */
QVT_MUST_CHECK qvt_status home_edit_put(struct home_edit *edit);

/* Deletes the blocks. Call draft_keep_terms before the draft is committed. */
QVT_MUST_CHECK qvt_status home_edit_delete(struct home_edit *edit);

/* If the draft deletes blocks, records their highest term. Later terms are then higher even if the clock is set back. */
QVT_MUST_CHECK qvt_status draft_keep_terms(struct draft *draft);

/* ---- draft_homes.c: what a silo's new versions mean for homes ---- */

/* The draft's first put gives a silo its versions. Refuses them if they break a rule of homes, creates and deletes the records of
 * types, and takes the claims of the registration. before and registration may be NULL. */
QVT_MUST_CHECK qvt_status draft_follow_homes(struct draft *draft, const struct registry_silo *before,
                                             const Quark__Version__V1__RegisterSiloRequest *registration);

/* ---- home_claims.c ---- */

/* Checks the claims of a registration with these versions. *has_news: they know a later state of a slot than the records. */
QVT_MUST_CHECK qvt_status home_claims_check(struct draft *draft, const Quark__Version__V1__RegisterSiloRequest *request,
                                            const struct map *versions, bool *has_news);

/* Takes the later states from the request's claim for the edit's type. Returns whether there were any. */
bool home_claims_merge(struct home_edit *edit, const Quark__Version__V1__RegisterSiloRequest *request);

#endif

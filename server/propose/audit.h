/* The audit log of a cluster: who made which administrative change. An entry is a record, put by the change that it
 * is about. */
#ifndef QVT_SERVER_PROPOSE_AUDIT_H
#define QVT_SERVER_PROPOSE_AUDIT_H

#include "server/propose/draft.h"

/* Puts the entries that draft->audit asks for, after all other records, and deletes some that are too old, too many
 * or too large. draft_commit calls it. event: enum proto_change_event. NO_MEMORY. */
QVT_MUST_CHECK qvt_status audit_put(struct draft *draft, uint32_t event);

/* The author of the entries about what the tracker decides by itself. */
#define AUDIT_TRACKER qvt_slice_text("qvtd")

/* Puts an entry for a record that changes beside the one that the command is about. `who` is the caller if the command
 * leaves no choice, as when a rejection ends the rollout of its build. NO_MEMORY. */
QVT_MUST_CHECK qvt_status audit_put_side_effect(struct draft *draft, uint32_t event, struct image *after, qvt_slice who,
                                                const char *why);

/* The same for a record that the tracker changes by its own decision. */
QVT_MUST_CHECK qvt_status audit_put_by_tracker(struct draft *draft, uint32_t event, struct image *after,
                                               const char *why);

/* Puts an entry that is about no single record. NO_MEMORY. */
QVT_MUST_CHECK qvt_status audit_put_about_store(struct draft *draft, uint32_t event, qvt_slice who, qvt_slice why);

/* Puts an entry for a write that leaves the record as it is. The record need not exist. NO_MEMORY. */
QVT_MUST_CHECK qvt_status audit_put_unchanged(struct draft *draft, uint32_t event, struct change_key name);

/* Puts an entry that the store lost, under the next number. Call it after all other puts. NO_MEMORY. */
QVT_MUST_CHECK qvt_status audit_put_again(struct draft *draft, const struct image *entry);

/* The number of an entry, from its record's key. */
uint64_t audit_number(const struct image *entry);

/* Decides which audit entry a write to a silo or its drain gets. incarnation: as the request names it. is_decision: the
 * write sets the scheduling, drains the silo or ends it.
 *
 * What a silo does for itself gets no entry, because silos could otherwise push operators' entries out of the log. */
enum audit_scope audit_scope_for_silo(const struct draft *draft, const struct write_meta *meta, qvt_slice silo_id,
                                      uint64_t incarnation, bool is_decision);

#endif

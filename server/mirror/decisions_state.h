/* What decisions_compare.c needs of decisions.c. Private to these two. */
#ifndef QVT_SERVER_MIRROR_DECISIONS_STATE_H
#define QVT_SERVER_MIRROR_DECISIONS_STATE_H

#include "server/mirror/decisions.h"

qvt_slice lost_silo_id(const struct lost_silo *lost);

struct lost_silo *decisions_find_silo(const struct decisions *decisions, qvt_slice silo_id);

/* Replaces a record of a lost silo. NULL: the one before stays. */
void lost_silo_hold(struct image **held, struct image *image);

/* Adds the silo, or gives it these newer records. One of the two may be NULL. NULL: out of memory. */
struct lost_silo *decisions_keep_silo(struct decisions *decisions, struct image *silo, struct image *drain);

struct lost_rollout *decisions_find_rollout(const struct decisions *decisions, uint64_t identity);

/* Adds the rollout as the newest one, without states. NULL: out of memory. */
struct lost_rollout *decisions_keep_rollout(struct decisions *decisions, struct image *image);

/* NO_MEMORY. */
QVT_MUST_CHECK qvt_status decisions_keep_entry(struct decisions *decisions, struct image *entry);

/* The mark in the record of a silo. image: NULL is fine. */
enum placement_scheduling decisions_mark_of(struct image *image);

/* The silo has this record in the store. */
void decisions_meet_silo(struct decisions *decisions, struct image *image);

/* Notes an entry of the store's audit log that the tracker did not know when it kept its decisions. */
void decisions_yield(struct decisions *decisions, struct image *image);

#endif

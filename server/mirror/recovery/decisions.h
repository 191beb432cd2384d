/* Decisions that a store has lost and that a tracker still knows: what became of rollouts, the schedulings CORDONED
 * and STAGED, and drains. If the store was emptied, they include policies and settings. decisions_compare finds
 * them, and propose/recovery/put_back.c puts them back.
 *
 * The tracker keeps the records as it last saw them, and the audit entries that the store lacks. The entries say
 * which decision is the later one, so the result is the same whichever tracker comes first. What trackers write by
 * themselves overrules no decision.
 *
 * A resume, an uncordon or a cancel comes back only if the store also lost the decision that it ended. */
#ifndef QVT_SERVER_MIRROR_RECOVERY_DECISIONS_H
#define QVT_SERVER_MIRROR_RECOVERY_DECISIONS_H

#include "server/mirror/mirror.h"
#include "server/record/images.h"

/* What the tracker's audit log says about one rollout, scheduling or drain. */
struct decision_trail {
    int64_t last_us;   /* the time of the last entry; 0: there is none */
    bool lacks_entry;  /* the store lacks one of the entries */
    bool lacks_origin; /* the store had lost the last start, pause, freeze, rollback, cordon, stage or drain */
};

struct lost_rollout {
    struct image *image;
    uint64_t identity;    /* as audit_rollout_identity */
    struct images states; /* the records of the service or the actor types whose last rollout it was */
    /* The records of the owners that reject its target, unless an operator has tried it again since. */
    struct images rejections;
    struct decision_trail trail;
    bool is_followed; /* the store has a later rollout for its service or one of its types */
    bool keeps_floor; /* an operator has set a state floor since then */
};

struct lost_silo {
    struct image *silo;  /* NULL: only its drain is known */
    struct image *drain; /* NULL: none */
    struct decision_trail scheduling_trail;
    struct decision_trail drain_trail;
    bool has_scheduling; /* what operators set is to be put back from `silo` */
    bool has_drain;      /* the drain is to be put back from `drain` */
    bool has_ready;      /* the silo has registered again, and was ready before */
};

/* Start from {0}. It holds a reference to each image. */
struct decisions {
    struct images records; /* policies, settings, and the states of services and actor types that have no rollout */
    struct lost_rollout *rollouts; /* oldest first */
    size_t rollout_count;
    struct table silos;     /* struct lost_silo by silo id */
    struct image **entries; /* entries of the audit log, oldest first */
    size_t entry_count;
    struct images awaited; /* the silos that were ready, until they register again */
};

void decisions_deinit(struct decisions *decisions);

/* Whether there is something to put back now. */
bool decisions_are_waiting(const struct decisions *decisions);

/* Call it after the decisions were put back. Keeps only those that wait for a registration. */
void decisions_keep_awaited(struct decisions *decisions);

/* Whether the record means something in a store without silos. A pause of expiry and a drain that holds do not. */
bool record_outlasts_silos(const struct mirror *mirror, const struct image *image);

/* What happened to the store between two mirrors. All zero: a fail-over, or nothing. */
struct store_loss {
    bool was_emptied;
    uint64_t refill_revision; /* > 0: it was refilled with the records that the old history had before this revision */
};

/* Call it when the mirror `after` replaces `before`. Keeps the decisions that `after` lacks, and forgets those
 * that it overrules. NO_MEMORY: call it again with the next mirror. */
QVT_MUST_CHECK qvt_status decisions_compare(struct decisions *decisions, const struct mirror *before,
                                            const struct mirror *after, struct store_loss loss);

/* Forgets the decisions that a new change overrules. */
void decisions_on_change(struct decisions *decisions, const struct change *change);

/* Forgets the records, and the schedulings CORDONED and STAGED, that the change has written again. Call it for each
 * change of a store that was just loaded, because not every such change has an audit entry. */
void decisions_drop_rewritten(struct decisions *decisions, const struct change *change);

/* The arguments of COMMAND_PUT_BACK. */
struct put_back {
    const struct decisions *decisions; /* may change until the command is proposed */
    bool *is_whole;                    /* set when it is proposed: one change had room for all of them */
};

#endif

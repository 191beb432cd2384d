/* How an open rollout stands: its plan, made of its record, the silos of the cluster, and what a tracker has counted. */
#ifndef QVT_SERVER_MIRROR_ROLLOUT_VIEW_H
#define QVT_SERVER_MIRROR_ROLLOUT_VIEW_H

#include "server/mirror/rollout.h"

struct rollout_type_evidence {
    struct comparison_sides calls; /* of the step that runs */
    struct verdict verdict;
};

/* What a tracker has measured in the step that runs. */
struct rollout_evidence {
    int64_t time_us; /* how much of the step's time has run */
    bool lacks_reports;
    bool may_lack_silos;                 /* the store was emptied, and not all silos may have registered again */
    struct rollout_type_evidence *types; /* one for each of the rollout's types */
};

/* The tracker, as commands ask it. A command asks when it is proposed, so that it gets the newest numbers. */
struct rollout_witness {
    /* Borrowed until the next call. NULL: the tracker has not measured this step of the rollout. */
    const struct rollout_evidence *(*evidence)(void *data, const rollout_message *rollout);
    /* The calls of the version in the last 10 minutes. */
    struct rollout_baseline (*baseline)(void *data, qvt_slice actor_type, const struct semver *version);
    void *data;
};

struct rollout_view {
    struct rollout_plan_question question;
    struct rollout_plan plan;
    struct rollout_plan_type *types; /* those of the question */
    const struct rollout_evidence *evidence;
    bool has_news; /* the evidence has something that the record should keep */
};

/* evidence NULL: nothing was measured, so the rollout does not go on. End the view with rollout_view_deinit, also after a
 * failure. NO_MEMORY; DATA_LOSS: a version cannot be read. */
QVT_MUST_CHECK qvt_status rollout_view_init(struct rollout_view *view, const struct registry *registry,
                                            const rollout_message *rollout, const struct rollout_evidence *evidence);
void rollout_view_deinit(struct rollout_view *view);

/* What the silos say of one of the rollout's types. Of the marks, only UNREADABLE is set. DATA_LOSS. */
QVT_MUST_CHECK qvt_status rollout_read_type(const struct registry *registry, const rollout_message *rollout,
                                            size_t index, struct rollout_plan_type *out);

/* A tracker writes the step's time and calls down whenever so much of the time has run. A restart repeats at most that much. */
int64_t rollout_note_every_us(const rollout_message *rollout);

#endif

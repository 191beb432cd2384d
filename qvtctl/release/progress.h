/* Decides which steps and waits of its rollout a release prints. */
#ifndef QVT_QVTCTL_RELEASE_PROGRESS_H
#define QVT_QVTCTL_RELEASE_PROGRESS_H

#include "qvtctl/release/release.h"

/* Start from all zero. */
struct progress {
    uint64_t rollout; /* 0: the rollout has not begun */
    uint32_t step;
    Quark__Version__V1__RolloutWait wait;
    int64_t since_ms;       /* when a poll first showed this wait */
    uint64_t printed_waits; /* a bit for each kind of wait that has got a line in this step */
    bool has_time_left;     /* the step's time is not over */
    bool has_printed_step;  /* some step of this rollout has got a line */
};

/* Call it after each poll that shows no result yet. */
void progress_show(struct progress *progress, struct release *release);

#endif

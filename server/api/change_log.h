/* What the log says of a cluster's changes: who changed which silo or policy. */
#ifndef QVT_SERVER_API_CHANGE_LOG_H
#define QVT_SERVER_API_CHANGE_LOG_H

#include "server/api/api.h"

/* The changes whose lines are not written yet. Start from all zero. change_log_flush frees what it holds. */
struct change_log {
    struct change **waiting; /* in the order of their revisions */
    size_t count;
};

/* Takes a reference to a change that was applied just now, if the log's level wants a line for it. Without memory, the
 * line is written at once. log may be NULL. */
void change_log_add(struct change_log *changes, const struct log *log, const char *cluster, struct change *change);

/* Logs the changes up to this position. The line of the change at the position names `caller`. */
void change_log_settle(struct change_log *changes, const struct log *log, const char *cluster,
                       const struct position *position, const struct api_caller *caller);

/* Logs all changes that still wait. They have no caller, because other replicas or this tracker itself made them. */
void change_log_flush(struct change_log *changes, const struct log *log, const char *cluster);

#endif

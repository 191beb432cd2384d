/* Submits the command of a write to the replica of its cluster, and answers when the outcome is known. */
#ifndef QVT_SERVER_API_WRITE_H
#define QVT_SERVER_API_WRITE_H

#include "server/api/answer.h"

/* Encodes what follows position, cache_ttl and age in the answer to a write that succeeded. `record` is the record that
 * the command is about, or NULL if there is none. */
typedef void (*write_answer)(struct encoder *encoder, const struct cluster *cluster, const struct command *command,
                             const struct image *record);

/* What a request writes, and how it is answered. Everything that it points to lives as long as the unary. */
struct write_plan {
    const char *cluster;    /* "": default */
    const char *request_id; /* for the log; "": none */
    struct command command;
    write_answer answer;      /* NULL: the answer's body is the record */
    uint32_t unchanged_field; /* the answer's field that is set if the write changed nothing; 0: none */
    bool needs_baseline; /* the other trackers are asked for their counts of calls before the command is submitted */
    /* Called before the call fails because the command was refused or not stored. May be NULL. */
    void (*on_refused)(const struct api *api, const struct command *command, const qvt_error *error);
};

/* The write_answer for an answer without a body. */
void write_answer_nothing(struct encoder *encoder, const struct cluster *cluster, const struct command *command,
                          const struct image *record);

/* The plan for a request that has a request_id. The other arguments set further members. */
#define WRITE_PLAN(asked, ...)                                                                                         \
    ((struct write_plan){.cluster = (asked)->cluster, .request_id = (asked)->request_id, __VA_ARGS__})

/* Answers the request, maybe before it returns. Copies the plan. */
void write_serve(struct api *api, qvt_rpc_unary *unary, const struct write_plan *plan);

/* Submits the writes that waited for the cluster to load. */
void write_release_waiting(struct cluster *cluster);

/* Fails the waiting writes with the error. */
void write_fail_waiting(struct cluster *cluster, const qvt_error *error);

#endif

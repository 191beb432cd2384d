/* The commands of qvtctl that the tracker advises. Each one works when it is pasted into a POSIX shell. */
#ifndef QVT_SERVER_API_ADVICE_H
#define QVT_SERVER_API_ADVICE_H

#include "server/api/encode.h"

#define ADVICE_ARGUMENTS_MAX 20u

/* The texts are borrowed. */
struct advice {
    const char *words;                         /* such as "rollout rollback"; NULL: there is no advice */
    qvt_slice arguments[ADVICE_ARGUMENTS_MAX]; /* the first empty one ends them */
    const char *flag;                          /* NULL: none */
    qvt_slice value;                           /* the flag's value; empty: it takes none */
};

/* Appends the command as plain text. It always names the cluster, because the reader's shell may have another
 * default. */
void advice_append(struct encoder *encoder, const struct advice *advice, const char *cluster);

/* Appends the command in backticks, between two texts. */
void advice_append_within(struct encoder *encoder, const char *before, const struct advice *advice, const char *cluster,
                          const char *after);

#endif

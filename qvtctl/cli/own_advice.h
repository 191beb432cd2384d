/* The commands that qvtctl itself advises. They reach the same tracker and cluster as the command that prints them. */
#ifndef QVT_QVTCTL_CLI_OWN_ADVICE_H
#define QVT_QVTCTL_CLI_OWN_ADVICE_H

#include "base/advice.h"
#include "qvtctl/cli/command.h"

/* Call it before the command runs. The invocation is borrowed for as long as the command prints advice. */
void own_advice_begin(const struct invocation *invocation);

/* The flags that the user has typed to reach the tracker, each behind a blank. */
const char *own_advice_reach_flags(void);

/* The cluster that the user has chosen, or "". */
const char *own_advice_cluster(void);

/* The first argument of the running command, for answers that do not repeat it. */
qvt_slice own_advice_argument(void);

/* As ADVICE_TEXT. The command names a cluster only if the user has chosen one. */
#define OWN_ADVICE(...) own_advice_format((struct advice){.words = __VA_ARGS__}, &(struct advice_text){""})
const char *own_advice_format(struct advice advice, struct advice_text *room);

#endif

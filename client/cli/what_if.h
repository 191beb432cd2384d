/* The flags of qvtctl silo can-stop that ask "what if". */
#ifndef QVT_CLIENT_CLI_WHAT_IF_H
#define QVT_CLIENT_CLI_WHAT_IF_H

#include "client/cli/command.h"

/* As typed, with commas between the entries; NULL: not given. */
struct what_if {
    char *added;  /* TYPE=VERSION */
    char *modes;  /* TYPE=MODE */
    char *shares; /* TYPE=SHARE */
};

extern const struct flag what_if_flags[];

/* Puts the options of the invocation into its request, a CheckStopRequest. EXIT_USAGE: the fault was reported. */
enum exit_code what_if_read(const struct invocation *invocation);

#endif

/* The platform of `qvtctl release SERVICE BUILD`: commands of the user start and stop the silos. */
#ifndef QVT_QVTCTL_RELEASE_SHELL_H
#define QVT_QVTCTL_RELEASE_SHELL_H

#include "qvtctl/release/release.h"

struct shell {
    struct release release;
    char *start;
    char *stop;
    char *logs;
};

/* Its release must be the first member of a struct shell. */
extern const struct platform shell_platform;

#endif

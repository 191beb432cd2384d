/* The platform of `qvtctl release kubernetes`: a Deployment starts and stops the silos. */
#ifndef QVT_QVTCTL_RELEASE_KUBERNETES_H
#define QVT_QVTCTL_RELEASE_KUBERNETES_H

#include "qvtctl/release/release.h"

struct kubernetes {
    struct release release;
    char *namespace;
    char *context;
    char *name;
    const char *container; /* the container that runs the silo */
    const char *revision;  /* the Deployment's revision that has the release's build */
    const char *uid;       /* tells the Deployment from one of the same name in another cluster */
    bool is_from_helm;
    struct tool kubectl;
};

/* Its release must be the first member of a struct kubernetes. */
extern const struct platform kubernetes_platform;

#endif

/* Keeps a silo for each container of some Compose services. */
#ifndef QVT_QVTCTL_AGENT_AGENT_H
#define QVT_QVTCTL_AGENT_AGENT_H

#include "qvtctl/wrapper/silo_drain.h"

/* What Compose allows in the names of projects and services. */
#define COMPOSE_NAME_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

enum { AGENT_NAME_MAX = 200, AGENT_SERVICE_MAX = 115 /* a silo's id adds 13 bytes, and may have 128 */ };

struct agent_service {
    char *name;
    uint32_t port;
    bool has_served; /* the agent or the tracker knows that the service has had a silo before */
};

/* Everything is borrowed. */
struct agent_options {
    const struct invocation *invocation;
    struct agent_service *services;
    size_t service_count;
    qvt_client_options client;
    qvt_silo_options silo;           /* what all silos have in common */
    struct silo_drain_options drain; /* only the times are set */
    char *name; /* the value of AGENT_LABEL in `silo`: an empty text of AGENT_NAME_MAX that the agent fills */
};

/* Returns only if the agent cannot start, which it has reported. Later it ends the process itself, so that its silos
 * stay registered. The process must not have another thread. */
enum exit_code agent_run(const struct agent_options *options);

#endif

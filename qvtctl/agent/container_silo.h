/* The silo of one container. The wrapper's modules register, offer and drain it. Times are those of session_now_ms. */
#ifndef QVT_QVTCTL_AGENT_CONTAINER_SILO_H
#define QVT_QVTCTL_AGENT_CONTAINER_SILO_H

#include "qvtctl/agent/agent.h"
#include "qvtctl/agent/containers.h"

struct container_silo;

/* Begins to register a container that a list has described. If has_crashed is set, the silo only reports that crash. Other
 * threads call `wake` when the silo has work. Everything is borrowed. NULL: the process has no descriptor left. */
struct container_silo *container_silo_new(const struct agent_options *options, struct container *container,
                                          bool has_crashed, void (*wake)(void *data), void *data);

/* Takes the steps that are due. False: the silo has left, so free it. */
bool container_silo_advance(struct container_silo *silo, int64_t now_ms);
void container_silo_free(struct container_silo *silo);

/* container_silo_advance has work when this descriptor is readable, or at this moment. */
int container_silo_descriptor(const struct container_silo *silo);
int64_t container_silo_due_ms(const struct container_silo *silo);

void container_silo_heartbeat(struct container_silo *silo);

#endif

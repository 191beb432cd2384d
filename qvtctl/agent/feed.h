/* Reads Docker's lists and events into the agent's containers. Times are those of session_now_ms. */
#ifndef QVT_QVTCTL_AGENT_FEED_H
#define QVT_QVTCTL_AGENT_FEED_H

#include "qvtctl/agent/agent.h"
#include "qvtctl/agent/containers.h"
#include "qvtctl/agent/docker.h"
#include "qvtctl/wrapper/identity.h"

/* What the agent asks for in its next list. */
enum feed_stage { FEED_SELF, FEED_HOST, FEED_PROJECT };

struct feed {
    const struct agent_options *options;
    struct containers *containers;
    const char *socket_path;
    char own_id[CONTAINER_SHORT_ID_SIZE];
    char project[256];
    enum feed_stage stage;
    struct docker_call list, events;
    int64_t asked_ms;          /* when the agent last asked for a list */
    int64_t refresh_wanted_ms; /* when something last called for a fresh list */
    int64_t events_due_ms;     /* when the agent may ask for events again */
    int64_t listened_us;       /* when the agent last asked for events, by the wall clock */
    bool is_docker_unreachable, has_logged_events, has_logged_limit;
};

/* Checks that the agent is in a container, and may use the socket. Any result but EXIT_DONE was reported. */
enum exit_code feed_init(struct feed *feed, const struct agent_options *options, struct containers *containers);

/* Takes the steps that are due. Fills the agent's name before it adds a container. Any result but EXIT_DONE was
 * reported, and the agent must end. */
enum exit_code feed_advance(struct feed *feed, int64_t now_ms);

/* feed_advance has work at this moment, or when the call `list` or `events` has work. */
int64_t feed_due_ms(const struct feed *feed);

/* Asks for a fresh list soon. */
void feed_refresh_soon(struct feed *feed, int64_t now_ms);

#endif

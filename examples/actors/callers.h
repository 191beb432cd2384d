/* The line protocol. A caller sends "TYPE SENDER NUMBER ID" and gets "VERDICT DETAIL TYPE SENDER NUMBER ID".
 * README.md lists the verdicts. */
#ifndef ACTORS_CALLERS_H
#define ACTORS_CALLERS_H

#include "qvt/homes.h"

enum { SENDERS_MAX = 8 };

struct request {
    char actor_type[64];
    int sender;           /* from 0 to SENDERS_MAX - 1 */
    int64_t number;       /* each sender numbers its messages to each actor, from 1 */
    const char *actor_id; /* the rest of the line */
};

/* A connection. It is the context of each message that came on it. */
struct caller;

/* Accepts callers on a free port of the loopback interface. If that fails, it prints why. */
bool callers_listen(uint16_t *port);

/* From now on, messages go to this silo. NULL: they are refused, and the last silo may be freed. */
void callers_serve(qvt_silo *silo);

/* False if the line is no request. */
bool callers_parse(struct request *out, const char *line);

/* False if the line is not "TYPE remind DELAY-MS ID". The delay is in `number`. */
bool callers_parse_reminder(struct request *out, const char *line);

/* Call it once for each message. caller is NULL if the message came from another silo, which has answered already. */
void callers_answer(struct caller *caller, const char *verdict, const char *detail, const char *line);

/* Answers a message that this silo will not handle: qvt_homes_options.on_returned. */
void callers_return(void *data, const qvt_returned_message *message);

#endif

/* Rollouts and builds as people read them. */
#ifndef QVT_QVTCTL_ROLLOUT_SHOW_H
#define QVT_QVTCTL_ROLLOUT_SHOW_H

#include "qvtctl/cli/output/table.h"
#include "qvtctl/rollout/messages.h"

/* Adds a cell with the standing. */
void build_add_standing(struct text_table *table, Quark__Version__V1__Standing standing);

/* Prints a row for each actor type of each rollout, or one row for its service. On a terminal, a rollout with many
 * types gets one row. `kept` has the result of rollout_kept_share for each rollout. */
enum exit_code rollout_show_list(rollout_message *const *rollouts, const unsigned *kept, size_t count);

/* The largest share that the target really has after a rollback, or after a freeze that withholds its share,
 * only because the other builds lack silos. */
unsigned rollout_kept_share(const rollout_message *rollout, build_load_message *const *loads, size_t count);

/* Prints the rollout that a write has answered with. A whole build gets one row, which names `actor_type`. */
enum exit_code rollout_show_written(rollout_message *rollout, const char *actor_type);

/* Prints the rollout, what it waits for, and its timeline if the answer has one. A rollout with many types gets one
 * row, which names `actor_type`. Only the types that need attention then get lines of their own. */
enum exit_code rollout_show_status(const get_rollout_response *answer, const char *actor_type);

/* Prints only the numbers behind the finding that has stopped the rollout, if there is one. */
void rollout_show_evidence(const get_rollout_response *answer);

/* As rollout_show_status, but prints JSON or YAML if the session's settings ask for that. */
enum exit_code rollout_show_answer(const struct session *session, const get_rollout_response *answer,
                                   const char *actor_type);

/* Adds a cell with the types and their targets: "Order 2.0.0, Cart 2.1.0 and 7 more". A service has its name and build
 * there. */
void rollout_add_targets(struct text_table *table, const rollout_message *rollout);

/* As rollout_show_written. The share of a rejected target is the one that it really keeps. */
enum exit_code rollout_show_controlled(const control_rollout_response *answer, const char *actor_type);

/* Prints what each build would carry. */
enum exit_code rollout_show_preview(const control_rollout_response *answer);

#endif

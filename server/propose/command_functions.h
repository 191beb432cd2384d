/* The function that proposes each kind of command. command.c maps the kinds to them. Private to server/propose. */
#ifndef QVT_SERVER_PROPOSE_COMMAND_FUNCTIONS_H
#define QVT_SERVER_PROPOSE_COMMAND_FUNCTIONS_H

#include "server/propose/draft.h"

/* Fills the draft and commits it, or answers that nothing changes. The errors are those of batch_propose. */
typedef qvt_status propose_function(struct draft *draft, const struct command *command, struct proposal *out);

/* Silos. */
propose_function propose_register;
propose_function propose_versions;
propose_function propose_update;
propose_function propose_unregister;

/* Liveness. */
propose_function propose_expire;
propose_function propose_suspect;
propose_function propose_health;
propose_function propose_offer_again;
propose_function propose_purge;
propose_function propose_pause;
propose_function propose_resume;
propose_function propose_resume_on_request;

/* Policies. */
propose_function propose_set_policy;
propose_function propose_delete_policy;
propose_function propose_apply_policies;

/* Whole clusters. */
propose_function propose_put_back;
propose_function propose_snapshot;
propose_function propose_create_cluster;
propose_function propose_delete_cluster;

/* Rollouts. */
propose_function propose_start_rollout;
propose_function propose_control_rollout;
propose_function propose_control_build;
propose_function propose_delete_service;
propose_function propose_move_rollout;
propose_function propose_follow_builds;
propose_function propose_change_current;
propose_function propose_shares;
propose_function propose_check_ready;
propose_function propose_state_floor;

/* Drains. */
propose_function propose_drain;
propose_function propose_cancel_drain;
propose_function propose_drain_steps;
propose_function propose_end_awaited_drains;

/* Homes. */
propose_function propose_plan;
propose_function propose_end_hold;
propose_function propose_end_moves;
propose_function propose_move_actor;

#endif

/* What other commands share with those of silo.c. */
#ifndef QVT_CLIENT_CLI_COMMANDS_SILO_H
#define QVT_CLIENT_CLI_COMMANDS_SILO_H

#include "client/cli/commands/selection.h"
#include "protobuf-c/quark/version/v1/silo.pb-c.h"

/* Prints names and values; NULL: nothing, EXIT_NOT_FOUND. */
enum exit_code silo_show(const Quark__Version__V1__SiloInfo *silo);

/* Gives the silos the scheduling that is the command's preset, and prints them. It is no failure to drain a DEAD silo. */
selection_work silo_schedule;

/* Whether a write that named no incarnation was refused because the silo is DEAD. */
bool silo_is_gone(const qvt_error *refusal);

#endif

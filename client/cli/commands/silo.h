/* One silo as people read it. */
#ifndef QVT_CLIENT_CLI_COMMANDS_SILO_H
#define QVT_CLIENT_CLI_COMMANDS_SILO_H

#include "client/cli/command.h"
#include "protobuf-c/quark/version/v1/silo.pb-c.h"

/* Prints names and values; NULL: nothing, EXIT_NOT_FOUND. */
enum exit_code silo_show(const Quark__Version__V1__SiloInfo *silo);

#endif

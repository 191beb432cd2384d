/* The eight basic rules of a version tracker, told once for every way in which a mirror is kept. */
#ifndef QVT_TESTS_UNIT_SERVER_PROPOSE_BASIC_RULES_H
#define QVT_TESTS_UNIT_SERVER_PROPOSE_BASIC_RULES_H

#include "qvt/error.h"
#include "server/propose/command.h"
#include "server/mirror/mirror.h"

/* One cluster, new for each rule. */
struct basic_rules_world {
    /* Runs the command to its end; *error says why it was refused. */
    qvt_status (*run)(void *data, const struct command *command, qvt_error *error);
    /* What happens between the last write and the questions. The mirror to ask, borrowed until `close`. */
    const struct mirror *(*settle)(void *data);
    void (*close)(void *data);
    void *data;
};

/* Runs every rule in a world that `open` makes for it; the exit code of the process, as suite_run. */
int basic_rules_run(const char *suite, void (*open)(struct basic_rules_world *world), int argc, char **argv);

#endif

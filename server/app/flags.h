/* Reads the settings of qvtd from the command line, the environment and a file. */
#ifndef QVT_SERVER_APP_FLAGS_H
#define QVT_SERVER_APP_FLAGS_H

#include <stdio.h>

#include "qvt/error.h"
#include "server/app/settings.h"

enum flags_action { FLAGS_SERVE, FLAGS_HELP, FLAGS_VERSION };

/* Fills settings. A later source replaces an earlier one: defaults, the file of --config or QVT_CONFIG, QVT_…
 * variables, the command line (`--name value` or `--name=value`). `environment` works like getenv. *action says what
 * the user wants. --help and --version work even if other flags are wrong. Free settings with settings_deinit.
 *   INVALID_ARGUMENT  the message names the flag, or the file and the line, and also the value and the rule
 *   UNAVAILABLE       the file cannot be read
 *   NO_MEMORY */
QVT_MUST_CHECK qvt_status flags_parse(struct settings *settings, int argc, char *const *argv,
                                      char *(*environment)(const char *name), enum flags_action *action,
                                      qvt_error *error);

/* Puts FILE:LINE: in front of the message if the first setting that it mentions is from the file. This is for errors
 * that come up when qvtd uses the settings. */
void flags_locate_error(const struct settings *settings, qvt_error *error);

/* INVALID_ARGUMENT if a variable of the environment is a near miss of one about authentication, TLS or the store. The
 * tracker would otherwise serve without that protection, or with other data. */
QVT_MUST_CHECK qvt_status flags_check_variables(qvt_error *error);

/* Logs each QVT_… variable of the environment that no program of the project reads: somebody may have misspelt a
 * setting. */
void flags_warn(const struct log *log);

/* Frees the memory of settings. You may call this after a failed flags_parse too. */
void settings_deinit(struct settings *settings);

/* Writes the help text. It lists the flags in groups, and its lines have at most 100 columns. */
void flags_help(FILE *out);

#endif

/* The store that --store names. */
#ifndef QVT_SERVER_APP_OPEN_STORE_H
#define QVT_SERVER_APP_OPEN_STORE_H

#include <uv.h>

#include "base/entropy.h"
#include "base/log.h"
#include "qvt/error.h"
#include "server/app/settings.h"
#include "server/store/store.h"

/* Whether the text names a store: "memory", "sqlite:PATH" or a redis URL. INVALID_ARGUMENT: *error has the rule; never
 * a password. */
QVT_MUST_CHECK qvt_status open_store_check(const char *name, qvt_error *error);

/* settings->store is a text that open_store_check allows, or NULL for sqlite in the user's state directory. The log may
 * be NULL; it and entropy outlive the store. *error says in one line what is wrong with the store; never a password. */
QVT_MUST_CHECK qvt_status open_store(struct store **out, uv_loop_t *loop, const struct settings *settings,
                                     const struct entropy *entropy, const struct log *log, qvt_error *error);

/* Where the default store lives (XDG base directory specification): writes "$XDG_STATE_HOME/qvt/qvt.db", or
 * "$HOME/.local/state/qvt/qvt.db" when the first variable is unset, empty or relative, into path, and creates the
 * missing directories with mode 0700. UNAVAILABLE, FAILED_PRECONDITION (neither variable): the message names the
 * directory and the fault. */
QVT_MUST_CHECK qvt_status open_store_default_path(char *path, size_t cap, char *(*environment)(const char *name),
                                                  qvt_error *error);

#endif

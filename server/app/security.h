/* Makes the server's guard, and reads its credentials from --auth-file, at the start and again later. */
#ifndef QVT_SERVER_APP_SECURITY_H
#define QVT_SERVER_APP_SECURITY_H

#include "base/log.h"
#include "server/app/settings.h"
#include "server/identity/guard.h"

/* Leaves *out as it is without --auth-file. The caller frees *out also after an error: UNAVAILABLE or INVALID_ARGUMENT
 * for the file, *error says where and why; NO_MEMORY. */
QVT_MUST_CHECK qvt_status auth_start(struct guard **out, const struct settings *settings, const struct log *log,
                                     qvt_error *error);

/* Reads the file again. True: the guard has the new credentials. False: the file is broken, which is logged, and the
 * guard keeps the old ones. */
bool auth_reload(struct guard *guard, const struct settings *settings, const struct log *log);

#endif

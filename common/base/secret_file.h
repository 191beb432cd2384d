/* Reads a file whose first line is a secret, such as a password or a token. Empty lines before it do not count. */
#ifndef QVT_BASE_SECRET_FILE_H
#define QVT_BASE_SECRET_FILE_H

#include <stddef.h>

#include "qvt/status.h"

/* Room for a password and its NUL. The password may be a token of several KiB. */
#define SECRET_FILE_CAP (16u << 10)

/* Writes that line without its end (CR, LF or NUL), and a NUL, to out; the caller wipes it after use. The file may
 * be UTF-16: see base/text_source.h. No other copy stays in memory. After an error out is "":
 *   UNAVAILABLE       the file cannot be opened; errno says why
 *   INVALID_ARGUMENT  the line cannot be read, or is not 1 to cap - 1 bytes long */
QVT_MUST_CHECK qvt_status secret_file_read(char *out, size_t cap, const char *path);

/* Why a password may be refused although the file has the right one: "begins or ends with a blank", for example. Such
 * characters may belong to it, so they are kept. NULL: nothing is odd about it. */
const char *secret_file_doubt(const char *password);

#endif

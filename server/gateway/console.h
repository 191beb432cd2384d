/* Private to server/gateway: serves the console, whose files are in server/console. */
#ifndef QVT_SERVER_GATEWAY_CONSOLE_H
#define QVT_SERVER_GATEWAY_CONSOLE_H

#include "server/gateway/request.h"

struct console_file {
    const char *path;
    const char *content_type;
    const uint8_t *bytes;
    const size_t *len;
};

/* The files, inside the program. The build writes this table. Its last entry has no path. */
extern const struct console_file console_files[];

/* The file that the request asks for, or NULL. "/" is the console only for clients that ask for HTML. */
const struct console_file *console_find(const struct request *request);

/* Answers a request for which console_find has a file. */
void console_serve(struct request *request);

#endif

#include "server/gateway/console.h"

#include <string.h>

/* The page may load and call only this server. It cannot turn text into markup, and no other page may frame it. */
static const char POLICY[] = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                             "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                             "require-trusted-types-for 'script'; trusted-types 'none'";

static bool accepts_html(const struct request *request)
{
    const char *accept = request_header(request, MHD_HTTP_HEADER_ACCEPT);
    return accept != NULL && strstr(accept, "text/html") != NULL;
}

const struct console_file *console_find(const struct request *request)
{
    static const char FOLDER[] = "/console/";
    if (request_path_is(request, "/")) {
        if (!accepts_html(request)) {
            return NULL;
        }
    } else if (strncmp(request->target, FOLDER, sizeof(FOLDER) - 1) != 0) {
        return NULL;
    }

    for (const struct console_file *file = console_files; file->path != NULL; file++) {
        if (request_path_is(request, file->path)) {
            return file;
        }
    }
    return NULL;
}

void console_serve(struct request *request)
{
    const struct console_file *file = console_find(request);
    struct MHD_Response *response =
        request_static_response(request, file->content_type, qvt_slice_make(file->bytes, *file->len));
    if (response != NULL && MHD_add_response_header(response, "Content-Security-Policy", POLICY) != MHD_YES) {
        MHD_destroy_response(response); /* the page must not run without its policy */
        response = NULL;
    }
    request_answer_with(request, MHD_HTTP_OK, response);
}

#include "server/gateway/whoami.h"

#include "json/writer.h"
#include "rules/validate.h"
#include "server/identity/guard.h"

void whoami_serve(struct request *request)
{
    const struct guard *guard = request->gateway->options.guard;
    const char *asked = MHD_lookup_connection_value(request->connection, MHD_GET_ARGUMENT_KIND, "cluster");
    const char *cluster = asked == NULL || asked[0] == '\0' ? "default" : asked;
    qvt_error error;
    if (validate_cluster(qvt_slice_text(cluster), "cluster", &error) != QVT_OK) {
        request_fail(request, &error);
        return;
    }
    const char *name = guard == NULL ? NULL : guard_name(guard, request->unary.caller);
    enum role role = guard == NULL ? ROLE_ADMIN : guard_role(guard, request->unary.caller, cluster);
    struct buf body = BUF_INIT;
    struct json_writer writer;
    json_writer_init(&writer, &body);
    json_writer_begin_object(&writer);
    if (name != NULL) {
        json_writer_name(&writer, "\"name\"");
        json_writer_string(&writer, name);
    }
    if (role != ROLE_NONE) {
        json_writer_name(&writer, "\"role\"");
        json_writer_string(&writer, role_name(role));
    }
    json_writer_end_object(&writer);
    qvt_status written = writer.status == QVT_OK ? buf_append_byte(&body, '\n') : writer.status;
    request_answer(request, written, MHD_HTTP_OK, "application/json", &body);
}

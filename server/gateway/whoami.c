#include "server/gateway/whoami.h"

#include <string.h>

#include "json/writer.h"
#include "rules/validate.h"
#include "server/identity/guard.h"

/* Writes nothing while the port is not open. */
static void write_port(struct json_writer *writer, const char *quoted, const char *address)
{
    const char *colon = address == NULL ? NULL : strrchr(address, ':');
    if (colon != NULL) {
        json_writer_name(writer, quoted);
        json_writer_string(writer, colon + 1);
    }
}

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
        write_port(&writer, "\"grpcPort\"", qvt_rpc_server_address(request->gateway->options.grpc));
        write_port(&writer, "\"httpPort\"", gateway_address(request->gateway));
    }
    json_writer_end_object(&writer);
    qvt_status written = writer.status == QVT_OK ? buf_append_byte(&body, '\n') : writer.status;
    request_answer(request, written, MHD_HTTP_OK, "application/json", &body);
}

#include "rpc/call/client_response.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/utf8.h"
#include "qvt/error.h"
#include "base/base64.h"
#include "base/percent.h"

void client_ending_set(struct client_ending *ending, qvt_status status, const char *format, ...)
{
    char text[QVT_ERROR_MESSAGE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)utf8_vformat(text, sizeof(text), format, arguments);
    va_end(arguments);

    ending->status = status;
    buf_clear(&ending->details);
    buf_clear(&ending->text);
    if (buf_append(&ending->text, text, strlen(text)) != QVT_OK) {
        buf_clear(&ending->text);
    }
}

void client_response_deinit(struct client_response *response)
{
    metadata_list_deinit(&response->initial);
    metadata_list_deinit(&response->trailing);
    buf_deinit(&response->ending.text);
    buf_deinit(&response->ending.details);
}

static void forget_ending(struct client_response *response)
{
    response->has_grpc_status = false;
    response->ending.status = QVT_OK;
    buf_clear(&response->ending.text);
    buf_clear(&response->ending.details);
}

static void forget_block(struct client_response *response)
{
    response->http_status = 0;
    response->content = MAPPING_NOT_GRPC;
    response->gzip = false;
    metadata_list_clear(&response->initial);
    forget_ending(response);
}

void client_response_reset(struct client_response *response)
{
    forget_block(response);
    metadata_list_clear(&response->trailing);
    response->messages = 0;
    response->started = false;
}

static int parse_http_status(qvt_slice value)
{
    int status = 0;
    for (size_t i = 0; i < value.len && i < 3; i++) {
        status = status * 10 + (value.data[i] >= '0' && value.data[i] <= '9' ? value.data[i] - '0' : 0);
    }
    return status;
}

/* Details that cannot be decoded are ignored. The code and the message still count. */
static qvt_status decode_details(struct client_response *response, qvt_slice value)
{
    buf_clear(&response->ending.details);
    qvt_status status = base64_decode(&response->ending.details, value);
    return status == QVT_INVALID_ARGUMENT ? QVT_OK : status;
}

static bool is_named(qvt_slice name, const char *text)
{
    return qvt_slice_equal(name, qvt_slice_text(text));
}

qvt_status client_response_parse_field(struct client_response *response, qvt_slice name, qvt_slice value)
{
    if (is_named(name, ":status")) {
        response->http_status = parse_http_status(value);
    } else if (is_named(name, "content-type")) {
        if (!response->started) {
            response->content = mapping_from_content_type(value);
        }
    } else if (is_named(name, "grpc-status")) {
        response->has_grpc_status = true;
        response->ending.status = mapping_from_grpc_text(value);
    } else if (is_named(name, "grpc-message")) {
        buf_clear(&response->ending.text);
        return percent_decode(&response->ending.text, value);
    } else if (is_named(name, "grpc-status-details-bin")) {
        return decode_details(response, value);
    } else if (is_named(name, "grpc-encoding")) {
        response->gzip = is_named(value, "gzip");
    } else if (!metadata_is_reserved(name)) {
        return metadata_list_add_wire(response->started ? &response->trailing : &response->initial, name, value);
    }
    return QVT_OK;
}

static qvt_status status_of_non_grpc_answer(const struct client_response *response)
{
    const int code = response->http_status;
    if (response->expects_proxy && (code == 404 || code / 100 == 5)) {
        return QVT_UNAVAILABLE;
    }
    return mapping_from_http(code);
}

/* `qvtctl health` searches the error for "HTTP status 404". */
static void end_without_grpc_status(struct client_response *response)
{
    const qvt_status status = status_of_non_grpc_answer(response);
    if (response->http_status == 200 && response->content == MAPPING_OTHER_CODEC) {
        client_ending_set(&response->ending, QVT_INTERNAL,
                          "the server's content-type names another codec than protobuf");
    } else if (response->http_status == 200) {
        client_ending_set(&response->ending, status, "the server's answer has no grpc-status");
    } else {
        client_ending_set(&response->ending, status, "the server answered with HTTP status %d", response->http_status);
    }
}

enum client_block client_response_block(struct client_response *response, bool end)
{
    if (!response->started && response->http_status >= 100 && response->http_status < 200 && !end) {
        forget_block(response);
        return CLIENT_BLOCK_OTHER;
    }
    if (response->started) {
        return CLIENT_BLOCK_OTHER;
    }

    response->started = true;
    if (end) {
        /* The answer is trailers-only, so its fields are trailing metadata. */
        struct metadata_list swapped = response->trailing;
        response->trailing = response->initial;
        response->initial = swapped;
        return CLIENT_BLOCK_OTHER;
    }

    /* Only trailers say how an answer with a body ended (grpc PROTOCOL-HTTP2). */
    forget_ending(response);
    if (response->http_status == 200 && response->content == MAPPING_PROTOBUF) {
        return CLIENT_BLOCK_INITIAL;
    }
    end_without_grpc_status(response);
    return CLIENT_BLOCK_FOREIGN;
}

/* Envoy turns its 404 into UNIMPLEMENTED without a message. Trackers of all releases send a message with that status. */
static bool lacks_route(const struct client_response *response)
{
    return response->expects_proxy && response->ending.status == QVT_UNIMPLEMENTED && response->ending.text.len == 0;
}

/* If a unary call gets no answer or several, gRPC's table of status codes tells the client to report UNIMPLEMENTED. */
void client_response_finish(struct client_response *response, qvt_rpc_kind kind, bool inside_message)
{
    bool wants_one = kind == QVT_RPC_UNARY || kind == QVT_RPC_CLIENT_STREAMING;
    if (!response->has_grpc_status) {
        end_without_grpc_status(response);
    } else if (lacks_route(response)) {
        /* `qvtctl health` searches the error for "grpc-status 12". */
        client_ending_set(&response->ending, QVT_UNAVAILABLE,
                          "the server answered with grpc-status 12 and no message, as a proxy without a route does");
    } else if (response->ending.status == QVT_OK && inside_message) {
        client_ending_set(&response->ending, QVT_INTERNAL, "the server's last message is cut");
    } else if (response->ending.status == QVT_OK && wants_one && response->messages != 1) {
        client_ending_set(&response->ending, QVT_UNIMPLEMENTED, "the server answered with %zu messages instead of one",
                          response->messages);
    }
}

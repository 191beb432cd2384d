/* Reads the option google.api.http of a method into its routes.
 *
 * protobuf-c keeps the option as an unknown field. This file unpacks it, splits each path template into literals and
 * captures of one segment, and finds the fields that the captures and the body name. A rule that the gateway cannot
 * serve is reported with model_error and gives no route. */
#include "tools/generator/http_rule.h"

#include <ctype.h>
#include <string.h>

#include "base/wire_write.h"
#include "google/api/http.pb-c.h"
#include "tools/generator/text.h"

/* ---- path templates ---- */

/* The limits of json/route.c. */
enum { SEGMENTS_MAX = 32, CAPTURES_MAX = 16 };

static bool refuse_path(struct model *model, const struct model_route *route, const char *problem, const char *text,
                        size_t len)
{
    const struct model_method *method = route->method;
    model_error(model, method->service->file, method->http_line, "%s: path \"%s\": %s \"%.*s\"", method->name,
                route->text, problem, (int)len, text);
    return false;
}

/* Returns the field at the end of a dotted path. Returns NULL if a step names no field, or if a step before the last
 * is not a singular message. */
static const struct model_field *resolve_field_path(const struct model_message *message, const char *path, size_t len)
{
    const struct model_field *field = NULL;
    while (len > 0) {
        if (message == NULL) {
            return NULL;
        }

        const char *dot = memchr(path, '.', len);
        if (dot == NULL) {
            return model_find_field(message, path, len);
        }

        size_t step = (size_t)(dot - path);
        field = model_find_field(message, path, step);
        if (field == NULL || field->repeated) {
            return NULL;
        }

        message = field->message;
        path += step + 1;
        len -= step + 1;
    }
    return field;
}

static bool parse_capture(struct model *model, struct model_route *route, const char *text, size_t len)
{
    struct model_segment *segment = &route->segments[route->segment_count++];
    const char *path = text + 1;
    size_t path_len = len - 2;
    const char *equals = memchr(path, '=', path_len);
    if (equals != NULL) {
        if (path + path_len - equals != 2 || equals[1] != '*') {
            return refuse_path(model, route, "a capture takes one segment, as in {name} or {name=*}, not", text, len);
        }
        path_len = (size_t)(equals - path);
    }

    segment->field = resolve_field_path(route->method->input, path, path_len);
    segment->field_path = text_format(model->arena, "%.*s", (int)path_len, path);
    if (segment->field == NULL) {
        return refuse_path(model, route, "no such field in the request:", path, path_len);
    }
    if (segment->field->repeated || segment->field->type == TYPE_MESSAGE || segment->field->type == TYPE_GROUP) {
        return refuse_path(model, route, "a capture must be a singular scalar:", path, path_len);
    }
    return true;
}

static bool parse_literal(struct model *model, struct model_route *route, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (!isalnum((unsigned char)text[i]) && strchr("-_.~", text[i]) == NULL) {
            return refuse_path(model, route, "a literal is made of letters, digits and -_.~, not", text, len);
        }
    }

    route->segments[route->segment_count++].literal = text_format(model->arena, "%.*s", (int)len, text);
    return true;
}

static bool is_captured_before(const struct model_route *route, const struct model_segment *last)
{
    for (const struct model_segment *segment = route->segments; segment < last; segment++) {
        if (segment->field_path != NULL && last->field_path != NULL &&
            strcmp(segment->field_path, last->field_path) == 0) {
            return true;
        }
    }
    return false;
}

/* Appends a capture or a literal to the route's segments. */
static bool parse_segment(struct model *model, struct model_route *route, const char *text, size_t len)
{
    if (len > 2 && text[0] == '{' && text[len - 1] == '}') {
        return parse_capture(model, route, text, len);
    }
    return parse_literal(model, route, text, len);
}

/* Splits the template and finds its fields. Reports an error and returns false if the template is invalid. */
static bool parse_template(struct model *model, struct model_route *route, const char *text)
{
    if (*text != '/') {
        return refuse_path(model, route, "must start with / and not with", text, strcspn(text, "/"));
    }

    size_t slashes = 0;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == '/') {
            slashes++;
        }
    }
    if (slashes > SEGMENTS_MAX) {
        return refuse_path(model, route, "more than 32 segments:", text, strlen(text));
    }

    const char *whole = text;
    size_t captures = 0;
    route->segments = text_alloc(model->arena, slashes * sizeof(*route->segments));
    while (*text == '/') {
        text++;
        size_t len = strcspn(text, "/");
        if (len == 0) {
            return refuse_path(model, route, "empty segment before", text, strlen(text));
        }
        if (!parse_segment(model, route, text, len)) {
            return false;
        }

        const struct model_segment *last = &route->segments[route->segment_count - 1];
        if (is_captured_before(route, last)) {
            return refuse_path(model, route, "captured twice:", last->field_path, strlen(last->field_path));
        }
        if (last->field_path != NULL) {
            captures++;
        }
        if (captures > CAPTURES_MAX) {
            return refuse_path(model, route, "more than 16 captures:", whole, strlen(whole));
        }

        text += len;
    }
    return true;
}

/* ---- rules ---- */

/* protobuf-c keeps a length-delimited unknown field with its length prefix in front. */
static qvt_slice payload_of(const ProtobufCMessageUnknownField *field)
{
    size_t prefix = 0;
    while (prefix < field->len && prefix < WIRE_VARINT_MAX && (field->data[prefix] & 0x80) != 0) {
        prefix++;
    }

    if (prefix >= field->len) {
        return qvt_slice_make(NULL, 0);
    }
    return qvt_slice_make(field->data + prefix + 1, field->len - prefix - 1);
}

/* An option that is set piece by piece arrives as several fields. Their joined payloads are one message. */
static Google__Api__HttpRule *read_rule(const Google__Protobuf__MethodOptions *options)
{
    struct buf wire = BUF_INIT;
    bool found = false;
    bool whole = true;
    for (size_t i = 0; i < options->base.n_unknown_fields; i++) {
        const ProtobufCMessageUnknownField *field = &options->base.unknown_fields[i];
        if (field->tag == HTTP_RULE_OPTION && field->wire_type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) {
            found = true;
            if (buf_append_slice(&wire, payload_of(field)) != QVT_OK) {
                whole = false;
            }
        }
    }

    Google__Api__HttpRule *rule = NULL;
    if (found && whole) {
        rule = google__api__http_rule__unpack(NULL, wire.len, wire.data);
    }
    buf_deinit(&wire);
    return rule;
}

static const char *pattern_of(const Google__Api__HttpRule *rule, const char **verb)
{
    switch (rule->pattern_case) {
    case GOOGLE__API__HTTP_RULE__PATTERN_GET: *verb = "GET"; return rule->get;
    case GOOGLE__API__HTTP_RULE__PATTERN_PUT: *verb = "PUT"; return rule->put;
    case GOOGLE__API__HTTP_RULE__PATTERN_POST: *verb = "POST"; return rule->post;
    case GOOGLE__API__HTTP_RULE__PATTERN_DELETE: *verb = "DELETE"; return rule->delete_;
    case GOOGLE__API__HTTP_RULE__PATTERN_PATCH: *verb = "PATCH"; return rule->patch;
    default: return NULL;
    }
}

static bool is_verb(const struct model_route *route, const char *verb)
{
    return strcmp(route->verb, verb) == 0;
}

static bool check_body(struct model *model, struct model_route *route)
{
    const struct model_method *method = route->method;
    const struct model_file *file = method->service->file;
    if (*route->body == '\0') {
        return true;
    }

    if (is_verb(route, "GET") || is_verb(route, "DELETE")) {
        model_error(model, file, method->http_line, "%s: a %s has no body", method->name,
                    is_verb(route, "GET") ? "get" : "delete");
        return false;
    }
    if (strcmp(route->body, "*") == 0) {
        return true;
    }

    route->body_field = model_find_field(method->input, route->body, strlen(route->body));
    if (route->body_field == NULL) {
        model_error(model, file, method->http_line, "%s: body \"%s\" is not a field of %s", method->name, route->body,
                    method->input->full_name);
    } else if (route->body_field->repeated || route->body_field->message == NULL) {
        model_error(model, file, method->http_line, "%s: body \"%s\" must be a singular message", method->name,
                    route->body);
    }
    return route->body_field != NULL;
}

static void add_route(struct model *model, struct model_method *method, const Google__Api__HttpRule *rule,
                      bool is_additional)
{
    const struct model_file *file = method->service->file;
    struct model_route route = {.method = method, .is_additional = is_additional};
    route.text = pattern_of(rule, &route.verb);
    if (route.text == NULL || *rule->response_body != '\0' || rule->base.n_unknown_fields > 0) {
        model_error(
            model, file, method->http_line,
            "%s: google.api.http needs one of get, put, post, delete and patch, and knows besides only body and "
            "additional_bindings",
            method->name);
        return;
    }

    if (is_additional && rule->n_additional_bindings > 0) {
        model_error(model, file, method->http_line, "%s: additional_bindings inside additional_bindings", method->name);
        return;
    }
    if (method->client_streaming && (!is_verb(&route, "GET") || *rule->body != '\0')) {
        model_error(model, file, method->http_line, "%s: a method with a request stream can only be a get",
                    method->name);
        return;
    }

    route.text = text_format(model->arena, "%s", route.text);
    route.body = text_format(model->arena, "%s", rule->body);
    if (parse_template(model, &route, route.text) && check_body(model, &route)) {
        method->routes[method->route_count++] = route;
    }
}

void http_rule_add_routes(struct model *model, struct model_method *method,
                          const Google__Protobuf__MethodDescriptorProto *proto)
{
    Google__Api__HttpRule *rule = read_rule(proto->options);
    if (rule == NULL) {
        return;
    }

    method->routes = text_alloc(model->arena, (1 + rule->n_additional_bindings) * sizeof(*method->routes));
    add_route(model, method, rule, false);
    for (size_t i = 0; i < rule->n_additional_bindings; i++) {
        add_route(model, method, rule->additional_bindings[i], true);
    }

    google__api__http_rule__free_unpacked(rule, NULL);
}

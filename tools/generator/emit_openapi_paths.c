#include "tools/generator/emit_openapi.h"

#include <string.h>

#include "tools/generator/names.h"
#include "tools/generator/text.h"

static struct set collect_routes(struct emit *emit)
{
    struct set routes = {0};
    for (size_t i = 0; i < emit->model->file_count; i++) {
        const struct model_file *file = &emit->model->files[i];
        for (size_t j = 0; j < file->service_count; j++) {
            for (size_t k = 0; k < file->services[j].method_count; k++) {
                const struct model_method *method = &file->services[j].methods[k];
                for (size_t r = 0; r < method->route_count; r++) {
                    (void)set_add(emit->arena, &routes, &method->routes[r]);
                }
            }
        }
    }
    return routes;
}

static void write_path(struct openapi *doc, const struct model_route *route)
{
    for (size_t i = 0; i < route->segment_count; i++) {
        const struct model_segment *segment = &route->segments[i];
        text_add(doc->out, segment->literal != NULL ? "/%s" : "/{%s}",
                 segment->literal != NULL ? segment->literal : segment->field_path);
    }
}

/* OpenAPI groups by path. */
static bool same_path(const struct model_route *a, const struct model_route *b)
{
    if (a->segment_count != b->segment_count) {
        return false;
    }
    for (size_t i = 0; i < a->segment_count; i++) {
        const char *left = a->segments[i].literal != NULL ? a->segments[i].literal : a->segments[i].field_path;
        const char *right = b->segments[i].literal != NULL ? b->segments[i].literal : b->segments[i].field_path;
        if ((a->segments[i].literal == NULL) != (b->segments[i].literal == NULL) || strcmp(left, right) != 0) {
            return false;
        }
    }
    return true;
}

static bool is_captured(const struct model_route *route, const char *path)
{
    for (size_t i = 0; i < route->segment_count; i++) {
        if (route->segments[i].field_path != NULL && strcmp(route->segments[i].field_path, path) == 0) {
            return true;
        }
    }
    return false;
}

static void write_parameter(struct openapi *doc, const char *place, const char *name, const struct model_field *field,
                            size_t *count)
{
    text_add(doc->out, "%s          {\"name\": ", (*count)++ == 0 ? "        \"parameters\": [\n" : ",\n");
    text_json_literal(doc->out, name);
    text_add(doc->out, ", \"in\": \"%s\"%s", place, strcmp(place, "path") == 0 ? ", \"required\": true" : "");
    openapi_comment(doc, " ", "description", field->comment);
    text_raw(doc->out, ", \"schema\": ");
    openapi_field(doc, field, "");
    text_raw(doc->out, "}");
}

/* A message's field as a query names it, by both spellings. */
struct query_name {
    const char *proto;
    const char *json;
};

static struct query_name join(struct emit *emit, const struct query_name *parent, const struct model_field *field)
{
    return parent == NULL ? (struct query_name){field->name, field->json_name}
                          : (struct query_name){text_format(emit->arena, "%s.%s", parent->proto, field->name),
                                                text_format(emit->arena, "%s.%s", parent->json, field->json_name)};
}

/* Query parameters: every field that is no capture; messages by their fields, two levels deep. */
static void write_query(struct openapi *doc, const struct model_route *route, const struct model_message *message,
                        const struct query_name *parent, size_t *count)
{
    for (size_t i = 0; i < message->field_count; i++) {
        const struct model_field *field = &message->fields[i];
        const struct query_name name = join(doc->emit, parent, field);
        if (is_captured(route, name.proto) || (field->repeated && field->message != NULL)) {
            continue;
        }
        if (field->message == NULL || model_is_well_known(field->message)) {
            write_parameter(doc, "query", name.json, field, count);
        } else if (parent == NULL) {
            write_query(doc, route, field->message, &name, count);
        }
    }
}

static void write_parameters(struct openapi *doc, const struct model_route *route)
{
    size_t count = 0;
    for (size_t i = 0; i < route->segment_count; i++) {
        if (route->segments[i].field_path != NULL) {
            write_parameter(doc, "path", route->segments[i].field_path, route->segments[i].field, &count);
        }
    }
    if (*route->body == '\0') {
        write_query(doc, route, route->method->input, NULL, &count);
    }
    text_raw(doc->out, count > 0 ? "\n        ],\n" : "");
}

static void write_body(struct openapi *doc, const struct model_route *route)
{
    if (*route->body == '\0') {
        return;
    }
    text_raw(doc->out,
             "        \"requestBody\": {\"required\": true, \"content\": {\"application/json\": {\"schema\": ");
    openapi_message(doc, route->body_field == NULL ? route->method->input : route->body_field->message);
    text_raw(doc->out, "}}},\n");
}

static void write_responses(struct openapi *doc, const struct model_route *route)
{
    bool stream = route->method->server_streaming;
    text_raw(doc->out, "        \"responses\": {\n          \"200\": {\"description\": \"OK\", \"content\": {");
    text_add(doc->out, "\"%s\": {\"schema\": ", stream ? "text/event-stream" : "application/json");
    openapi_message(doc, route->method->output);
    if (stream) {
        text_raw(doc->out, "}, \"application/x-ndjson\": {\"schema\": ");
        openapi_message(doc, route->method->output);
    }
    text_raw(
        doc->out,
        "}}},\n          \"default\": {\"description\": \"An error\", \"content\": {\"application/json\": {\"schema\": "
        "{\"$ref\": \"#/components/schemas/google.rpc.Status\"}}}}\n        }\n      }");
}

/* The first sentence of a comment. */
static const char *summary_of(struct emit *emit, const char *comment)
{
    size_t len = 0;
    while (comment[len] != '\0' && comment[len] != '\n' && !(comment[len] == '.' && comment[len + 1] <= ' ')) {
        len++;
    }
    return text_format(emit->arena, "%.*s", (int)len, comment);
}

static void write_operation(struct openapi *doc, const struct model_route *route)
{
    const struct model_method *method = route->method;
    text_add(doc->out, "      \"%s\": {\n        \"operationId\": \"%s", names_symbol(doc->emit->arena, route->verb),
             method->name);
    if (route->is_additional) {
        text_add(doc->out, "_%td", route - method->routes);
    }
    text_add(doc->out, "\",\n        \"tags\": [\"%s\"]", method->service->name);
    openapi_comment(doc, "\n        ", "summary", summary_of(doc->emit, method->comment));
    openapi_comment(doc, "\n        ", "description", method->comment);
    text_raw(doc->out, ",\n");
    text_raw(doc->out, method->deprecated ? "        \"deprecated\": true,\n" : "");
    write_parameters(doc, route);
    write_body(doc, route);
    write_responses(doc, route);
}

void openapi_paths(struct openapi *doc)
{
    const struct set list = collect_routes(doc->emit);
    bool first = true;
    text_raw(doc->out, "  \"paths\": {");
    for (size_t i = 0; i < list.count; i++) {
        bool seen = false;
        for (size_t j = 0; j < i; j++) {
            seen = seen || same_path(list.items[j], list.items[i]);
        }
        if (seen) {
            continue;
        }
        text_raw(doc->out, first ? "\n    \"" : ",\n    \"");
        write_path(doc, list.items[i]);
        text_raw(doc->out, "\": {\n");
        first = false;
        for (size_t j = i; j < list.count; j++) {
            if (same_path(list.items[j], list.items[i])) {
                text_raw(doc->out, j == i ? "" : ",\n");
                write_operation(doc, list.items[j]);
            }
        }
        text_raw(doc->out, "\n    }");
    }
    text_raw(doc->out, "\n  },\n");
}

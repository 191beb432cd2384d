/* Writes the OpenAPI 3.0.3 document of all services with routes. Also writes the same bytes as a C array, in the folder
 * of the first service.
 *
 * The emitter writes the paths first, and records each message and enum that they refer to. It then writes the schemas
 * of these types, which may refer to more types. Without the option openapi=FILE, or without a route, it writes
 * nothing. Nothing fails here, because the model has been checked. */
#include <ctype.h>
#include <string.h>

#include "tools/generator/emit.h"
#include "tools/generator/names.h"
#include "tools/generator/set.h"
#include "tools/generator/text.h"

struct openapi {
    struct emit *emit;
    struct buf *out;
    /* The types that the document refers to, in the order of their first use. */
    struct set messages;
    struct set enums;
};

/* ---- schemas ---- */

/* Each function whose name ends with `_schema` returns the members of a schema, without braces. */

static const char *scalar_schema(enum model_type type)
{
    switch (type) {
    case TYPE_DOUBLE: return "\"type\": \"number\", \"format\": \"double\"";
    case TYPE_FLOAT: return "\"type\": \"number\", \"format\": \"float\"";
    case TYPE_INT64:
    case TYPE_SFIXED64:
    case TYPE_SINT64: return "\"type\": \"string\", \"format\": \"int64\"";
    case TYPE_UINT64:
    case TYPE_FIXED64: return "\"type\": \"string\", \"format\": \"uint64\"";
    case TYPE_INT32:
    case TYPE_SFIXED32:
    case TYPE_SINT32: return "\"type\": \"integer\", \"format\": \"int32\"";
    case TYPE_UINT32:
    case TYPE_FIXED32: return "\"type\": \"integer\", \"format\": \"int64\", \"minimum\": 0, \"maximum\": 4294967295";
    case TYPE_BOOL: return "\"type\": \"boolean\"";
    case TYPE_BYTES: return "\"type\": \"string\", \"format\": \"byte\"";
    default: return "\"type\": \"string\"";
    }
}

static const char *well_known_schema(const struct model_message *message)
{
    static const struct {
        const char *name;
        const char *schema;
    } schemas[] = {
        {"Timestamp", "\"type\": \"string\", \"format\": \"date-time\""},
        {"Duration", "\"type\": \"string\", \"pattern\": \"^-?[0-9]+(\\\\.[0-9]{1,9})?s$\", \"example\": \"1.5s\""},
        {"FieldMask", "\"type\": \"string\", \"example\": \"firstField,secondField.innerField\""},
        {"Any",
         "\"type\": \"object\", \"properties\": {\"@type\": {\"type\": \"string\"}}, \"additionalProperties\": true"},
        {"Empty", "\"type\": \"object\""},
    };

    for (size_t i = 0; i < sizeof(schemas) / sizeof(schemas[0]); i++) {
        if (strcmp(schemas[i].name, message->name) == 0) {
            return schemas[i].schema;
        }
    }

    /* The other well-known types are wrappers of one value. */
    return scalar_schema(message->fields[0].type);
}

/* Returns the member `"$ref": …`, and adds the type to those whose schemas the document needs. */
static const char *reference_schema(struct openapi *doc, struct set *needed, const void *type, const char *full_name)
{
    (void)set_add(doc->emit->arena, needed, type);
    return text_format(doc->emit->arena, "\"$ref\": \"#/components/schemas/%s\"", full_name);
}

/* A well-known type is written in place, and another message as a reference. */
static const char *message_schema(struct openapi *doc, const struct model_message *message)
{
    if (model_is_well_known(message)) {
        return well_known_schema(message);
    }
    return reference_schema(doc, &doc->messages, message, message->full_name);
}

/* The schema of one value of the field, even if the field is a list. */
static const char *value_schema(struct openapi *doc, const struct model_field *field)
{
    if (field->message != NULL) {
        return message_schema(doc, field->message);
    }
    if (field->enumeration != NULL) {
        return reference_schema(doc, &doc->enums, field->enumeration, field->enumeration->full_name);
    }
    return scalar_schema(field->type);
}

static const char *field_schema(struct openapi *doc, const struct model_field *field)
{
    if (field->is_map) {
        return text_format(doc->emit->arena, "\"type\": \"object\", \"additionalProperties\": {%s}",
                           value_schema(doc, &field->message->fields[1]));
    }
    if (field->repeated) {
        return text_format(doc->emit->arena, "\"type\": \"array\", \"items\": {%s}", value_schema(doc, field));
    }
    return value_schema(doc, field);
}

static bool is_wrapper(const struct model_field *field)
{
    return !field->repeated && field->message != NULL &&
           strcmp(field->message->file->name, "google/protobuf/wrappers.proto") == 0;
}

static bool is_reference(const char *schema)
{
    return strncmp(schema, "\"$ref\"", strlen("\"$ref\"")) == 0;
}

/* Comments name fields between backticks, as the .proto file spells them: `silo_id`. In JSON, it is `siloId`. */
static const char *spell_as_json(struct openapi *doc, const char *comment)
{
    char *text = text_format(doc->emit->arena, "%s", comment);
    char *out = text;
    bool is_quoted = false;
    for (const char *at = comment; *at != '\0'; at++) {
        if (*at == '`') {
            is_quoted = !is_quoted;
        }

        if (is_quoted && *at == '_' && islower((unsigned char)at[1])) {
            at++;
            *out++ = (char)toupper((unsigned char)*at);
        } else {
            *out++ = *at;
        }
    }

    *out = '\0';
    return text;
}

/* Writes a comma, `indent` and the comment as the member `name`. Writes nothing if the comment is empty. */
static void write_comment(struct openapi *doc, const char *indent, const char *name, const char *comment)
{
    if (*comment != '\0') {
        text_add(doc->out, ",%s\"%s\": ", indent, name);
        text_json_literal(doc->out, spell_as_json(doc, comment));
    }
}

/* Writes the schema of a message's field, with its comment. If "left out" differs from 0 or false, the field is
 * nullable, because a generated client could otherwise not leave it out. */
static void write_property(struct openapi *doc, const struct model_field *field)
{
    const char *schema = field_schema(doc, field);
    const bool is_nullable = field->is_optional || is_wrapper(field);

    /* Readers ignore the members beside $ref, so further members need a schema around it. No other schema gets allOf,
     * because generators take that for inheritance. */
    if (is_reference(schema) && (is_nullable || *field->comment != '\0')) {
        text_add(doc->out, "{\"allOf\": [{%s}]", schema);
    } else {
        text_add(doc->out, "{%s", schema);
    }

    if (is_nullable) {
        text_raw(doc->out, ", \"nullable\": true");
    }
    write_comment(doc, " ", "description", field->comment);
    text_raw(doc->out, "}");
}

static void write_message(struct openapi *doc, const struct model_message *message)
{
    text_add(doc->out, "      \"%s\": {\n        \"type\": \"object\"", message->full_name);
    write_comment(doc, "\n        ", "description", message->comment);
    if (message->field_count == 0) {
        text_raw(doc->out, "\n      }");
        return;
    }

    text_raw(doc->out, ",\n        \"properties\": {\n");
    for (size_t i = 0; i < message->field_count; i++) {
        text_raw(doc->out, "          ");
        text_json_literal(doc->out, message->fields[i].json_name);
        text_raw(doc->out, ": ");
        write_property(doc, &message->fields[i]);
        text_raw(doc->out, i + 1 < message->field_count ? ",\n" : "\n        }\n      }");
    }
}

static void add_value_comments(struct openapi *doc, const struct model_enum *enumeration)
{
    struct buf text = BUF_INIT;
    text_raw(&text, enumeration->comment);
    for (size_t i = 0; i < enumeration->value_count; i++) {
        if (*enumeration->values[i].comment != '\0') {
            text_add(&text, "%s%s: %s", text.len > 0 ? "\n" : "", enumeration->values[i].name,
                     enumeration->values[i].comment);
        }
    }
    text_add(&text, "%c", '\0');

    write_comment(doc, "\n        ", "description", (const char *)text.data);
    buf_deinit(&text);
}

static void write_enum(struct openapi *doc, const struct model_enum *enumeration)
{
    text_add(doc->out, "      \"%s\": {\n        \"type\": \"string\",\n        \"enum\": [", enumeration->full_name);
    for (size_t i = 0; i < enumeration->value_count; i++) {
        text_add(doc->out, "%s\"%s\"", i == 0 ? "" : ", ", enumeration->values[i].name);
    }
    text_raw(doc->out, "]");
    add_value_comments(doc, enumeration);
    text_raw(doc->out, "\n      }");
}

/* Writes `"components": {…}` with all that the paths refer to, and all that these schemas refer to. */
static void write_schemas(struct openapi *doc)
{
    text_raw(doc->out, "  \"components\": {\n    \"securitySchemes\": {\n"
                       "      \"token\": {\"type\": \"http\", \"scheme\": \"bearer\"}\n    },\n    \"schemas\": {\n");

    /* write_message may add to both sets while this loop runs. */
    for (size_t i = 0; i < doc->messages.count; i++) {
        write_message(doc, doc->messages.items[i]);
        text_raw(doc->out, ",\n");
    }
    for (size_t i = 0; i < doc->enums.count; i++) {
        write_enum(doc, doc->enums.items[i]);
        text_raw(doc->out, ",\n");
    }

    text_raw(
        doc->out,
        "      \"google.rpc.Status\": {\n        \"type\": \"object\",\n"
        "        \"description\": \"The error of a call.\",\n        \"properties\": {\n"
        "          \"code\": {\"type\": \"integer\", \"format\": \"int32\", \"description\": \"A google.rpc.Code.\"},\n"
        "          \"message\": {\"type\": \"string\", \"description\": \"For people.\"},\n"
        "          \"details\": {\"type\": \"array\", \"items\": {\"type\": \"object\", \"properties\": "
        "{\"@type\": {\"type\": \"string\"}}, \"additionalProperties\": true}, \"description\": "
        "\"google.rpc.ErrorInfo, "
        "BadRequest, RetryInfo.\"}\n        }\n      }\n    }\n  }\n");
}

/* ---- paths ---- */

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
        if (segment->literal != NULL) {
            text_add(doc->out, "/%s", segment->literal);
        } else {
            text_add(doc->out, "/{%s}", segment->field_path);
        }
    }
}

/* Ignores the verbs, because OpenAPI groups operations by path. */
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
    text_raw(doc->out, *count == 0 ? "        \"parameters\": [\n" : ",\n");
    (*count)++;

    text_raw(doc->out, "          {\"name\": ");
    text_json_literal(doc->out, name);
    text_add(doc->out, ", \"in\": \"%s\"%s", place, strcmp(place, "path") == 0 ? ", \"required\": true" : "");

    write_comment(doc, " ", "description", field->comment);
    text_add(doc->out, ", \"schema\": {%s}}", field_schema(doc, field));
}

/* The dotted name of a field in a query string, in the spellings of the .proto file and of JSON. */
struct query_name {
    const char *proto;
    const char *json;
};

static struct query_name query_name_of(struct emit *emit, const struct query_name *parent,
                                       const struct model_field *field)
{
    if (parent == NULL) {
        return (struct query_name){field->name, field->json_name};
    }
    return (struct query_name){text_format(emit->arena, "%s.%s", parent->proto, field->name),
                               text_format(emit->arena, "%s.%s", parent->json, field->json_name)};
}

/* Writes a query parameter for each field that the path does not capture. An inner message gets one for each of its
 * fields. Messages below that second level are left out. So is a field whose comment begins with "gRPC only". */
static void write_query(struct openapi *doc, const struct model_route *route, const struct model_message *message,
                        const struct query_name *parent, size_t *count)
{
    for (size_t i = 0; i < message->field_count; i++) {
        const struct model_field *field = &message->fields[i];
        const struct query_name name = query_name_of(doc->emit, parent, field);
        if (is_captured(route, name.proto) || (field->repeated && field->message != NULL) ||
            model_is_marked(field, "gRPC only")) {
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

    if (count > 0) {
        text_raw(doc->out, "\n        ],\n");
    }
}

static void write_body(struct openapi *doc, const struct model_route *route)
{
    if (*route->body == '\0') {
        return;
    }

    const struct model_message *body = route->body_field == NULL ? route->method->input : route->body_field->message;
    text_add(
        doc->out,
        "        \"requestBody\": {\"required\": true, \"content\": {\"application/json\": {\"schema\": {%s}}}},\n",
        message_schema(doc, body));
}

static void write_responses(struct openapi *doc, const struct model_route *route)
{
    const char *schema = message_schema(doc, route->method->output);
    bool stream = route->method->server_streaming;

    text_raw(doc->out, "        \"responses\": {\n          \"200\": {\"description\": \"OK\", \"content\": {");
    text_add(doc->out, "\"%s\": {\"schema\": {%s}", stream ? "text/event-stream" : "application/json", schema);
    if (stream) {
        text_add(doc->out, "}, \"application/x-ndjson\": {\"schema\": {%s}", schema);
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
    write_comment(doc, "\n        ", "summary", summary_of(doc->emit, method->comment));
    write_comment(doc, "\n        ", "description", method->comment);
    text_raw(doc->out, ",\n");
    if (method->deprecated) {
        text_raw(doc->out, "        \"deprecated\": true,\n");
    }

    write_parameters(doc, route);
    write_body(doc, route);
    write_responses(doc, route);
}

/* Writes `"paths": {…},` for all services of the files to generate. */
static void write_paths(struct openapi *doc)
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

/* ---- the document ---- */

/* Returns the first service with routes in the files to generate, or NULL. The document is named after it. */
static const struct model_service *main_service(const struct model *model)
{
    for (size_t i = 0; i < model->file_count; i++) {
        const struct model_file *file = &model->files[i];
        for (size_t j = 0; file->generate && j < file->service_count; j++) {
            for (size_t k = 0; k < file->services[j].method_count; k++) {
                if (file->services[j].methods[k].route_count > 0) {
                    return &file->services[j];
                }
            }
        }
    }
    return NULL;
}

static void write_head(struct openapi *doc, const struct model_service *service)
{
    const char *version = strrchr(service->file->package, '.');
    text_raw(doc->out, "{\n  \"openapi\": \"3.0.3\",\n  \"info\": {\n    \"title\": ");
    text_json_literal(doc->out, service->full_name);
    write_comment(doc, "\n    ", "version", version == NULL ? "v1" : version + 1);
    write_comment(doc, "\n    ", "description", service->comment);

    text_raw(doc->out, "\n  },\n  \"servers\": [{\"url\": \"/\"}],\n");

    /* The empty requirement is for servers without credentials, which serve everybody. */
    text_raw(doc->out, "  \"security\": [{\"token\": []}, {}],\n");
}

static void write_array(struct emit *emit, const struct model_service *service, const struct buf *document)
{
    const char *slash = strrchr(service->file->name, '/');
    const char *dir = "";
    if (slash != NULL) {
        dir = text_format(emit->arena, "%.*s", (int)(slash - service->file->name + 1), service->file->name);
    }

    const char *prefix = "openapi";
    if (*service->file->package != '\0') {
        prefix = text_format(emit->arena, "%s_openapi", names_snake(emit->arena, service->file->package));
    }

    const char *path = text_format(emit->arena, "%sopenapi.h", dir);
    const char *guard = names_constant(emit->arena, path);
    struct buf *header = emit_open(emit, path);
    text_add(
        header,
        "/* The OpenAPI document. Generated by protoc-gen-qvt. */\n#ifndef %s\n#define %s\n\n#include <stddef.h>\n\n"
        "#ifdef __cplusplus\nextern \"C\" {\n#endif\n\n"
        "/* JSON, not terminated. */\nextern const unsigned char %s[];\nextern const size_t %s_len;\n\n",
        guard, guard, prefix, prefix);
    emit_close_header(header);

    struct buf *source = emit_open(emit, text_format(emit->arena, "%sopenapi.c", dir));
    text_add(source, "/* Generated by protoc-gen-qvt. */\n#include \"%s\"\n\nconst unsigned char %s[] = {", path,
             prefix);
    for (size_t i = 0; i < document->len; i++) {
        text_add(source, "%s%u,", i % 24 == 0 ? "\n    " : "", document->data[i]);
    }
    text_add(source, "\n};\nconst size_t %s_len = sizeof(%s);\n", prefix, prefix);
}

void emit_openapi(struct emit *emit)
{
    const struct model_service *service = main_service(emit->model);
    if (emit->openapi == NULL || service == NULL) {
        return;
    }

    struct openapi doc = {.emit = emit, .out = emit_open(emit, emit->openapi)};
    write_head(&doc, service);
    write_paths(&doc);
    write_schemas(&doc);
    text_raw(doc.out, "}\n");

    write_array(emit, service, doc.out);
}

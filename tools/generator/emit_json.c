/* The kind `json`: the tables from which the HTTP gateway serves a contract.
 *
 *   <proto>.json.{h,c}       each message, for json/message.h
 *   <proto>.bindings.{h,c}   each method with its messages and a function that calls its handler, for json/binding.h
 *   <proto>.routes.{h,c}     the routes of each service, in the order in which the gateway tries them, for json/route.h
 *
 * A pair of files that would be empty is not written. Nothing fails here, because the model has been checked. */
#include "tools/generator/emit.h"
#include "tools/generator/names.h"
#include "tools/generator/text.h"

/* ---- messages ---- */

static const char *list_name(struct emit *emit, const struct model_file *file)
{
    return names_symbol(emit->arena, names_file(emit->arena, file->name, "_json_types"));
}

static bool has_required(const struct model_message *message)
{
    for (size_t i = 0; i < message->field_count; i++) {
        if (message->fields[i].presence == PRESENCE_ALWAYS) {
            return true;
        }
    }
    return false;
}

static void define_field(struct emit *emit, struct buf *out, const struct model_field *field)
{
    text_add(out, "    {%s, %s, ", text_c_quoted(emit->arena, field->json_name),
             text_c_quoted_member(emit->arena, field->json_name));

    const struct model_message *held = model_held_message(field);
    if (held != NULL) {
        text_add(out, "&%s_json_type, ", held->snake);
    } else {
        text_raw(out, "NULL, ");
    }

    if (field->oneof != NULL && !field->oneof->synthetic) {
        text_add(out, "\"%s\"},\n", field->oneof->name);
    } else {
        text_raw(out, "NULL},\n");
    }
}

static void define_message(struct emit *emit, struct buf *out, const struct model_message *message)
{
    const char *table = "NULL";
    if (message->field_count > 0) {
        const struct model_field **fields = model_sort_fields(emit->arena, message);
        table = text_format(emit->arena, "%s_fields", message->snake);
        text_add(out, "static const struct json_field %s[] = {\n", table);
        for (size_t i = 0; i < message->field_count; i++) {
            define_field(emit, out, fields[i]);
        }
        text_raw(out, "};\n");
    }

    text_add(out, "const struct json_message_type %s_json_type = {\n    &%s__descriptor, %s, %s, NULL, NULL};\n\n",
             message->snake, message->c_lower, table, has_required(message) ? "true" : "false");
}

static void emit_types(struct emit *emit, const struct model_file *file)
{
    if (file->message_count == 0) {
        return;
    }

    const char *head =
        text_format(emit->arena, "#include \"json/message.h\"\n%s", emit_includes(emit, file, ".pb-c.h", true));
    const char *includes =
        text_format(emit->arena, "#include \"json/well_known.h\"\n%s", emit_includes(emit, file, ".json.h", false));
    struct buf *header = emit_open_header(emit, file, "json", "Messages for JSON.", head);
    struct buf *source = emit_open_source(emit, file, "json", includes);

    struct buf list = BUF_INIT;
    for (size_t i = 0; i < file->message_count; i++) {
        const struct model_message *message = &file->messages[i];
        if (!message->map_entry) {
            text_add(header, "extern const struct json_message_type %s_json_type;\n", message->snake);
            define_message(emit, source, message);
            text_add(&list, "    &%s_json_type,\n", message->snake);
        }
    }
    text_add(source, "const struct json_message_type *const %s[] = {\n%.*s    NULL,\n};\n", list_name(emit, file),
             (int)list.len, (const char *)list.data);
    buf_deinit(&list);

    text_add(header,
             "\n/* Every message of the file, for json_type_find; ends with NULL. */\n"
             "extern const struct json_message_type *const %s[];\n\n",
             list_name(emit, file));
    emit_close_header(header);
}

/* ---- bindings ---- */

static const char refuse_source[] =
    "static void refuse(qvt_rpc_unary *unary, const char *method)\n"
    "{\n"
    "    qvt_error error;\n"
    "    (void)qvt_error_set(&error, QVT_UNIMPLEMENTED, NULL, \"method %s is not implemented\", method);\n"
    "    qvt_rpc_unary_fail(unary, &error);\n"
    "}\n\n";

static const char *dispatch_name(struct emit *emit, const struct model_method *method)
{
    return text_format(emit->arena, "dispatch_%s__%s", names_snake(emit->arena, method->service->name), method->snake);
}

static void define_dispatch(struct emit *emit, struct buf *out, const struct model_method *method)
{
    text_add(out,
             "static void %s(const void *handlers, void *self, qvt_rpc_unary *unary,\n    const ProtobufCMessage "
             "*request)\n{\n",
             dispatch_name(emit, method));
    text_add(out, "    const %s_handlers *typed = handlers;\n", method->service->snake);
    text_add(out, "    if (typed->%s == NULL) {\n        refuse(unary, \"%s\");\n        return;\n    }\n",
             method->member, method->name);
    text_add(out, "    typed->%s(self, unary, (const %s *)request);\n}\n\n", method->member, method->input->c_type);
}

static void define_service(struct emit *emit, struct buf *out, const struct model_service *service)
{
    for (size_t i = 0; i < service->method_count; i++) {
        if (emit_is_unary(&service->methods[i])) {
            define_dispatch(emit, out, &service->methods[i]);
        }
    }

    text_add(out, "const struct json_binding %s_bindings[] = {\n", service->snake);
    for (size_t i = 0; i < service->method_count; i++) {
        const struct model_method *method = &service->methods[i];
        const char *dispatch = "NULL";
        if (emit_is_unary(method)) {
            dispatch = dispatch_name(emit, method);
        }
        text_add(out, "    {&%s_methods[%zu],\n     &%s_json_type,\n     &%s_json_type,\n     %s},\n", service->snake,
                 i, method->input->snake, method->output->snake, dispatch);
    }
    text_raw(out, "};\n\n");
}

static void emit_bindings(struct emit *emit, const struct model_file *file)
{
    bool has_unary = false, has_method = false;
    for (size_t i = 0; i < file->service_count; i++) {
        for (size_t j = 0; j < file->services[i].method_count; j++) {
            has_method = true;
            has_unary = has_unary || emit_is_unary(&file->services[i].methods[j]);
        }
    }
    if (!has_method) {
        return;
    }

    const char *includes =
        text_format(emit->arena, "#include \"%s\"\n#include \"%s\"\n#include \"json/well_known.h\"\n%s",
                    names_file(emit->arena, file->name, ".methods.h"), names_file(emit->arena, file->name, ".server.h"),
                    emit_includes(emit, file, ".json.h", file->message_count > 0));
    struct buf *header =
        emit_open_header(emit, file, "bindings", "Services as tables.", "#include \"json/binding.h\"\n");
    struct buf *source = emit_open_source(emit, file, "bindings", includes);

    if (has_unary) {
        text_raw(source, refuse_source);
    }
    for (size_t i = 0; i < file->service_count; i++) {
        const struct model_service *service = &file->services[i];
        if (service->method_count > 0) {
            text_add(header,
                     "/* In the order of %s.methods. */\nextern const struct json_binding %s_bindings[%zu];\n\n",
                     service->full_name, service->snake, service->method_count);
            define_service(emit, source, service);
        }
    }
    emit_close_header(header);
}

/* ---- routes ---- */

/* The result is negative if the gateway tries `a` first. At the first segment where one route has a literal and the
 * other a capture, the literal wins. Routes of different lengths never match the same path. They are compared by length
 * only to make the order total. */
static int compare_routes(const struct model_route *a, const struct model_route *b)
{
    for (size_t i = 0; i < a->segment_count && i < b->segment_count; i++) {
        int left = a->segments[i].literal == NULL;
        int right = b->segments[i].literal == NULL;
        if (left != right) {
            return left - right;
        }
    }
    return (a->segment_count > b->segment_count) - (a->segment_count < b->segment_count);
}

static size_t sort_routes(const struct model_service *service, const struct model_route **sorted)
{
    size_t count = 0;
    for (size_t i = 0; i < service->method_count; i++) {
        for (size_t j = 0; j < service->methods[i].route_count; j++) {
            size_t at = count++;
            for (; at > 0 && compare_routes(&service->methods[i].routes[j], sorted[at - 1]) < 0; at--) {
                sorted[at] = sorted[at - 1];
            }
            sorted[at] = &service->methods[i].routes[j];
        }
    }
    return count;
}

static void define_table(struct emit *emit, struct buf *out, const struct model_service *service, size_t total)
{
    const struct model_route **sorted = text_alloc(emit->arena, total * sizeof(*sorted));
    size_t count = sort_routes(service, sorted);

    for (size_t i = 0; i < count; i++) {
        text_add(out, "static const struct json_segment %s_segments_%zu[] = {\n", service->snake, i);
        for (size_t j = 0; j < sorted[i]->segment_count; j++) {
            const struct model_segment *segment = &sorted[i]->segments[j];
            if (segment->literal != NULL) {
                text_add(out, "    {\"%s\", NULL},\n", segment->literal);
            } else {
                text_add(out, "    {NULL, \"%s\"},\n", segment->field_path);
            }
        }
        text_raw(out, "};\n\n");
    }

    text_add(out, "static const struct json_route %s_route_list[] = {\n", service->snake);
    for (size_t i = 0; i < count; i++) {
        text_add(out, "    {JSON_VERB_%s, \"%s\",\n     %s_segments_%zu, %zu, %zu, ", sorted[i]->verb, sorted[i]->text,
                 service->snake, i, sorted[i]->segment_count, sorted[i]->method->index);
        if (*sorted[i]->body != '\0') {
            text_add(out, "\"%s\"},\n", sorted[i]->body);
        } else {
            text_raw(out, "NULL},\n");
        }
    }
    text_add(out, "};\n\nconst struct json_routes %s_routes = {%s_route_list, %zu};\n\n", service->snake,
             service->snake, count);
}

static size_t count_routes(const struct model_service *service)
{
    size_t total = 0;
    for (size_t i = 0; i < service->method_count; i++) {
        total += service->methods[i].route_count;
    }
    return total;
}

static void emit_routes(struct emit *emit, const struct model_file *file)
{
    size_t total = 0;
    for (size_t i = 0; i < file->service_count; i++) {
        total += count_routes(&file->services[i]);
    }
    if (total == 0) {
        return;
    }

    struct buf *header = emit_open_header(emit, file, "routes", "HTTP routes.", "#include \"json/route.h\"\n");
    struct buf *source = emit_open_source(emit, file, "routes", "");
    for (size_t i = 0; i < file->service_count; i++) {
        const struct model_service *service = &file->services[i];
        if (count_routes(service) > 0) {
            text_add(header,
                     "/* The HTTP routes of %s; `method` is the index in its methods and bindings. */\n"
                     "extern const struct json_routes %s_routes;\n\n",
                     service->full_name, service->snake);
            define_table(emit, source, service, count_routes(service));
        }
    }
    emit_close_header(header);
}

void emit_json(struct emit *emit, const struct model_file *file)
{
    emit_bindings(emit, file);
    emit_types(emit, file);
    emit_routes(emit, file);
}

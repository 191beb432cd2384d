/* <proto>.json.{h,c}: the tables of json/type.h for every message. */
#include "tools/generator/emit.h"
#include "tools/generator/names.h"
#include "tools/generator/text.h"

static const char *list_name(struct emit *emit, const struct model_file *file)
{
    return names_symbol(emit->arena, names_file(emit->arena, file->name, "_json_types"));
}

/* The message that a field holds, or that the values of a map are; NULL: none. */
static const struct model_message *held_by(const struct model_field *field)
{
    return field->is_map ? field->message->fields[1].message : field->message;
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

static void define_message(struct emit *emit, struct buf *out, const struct model_message *message)
{
    const struct model_field **fields = model_sort_fields(emit->arena, message);
    if (message->field_count > 0) {
        text_add(out, "static const struct json_field %s_fields[] = {\n", message->snake);
    }
    for (size_t i = 0; i < message->field_count; i++) {
        const struct model_message *held = held_by(fields[i]);
        bool has_oneof = fields[i]->oneof != NULL && !fields[i]->oneof->synthetic;
        text_add(out, "    {%s, %s, ", text_c_quoted(emit->arena, fields[i]->json_name),
                 text_c_quoted_member(emit->arena, fields[i]->json_name));
        text_add(out, held != NULL ? "&%s_json_type, " : "NULL, ", held != NULL ? held->snake : "");
        text_add(out, has_oneof ? "\"%s\"},\n" : "NULL},\n", has_oneof ? fields[i]->oneof->name : "");
    }
    text_add(out, "%sconst struct json_message_type %s_json_type = {\n    &%s__descriptor, ",
             message->field_count > 0 ? "};\n" : "", message->snake, message->c_lower);
    text_add(out, "%s%s, %s, NULL, NULL};\n\n", message->field_count > 0 ? message->snake : "",
             message->field_count > 0 ? "_fields" : "NULL", has_required(message) ? "true" : "false");
}

void emit_json(struct emit *emit, const struct model_file *file)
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

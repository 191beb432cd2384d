/* <proto>.fields.h: field numbers and enums as C constants, for code that reads or writes the wire format itself.
 *
 *   field `port` of `SiloInfo`              SILO_INFO_FIELD_PORT
 *   value `ACTIVE` of `enum SiloStatus`     SILO_STATUS_ACTIVE, in `enum proto_silo_status`
 *   an array that this enum indexes         has SILO_STATUS_ARRAY_SIZE elements
 *
 * The names leave out the package. If two names of one package are the same in C, the run fails with an error. */
#include <stdlib.h>
#include <string.h>

#include "base/minmax.h"
#include "tools/generator/emit.h"
#include "tools/generator/names.h"
#include "tools/generator/text.h"

static const char map_entry_file[] = "map_entry.fields.h";

const char *emit_short_name(struct arena *arena, const struct model_file *file, const char *full_name)
{
    size_t package_len = strlen(file->package);
    return names_snake(arena, full_name + package_len + (package_len > 0));
}

const char *emit_field_constant(struct arena *arena, const struct model_field *field)
{
    const char *message = emit_short_name(arena, field->parent->file, field->parent->full_name);
    return names_constant(arena, text_format(arena, "%s_field_%s", message, names_snake(arena, field->name)));
}

const char *emit_enum_tag(struct arena *arena, const struct model_enum *type)
{
    return text_format(arena, "proto_%s", emit_short_name(arena, type->file, type->full_name));
}

/* The constant begins with the name of the enum exactly once, even if the value's own name begins with it. */
static const char *value_constant(struct arena *arena, const struct model_enum *type,
                                  const struct model_enum_value *value)
{
    const char *prefix = text_format(arena, "%s_", names_snake(arena, type->name));
    const char *name = names_symbol(arena, value->name);
    if (strncmp(name, prefix, strlen(prefix)) == 0) {
        name += strlen(prefix);
    }

    return names_constant(arena,
                          text_format(arena, "%s_%s", emit_short_name(arena, type->file, type->full_name), name));
}

static const char *size_constant(struct arena *arena, const struct model_enum *type)
{
    return names_constant(arena,
                          text_format(arena, "%s_array_size", emit_short_name(arena, type->file, type->full_name)));
}

/* A C name that a header will declare, and the declaration in the schema that it comes from. */
struct symbol {
    const char *c_name;
    const char *scope; /* the full name of the message or enum */
    const char *name;  /* the field or value; "" for the enum itself */
    const struct model_file *file;
    int line;
};

static void add_symbol(struct buf *symbols, struct symbol symbol)
{
    text_require(buf_append(symbols, &symbol, sizeof(symbol)));
}

static void collect_symbols(struct arena *arena, struct buf *symbols, const struct model_file *file)
{
    for (size_t at = 0; at < file->enum_count; at++) {
        const struct model_enum *type = &file->enums[at];
        add_symbol(symbols, (struct symbol){emit_enum_tag(arena, type), type->full_name, "", file, type->line});
        add_symbol(symbols, (struct symbol){size_constant(arena, type), type->full_name, "", file, type->line});
        for (size_t i = 0; i < type->value_count; i++) {
            const char *constant = value_constant(arena, type, &type->values[i]);
            add_symbol(symbols, (struct symbol){constant, type->full_name, type->values[i].name, file, type->line});
        }
    }

    for (size_t at = 0; at < file->message_count; at++) {
        const struct model_message *type = &file->messages[at];
        for (size_t i = 0; i < type->field_count && !type->map_entry; i++) {
            const struct model_field *field = &type->fields[i];
            add_symbol(symbols, (struct symbol){emit_field_constant(arena, field), type->full_name, field->name, file,
                                                field->line});
        }
    }
}

static int compare_symbols(const void *left, const void *right)
{
    const struct symbol *a = left, *b = right;
    int order = strcmp(a->file->package, b->file->package);
    if (order != 0) {
        return order;
    }
    return strcmp(a->c_name, b->c_name);
}

void emit_check_fields(struct model *model)
{
    struct buf all = BUF_INIT;
    for (size_t i = 0; i < model->file_count; i++) {
        if (model->files[i].generate) {
            collect_symbols(model->arena, &all, &model->files[i]);
        }
    }

    struct symbol *symbols = (void *)all.data;
    size_t count = all.len / sizeof(*symbols);
    if (count > 0) {
        qsort(symbols, count, sizeof(*symbols), compare_symbols);
    }

    for (size_t i = 1; i < count; i++) {
        const struct symbol *a = &symbols[i - 1], *b = &symbols[i];
        if (compare_symbols(a, b) == 0) {
            model_error(model, b->file, b->line, "%s%s%s and %s%s%s have the same name in C: %s", a->scope,
                        *a->name == '\0' ? "" : ".", a->name, b->scope, *b->name == '\0' ? "" : ".", b->name,
                        b->c_name);
        }
    }

    buf_deinit(&all);
}

/* The array size is a macro and not a value of the enum, so that a switch needs no case for it. */
static void declare_enum(struct arena *arena, struct buf *out, const struct model_enum *type)
{
    long long highest = 0;
    text_add(out, "enum %s {\n", emit_enum_tag(arena, type));
    for (size_t i = 0; i < type->value_count; i++) {
        text_add(out, "    %s = %d,\n", value_constant(arena, type, &type->values[i]), (int)type->values[i].number);
        highest = max_i64(highest, type->values[i].number);
    }
    text_add(out, "};\n#define %s %lldu\n\n", size_constant(arena, type), highest + 1);
}

static void declare_fields(struct arena *arena, struct buf *out, const struct model_message *message)
{
    const struct model_field **fields = model_sort_fields(arena, message);
    text_add(out, "/* %s */\nenum {\n", message->full_name);
    for (size_t i = 0; i < message->field_count; i++) {
        text_add(out, "    %s = %d,\n", emit_field_constant(arena, fields[i]), (int)fields[i]->number);
    }
    text_raw(out, "};\n\n");
}

/* The entries of all maps have the same two fields, so a run writes this header once. */
static void write_map_entry(struct emit *emit)
{
    for (size_t i = 0; i < emit->file_count; i++) {
        if (strcmp(emit->files[i].name, map_entry_file) == 0) {
            return;
        }
    }

    text_raw(emit_open(emit, map_entry_file),
             "/* The fields of an entry of any map. Generated by protoc-gen-qvt. */\n"
             "#ifndef MAP_ENTRY_FIELDS_H\n#define MAP_ENTRY_FIELDS_H\n\n"
             "enum {\n    MAP_ENTRY_FIELD_KEY = 1,\n    MAP_ENTRY_FIELD_VALUE = 2,\n};\n\n#endif\n");
}

void emit_fields(struct emit *emit, const struct model_file *file)
{
    bool has_fields = false, has_map = false;
    for (size_t i = 0; i < file->message_count; i++) {
        has_fields = has_fields || file->messages[i].field_count > 0;
        has_map = has_map || file->messages[i].map_entry;
    }
    if (!has_fields && file->enum_count == 0) {
        return;
    }

    const char *includes = "";
    if (has_map) {
        write_map_entry(emit);
        includes = text_format(emit->arena, "#include \"%s\"\n", map_entry_file);
    }

    struct buf *out = emit_open_header(emit, file, "fields", "Field numbers and enums.", includes);
    for (size_t i = 0; i < file->enum_count; i++) {
        declare_enum(emit->arena, out, &file->enums[i]);
    }
    for (size_t i = 0; i < file->message_count; i++) {
        if (file->messages[i].field_count > 0 && !file->messages[i].map_entry) {
            declare_fields(emit->arena, out, &file->messages[i]);
        }
    }
    emit_close_header(out);
}

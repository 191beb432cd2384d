#include "qvtctl/cli/output/columns.h"

#include <inttypes.h>

#include "base/check.h"
#include "qvtctl/cli/output/show.h"

static void add_value(struct text_table *table, const ProtobufCFieldDescriptor *field, const void *value)
{
    char room[SHOW_TIME_MAX];
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING: table_add_text(table, *(char *const *)value); break;
    case PROTOBUF_C_TYPE_UINT32: table_add_format(table, "%" PRIu32, *(const uint32_t *)value); break;
    case PROTOBUF_C_TYPE_UINT64: table_add_format(table, "%" PRIu64, *(const uint64_t *)value); break;
    case PROTOBUF_C_TYPE_BOOL: table_add_text(table, *(const protobuf_c_boolean *)value ? "yes" : ""); break;
    case PROTOBUF_C_TYPE_ENUM: table_add_text(table, show_enum(field->descriptor, *(const int *)value, room)); break;
    default:
        QVT_ASSERT(field->descriptor == &google__protobuf__timestamp__descriptor);
        table_add_text(table, show_time(*(const void *const *)value, room));
    }
}

static void add_cell(struct text_table *table, const struct column *column, const ProtobufCMessage *row)
{
    if (column->field == NULL) {
        column->cell(table, row);
        return;
    }

    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(row->descriptor, column->field);
    QVT_ASSERT(field != NULL);
    const void *value = (const char *)row + field->offset;
    if (column->cell != NULL) {
        column->cell(table, value);
    } else {
        add_value(table, field, value);
    }
}

void columns_add_age(struct text_table *table, const void *time)
{
    table_add_age(table, *(const void *const *)time);
}

struct text_table columns_make_table(const struct column *columns, const void *rows, size_t count)
{
    const struct column *shown[TABLE_COLUMNS_MAX];
    const char *header[TABLE_COLUMNS_MAX];
    size_t width = 0;
    for (; columns->header != NULL; columns++) {
        if (columns->views == 0 || (columns->views & 1u << table_columns()) != 0) {
            QVT_ASSERT(width < TABLE_COLUMNS_MAX);
            header[width] = columns->header;
            shown[width++] = columns;
        }
    }

    struct text_table table = TABLE_INIT(width);
    for (size_t i = 0; i < width; i++) {
        table.spare[i] = shown[i]->spare;
    }

    table_add_header(&table, header);
    for (size_t row = 0; row < count; row++) {
        for (size_t i = 0; i < width; i++) {
            add_cell(&table, shown[i], ((const ProtobufCMessage *const *)rows)[row]);
        }
    }
    return table;
}

enum exit_code columns_show(const struct column *columns, const void *rows, size_t count)
{
    struct text_table table = columns_make_table(columns, rows, count);
    return table_show(&table);
}

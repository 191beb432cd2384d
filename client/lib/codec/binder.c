/* The binder goes through the rows of a table, and treats each member as the row's kind says.
 *
 * The decoder reads one field after the other with nanopb's stream functions, and stores it straight in the struct. It
 * skips fields without a member. The encoder writes the rows in their order. It measures each nested message before it
 * writes it.
 *
 * Decoding fails on a wrong wire type, on a number that is too large for its member, on a text that is not UTF-8 or has
 * a NUL, and when the arena is full. Encoding and copying fail only without memory. After a failure the struct is
 * filled in part, and the arena owns all that was allocated. */
#include "client/lib/codec/binder.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/lib/codec/decode.h"
#include "client/lib/codec/pack.h"

static const struct {
    uint8_t wire_type;
    uint8_t size; /* the size of the member */
} kinds[] = {
    [BIND_TEXT] = {PB_WT_STRING, sizeof(char *)},
    [BIND_NULLABLE_TEXT] = {PB_WT_STRING, sizeof(char *)},
    [BIND_OPTIONAL_TEXT] = {PB_WT_STRING, sizeof(char *)},
    [BIND_VERSION] = {PB_WT_STRING, sizeof(char *)},
    [BIND_TYPED_VERSION] = {PB_WT_STRING, sizeof(char *)},
    [BIND_BOOL] = {PB_WT_VARINT, sizeof(bool)},
    [BIND_INT32] = {PB_WT_VARINT, sizeof(int32_t)},
    [BIND_UINT32] = {PB_WT_VARINT, sizeof(uint32_t)},
    [BIND_INT64] = {PB_WT_VARINT, sizeof(int64_t)},
    [BIND_UINT64] = {PB_WT_VARINT, sizeof(uint64_t)},
    [BIND_FIXED64] = {PB_WT_64BIT, sizeof(uint64_t)},
    [BIND_DOUBLE] = {PB_WT_64BIT, sizeof(double)},
    [BIND_ENUM] = {PB_WT_VARINT, sizeof(uint32_t)},
    [BIND_DURATION_MS] = {PB_WT_STRING, sizeof(uint32_t)},
    [BIND_TIME_US] = {PB_WT_STRING, sizeof(int64_t)},
    [BIND_MESSAGE] = {PB_WT_STRING, 0},
    [BIND_LIST] = {PB_WT_STRING, sizeof(struct bind_array)},
    [BIND_MAP] = {PB_WT_STRING, sizeof(struct bind_array)},
};

/* ---- members ---- */

#define EACH_ROW(row, table)                                                                                           \
    for (const struct bind_row *row = (table)->rows; row < (table)->rows + (table)->row_count; row++)

static void *member(void *object, size_t offset)
{
    return (char *)object + offset;
}

static const void *const_member(const void *object, size_t offset)
{
    return (const char *)object + offset;
}

static bool is_text(const struct bind_row *row)
{
    return row->kind >= BIND_TEXT && row->kind <= BIND_TYPED_VERSION;
}

static bool is_array(const struct bind_row *row)
{
    return row->kind == BIND_LIST || row->kind == BIND_MAP;
}

static const char *load_text(const void *object, size_t offset)
{
    return *(const char *const *)const_member(object, offset);
}

static bool load_bool(const void *object, size_t offset)
{
    return *(const bool *)const_member(object, offset);
}

static struct bind_array load_array(const void *object, const struct bind_row *row)
{
    struct bind_array array;
    memcpy(&array, const_member(object, row->offset), sizeof array);
    return array;
}

static void store_array(void *object, const struct bind_row *row, struct bind_array array)
{
    memcpy(member(object, row->offset), &array, sizeof array);
}

/* The bits of a member that is not a text, an array or a message. */
static uint64_t load_number(const void *object, const struct bind_row *row)
{
    uint32_t narrow;
    uint64_t wide;
    switch (kinds[row->kind].size) {
    case sizeof narrow:
        memcpy(&narrow, const_member(object, row->offset), sizeof narrow);
        return row->kind == BIND_INT32 ? (uint64_t)(int32_t)narrow : narrow;
    case sizeof wide: memcpy(&wide, const_member(object, row->offset), sizeof wide); return wide;
    default: return load_bool(object, row->offset);
    }
}

static void store_number(void *object, const struct bind_row *row, uint64_t wide)
{
    const uint32_t narrow = (uint32_t)wide;
    switch (kinds[row->kind].size) {
    case sizeof narrow: memcpy(member(object, row->offset), &narrow, sizeof narrow); break;
    case sizeof wide: memcpy(member(object, row->offset), &wide, sizeof wide); break;
    default: *(bool *)member(object, row->offset) = wide != 0;
    }
}

static void set_empty_texts(const struct bind_table *table, void *object)
{
    EACH_ROW(row, table)
    {
        if (row->kind == BIND_TEXT || row->kind == BIND_VERSION) {
            *(const char **)member(object, row->offset) = "";
        } else if (row->kind == BIND_MESSAGE) {
            set_empty_texts(row->nested, object);
        }
    }
}

void binder_clear(const struct bind_table *table, void *object)
{
    memset(object, 0, table->size);
    set_empty_texts(table, object);
}

void binder_from_options(const struct bind_table *table, void *object, const void *options)
{
    EACH_ROW(row, table)
    {
        if (row->option != 0) {
            memcpy(member(object, row->offset), const_member(options, row->option), kinds[row->kind].size);
        }
    }
}

void binder_to_options(const struct bind_table *table, const void *object, void *options)
{
    EACH_ROW(row, table)
    {
        if (row->option != 0) {
            memcpy(member(options, row->option), const_member(object, row->offset), kinds[row->kind].size);
        }
    }
}

/* ---- maps ---- */

static bool is_sorted(const struct bind_array *map, size_t item_size)
{
    for (size_t i = 1; i < map->count; i++) {
        if (strcmp(load_text(map->items, (i - 1) * item_size), load_text(map->items, i * item_size)) >= 0) {
            return false;
        }
    }
    return true;
}

/* Compares pointers to items of one array. Items with the same key keep their order. */
static int compare_items(const void *left, const void *right)
{
    const char *a = *(const char *const *)left, *b = *(const char *const *)right;
    const int order = strcmp(load_text(a, 0), load_text(b, 0));
    return order != 0 ? order : (a > b) - (a < b);
}

qvt_status binder_sort_map(struct arena *arena, size_t item_size, struct bind_array *map)
{
    if (is_sorted(map, item_size)) { /* trackers send maps sorted */
        return QVT_OK;
    }

    const char **order = arena_alloc(arena, map->count * sizeof *order);
    char *kept = arena_alloc(arena, map->count * item_size);
    size_t kept_count = 0;
    if (order == NULL || kept == NULL) {
        return QVT_NO_MEMORY;
    }

    for (size_t i = 0; i < map->count; i++) {
        order[i] = const_member(map->items, i * item_size);
    }
    qsort(order, map->count, sizeof *order, compare_items);

    for (size_t i = 0; i < map->count; i++) {
        if (i + 1 == map->count || strcmp(load_text(order[i], 0), load_text(order[i + 1], 0)) != 0) {
            memcpy(kept + kept_count++ * item_size, order[i], item_size);
        }
    }
    *map = (struct bind_array){kept, kept_count};
    return QVT_OK;
}

/* ---- decoding ---- */

static bool read_varint(pb_istream_t *stream, const struct bind_row *row, void *object)
{
    uint64_t value;
    if (!pb_decode_varint(stream, &value)) {
        return false;
    }
    if ((row->kind == BIND_UINT32 || row->kind == BIND_ENUM) && value > UINT32_MAX) {
        PB_RETURN_ERROR(stream, "integer too large");
    }
    store_number(object, row, row->kind == BIND_ENUM && value > row->last ? 0 : value);
    return true;
}

static bool read_duration(pb_istream_t *stream, uint32_t *out_ms)
{
    google_protobuf_Duration duration;
    if (!pb_decode(stream, google_protobuf_Duration_fields, &duration)) {
        return false;
    }
    *out_ms = decode_duration_ms(&duration);
    return true;
}

static bool read_time(pb_istream_t *stream, int64_t *out_us)
{
    google_protobuf_Timestamp time;
    if (!pb_decode(stream, google_protobuf_Timestamp_fields, &time)) {
        return false;
    }
    *out_us = decode_time_us(&time);
    return true;
}

/* Appends an item to an array. The array's capacity is a power of two, so its count tells when it is full. */
static bool read_item(pb_istream_t *stream, const struct bind_row *row, void *object)
{
    const size_t size = row->nested->size;
    const struct bind_array array = load_array(object, row);
    void *items = (void *)(uintptr_t)array.items; /* the decoder has allocated them */
    if ((array.count & (array.count - 1)) == 0) {
        items = decode_alloc(stream, (array.count == 0 ? 1 : 2 * array.count) * size);
        if (items == NULL) {
            return false;
        }
        if (array.count > 0) {
            memcpy(items, array.items, array.count * size);
        }
    }

    void *item = member(items, array.count * size);
    store_array(object, row, (struct bind_array){items, array.count + 1});
    return binder_decode(stream, row->nested, item);
}

/* Reads a field that has a length. The stream ends with the field. */
static bool read_content(pb_istream_t *stream, const struct bind_row *row, void *object)
{
    switch (row->kind) {
    case BIND_DURATION_MS: return read_duration(stream, member(object, row->offset));
    case BIND_TIME_US: return read_time(stream, member(object, row->offset));
    case BIND_MESSAGE: return binder_merge(stream, row->nested, object);
    case BIND_LIST:
    case BIND_MAP: return read_item(stream, row, object);
    default: return decode_read_text(stream, member(object, row->offset));
    }
}

static bool read_field(pb_istream_t *stream, pb_wire_type_t wire_type, const struct bind_row *row, void *object)
{
    pb_istream_t content;
    if (wire_type != kinds[row->kind].wire_type) {
        PB_RETURN_ERROR(stream, "wrong wire type");
    }
    if (row->flag != 0) {
        *(bool *)member(object, row->flag) = true;
    }

    if (wire_type == PB_WT_VARINT) {
        return read_varint(stream, row, object);
    }
    if (wire_type == PB_WT_64BIT) {
        return pb_decode_fixed64(stream, member(object, row->offset));
    }

    if (!pb_make_string_substream(stream, &content)) {
        return false;
    }
    const bool is_read = read_content(&content, row, object);
    return pb_close_string_substream(stream, &content) && is_read;
}

/* NULL: no member has the field. */
static const struct bind_row *find_row(const struct bind_table *table, uint32_t number)
{
    EACH_ROW(row, table)
    {
        if (row->number == number) {
            return row->kind == BIND_SKIPPED ? NULL : row;
        }
    }
    return NULL;
}

static qvt_status sort_maps(struct arena *arena, const struct bind_table *table, void *object)
{
    EACH_ROW(row, table)
    {
        if (row->kind == BIND_MAP) {
            struct bind_array map = load_array(object, row);
            QVT_TRY(binder_sort_map(arena, row->nested->size, &map));
            store_array(object, row, map);
        }
    }
    return QVT_OK;
}

static bool read_or_skip_field(pb_istream_t *stream, const struct bind_table *table, void *object)
{
    pb_wire_type_t wire_type;
    uint32_t number;
    bool is_end;
    if (!pb_decode_tag(stream, &wire_type, &number, &is_end)) {
        return false;
    }
    if (number == 0) {
        PB_RETURN_ERROR(stream, "zero tag");
    }

    const struct bind_row *row = find_row(table, number);
    if (row == NULL) {
        return pb_skip_field(stream, wire_type);
    }
    return read_field(stream, wire_type, row, object);
}

bool binder_merge(pb_istream_t *stream, const struct bind_table *table, void *object)
{
    if (!decode_check_stream(stream)) {
        return false;
    }

    while (stream->bytes_left > 0) {
        if (!read_or_skip_field(stream, table, object)) {
            return false;
        }
    }

    if (sort_maps(decode_arena(stream), table, object) != QVT_OK) {
        return decode_out_of_memory(stream);
    }
    return true;
}

bool binder_decode(pb_istream_t *stream, const struct bind_table *table, void *object)
{
    binder_clear(table, object);
    return binder_merge(stream, table, object);
}

qvt_status binder_decode_field(qvt_slice wire, uint32_t number, const struct bind_table *table, void *object,
                               struct arena *arena, qvt_error *error)
{
    const struct bind_row row = {.number = number, .kind = BIND_MESSAGE, .nested = table};
    const struct bind_table outer = {.rows = &row, .row_count = 1, .size = table->size};
    struct decode_source source = {wire.data, arena};
    pb_istream_t stream = decode_stream(&source, wire.len);

    if (!binder_decode(&stream, &outer, object)) {
        return decode_error(&stream, error);
    }
    return QVT_OK;
}

/* ---- encoding ---- */

static bool write_message(pb_ostream_t *stream, uint32_t number, const struct bind_table *table, const void *object,
                          const void *context);

static bool write_tag(pb_ostream_t *stream, const struct bind_row *row)
{
    return pb_encode_tag(stream, (pb_wire_type_t)kinds[row->kind].wire_type, row->number);
}

static bool write_text(pb_ostream_t *stream, const struct bind_row *row, const char *text)
{
    char room[SEMVER_TEXT_MAX + 1];
    if (row->kind == BIND_VERSION) {
        text = pack_plain_version(text, room);
    } else if (row->kind == BIND_TYPED_VERSION && pack_plain_version(text, room) == text) {
        return true;
    }

    if (text == NULL || (text[0] == '\0' && row->kind != BIND_OPTIONAL_TEXT)) {
        return true;
    }
    return write_tag(stream, row) && pb_encode_string(stream, (const pb_byte_t *)text, strlen(text));
}

static bool write_number(pb_ostream_t *stream, const struct bind_row *row, uint64_t value)
{
    if (value == 0 && row->flag == 0) {
        return true;
    }
    if (!write_tag(stream, row)) {
        return false;
    }

    if (row->kind == BIND_DURATION_MS) {
        const google_protobuf_Duration duration = {(int64_t)(value / 1000), (int32_t)(value % 1000) * 1000000};
        return pb_encode_submessage(stream, google_protobuf_Duration_fields, &duration);
    }
    if (row->kind == BIND_TIME_US) {
        const google_protobuf_Timestamp time = pack_time((int64_t)value);
        return pb_encode_submessage(stream, google_protobuf_Timestamp_fields, &time);
    }
    if (kinds[row->kind].wire_type == PB_WT_64BIT) {
        return pb_encode_fixed64(stream, &value);
    }
    return pb_encode_varint(stream, value);
}

bool binder_write_array(pb_ostream_t *stream, uint32_t number, const struct bind_table *table, struct bind_array array,
                        const void *context)
{
    for (size_t i = 0; i < array.count; i++) {
        if (!write_message(stream, number, table, const_member(array.items, i * table->size), context)) {
            return false;
        }
    }
    return true;
}

static bool write_field(pb_ostream_t *stream, const struct bind_row *row, const void *object, const void *context)
{
    if (row->kind == BIND_SKIPPED || (row->flag != 0 && !load_bool(object, row->flag))) {
        return true;
    }

    if (row->kind == BIND_MESSAGE) {
        return write_message(stream, row->number, row->nested, object, context);
    }
    if (is_array(row)) {
        return binder_write_array(stream, row->number, row->nested, load_array(object, row), context);
    }
    if (is_text(row)) {
        return write_text(stream, row, load_text(object, row->offset));
    }
    return write_number(stream, row, load_number(object, row));
}

static bool write_fields(pb_ostream_t *stream, const struct bind_table *table, const void *object, const void *context)
{
    EACH_ROW(row, table)
    {
        if (!write_field(stream, row, object, context)) {
            return false;
        }
    }

    if (table->write_more == NULL) {
        return true;
    }
    return table->write_more(stream, object, context);
}

static bool write_message(pb_ostream_t *stream, uint32_t number, const struct bind_table *table, const void *object,
                          const void *context)
{
    pb_ostream_t measure = PB_OSTREAM_SIZING;
    if (!write_fields(&measure, table, object, context) || !pb_encode_tag(stream, PB_WT_STRING, number) ||
        !pb_encode_varint(stream, measure.bytes_written)) {
        return false;
    }

    const bool only_measures = stream->callback == NULL;
    if (only_measures) {
        return pb_write(stream, NULL, measure.bytes_written);
    }
    return write_fields(stream, table, object, context);
}

qvt_status binder_append(struct buf *out, uint32_t number, const struct bind_table *table, const void *object,
                         const void *context)
{
    pb_ostream_t stream = pack_stream(out);
    return write_message(&stream, number, table, object, context) ? QVT_OK : QVT_NO_MEMORY;
}

/* ---- copying and comparing ---- */

qvt_status binder_copy_array(struct arena *arena, const struct bind_table *table, struct bind_array *array)
{
    void *items = arena_alloc(arena, array->count * table->size);
    if (items == NULL) {
        return QVT_NO_MEMORY;
    }

    for (size_t at = 0; at < array->count * table->size; at += table->size) {
        QVT_TRY(binder_copy(arena, table, memcpy(member(items, at), const_member(array->items, at), table->size)));
    }
    array->items = items;
    return QVT_OK;
}

qvt_status binder_copy_text(struct arena *arena, const char **text)
{
    if (*text != NULL) {
        const size_t size = strlen(*text) + 1;
        char *copy = arena_alloc(arena, size);
        if (copy == NULL) {
            return QVT_NO_MEMORY;
        }
        *text = memcpy(copy, *text, size);
    }
    return QVT_OK;
}

/* The member of a TYPED_VERSION has a row of the kind VERSION too. */
qvt_status binder_copy(struct arena *arena, const struct bind_table *table, void *object)
{
    EACH_ROW(row, table)
    {
        if (row->kind == BIND_MESSAGE) {
            QVT_TRY(binder_copy(arena, row->nested, object));
        } else if (is_array(row)) {
            struct bind_array array = load_array(object, row);
            QVT_TRY(binder_copy_array(arena, row->nested, &array));
            store_array(object, row, array);
        } else if (is_text(row) && row->kind != BIND_TYPED_VERSION) {
            QVT_TRY(binder_copy_text(arena, member(object, row->offset)));
        }
    }
    return QVT_OK;
}

static bool are_texts_equal(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

static bool are_arrays_equal(const struct bind_table *table, struct bind_array a, struct bind_array b)
{
    bool is_equal = a.count == b.count;
    for (size_t at = 0; is_equal && at < a.count * table->size; at += table->size) {
        is_equal = binder_equal(table, const_member(a.items, at), const_member(b.items, at));
    }
    return is_equal;
}

static bool are_members_equal(const struct bind_row *row, const void *a, const void *b)
{
    if (row->kind == BIND_SKIPPED || row->kind == BIND_TYPED_VERSION) {
        return true;
    }
    if (row->flag != 0 && load_bool(a, row->flag) != load_bool(b, row->flag)) {
        return false;
    }

    if (row->kind == BIND_MESSAGE) {
        return binder_equal(row->nested, a, b);
    }
    if (is_array(row)) {
        return are_arrays_equal(row->nested, load_array(a, row), load_array(b, row));
    }
    if (is_text(row)) {
        return are_texts_equal(load_text(a, row->offset), load_text(b, row->offset));
    }
    return load_number(a, row) == load_number(b, row);
}

bool binder_equal(const struct bind_table *table, const void *a, const void *b)
{
    EACH_ROW(row, table)
    {
        if (!are_members_equal(row, a, b)) {
            return false;
        }
    }
    return true;
}

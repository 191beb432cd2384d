#include "client/cli/output/table.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/utf8.h"

static void add(struct table *table, enum style style, const char *text, const char *sorted_by)
{
    const char *shown = text == NULL || text[0] == '\0' ? "-" : text;
    size_t room = strlen(shown) * 4;
    size_t sorted_size = strlen(sorted_by) + 1;
    struct buf *cells = &table->cells;
    if (buf_reserve(cells, room + 2 + sorted_size) != QVT_OK) {
        command_end_without_memory();
    }
    cells->data[cells->len++] = (uint8_t)style;
    cells->len += utf8_escape(qvt_slice_text(shown), (char *)cells->data + cells->len, room);
    cells->data[cells->len++] = '\0';
    memcpy(cells->data + cells->len, sorted_by, sorted_size);
    cells->len += sorted_size;
    table->cell_count++;
}

void table_add(struct table *table, const char *text)
{
    add(table, STYLE_PLAIN, text, "");
}

void table_add_sorted(struct table *table, const char *text, const char *sorted_by)
{
    add(table, STYLE_PLAIN, text, sorted_by);
}

static void add_format(struct table *table, enum style style, const char *format, va_list list) QVT_PRINTF(3, 0);

static void add_format(struct table *table, enum style style, const char *format, va_list list)
{
    va_list again;
    va_copy(again, list);
    int len = vsnprintf(NULL, 0, format, list);
    char *text = len < 0 ? NULL : malloc((size_t)len + 1);
    if (text == NULL) {
        command_end_without_memory();
    }
    vsnprintf(text, (size_t)len + 1, format, again);
    va_end(again);
    add(table, style, text, "");
    free(text);
}

void table_add_format(struct table *table, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    add_format(table, STYLE_PLAIN, format, list);
    va_end(list);
}

void table_add_styled(struct table *table, enum style style, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    add_format(table, style, format, list);
    va_end(list);
}

void table_add_age(struct table *table, const Google__Protobuf__Timestamp *time)
{
    static const struct {
        int64_t below; /* in seconds */
        int64_t unit;
        char name;
    } units[] = {{120, 1, 's'}, {2 * 3600, 60, 'm'}, {48 * 3600, 3600, 'h'}, {INT64_MAX, 24 * 3600, 'd'}};
    char text[24], sorted_by[24];
    size_t i = 0;
    if (time == NULL) {
        table_add(table, "");
        return;
    }
    int64_t seconds = clock_wall_us(clock_system()) / 1000000 - time->seconds;
    seconds = seconds > 0 ? seconds : 0; /* the tracker's clock may be ahead */
    while (seconds >= units[i].below) {
        i++;
    }
    snprintf(text, sizeof text, "%lld%c", (long long)(seconds / units[i].unit), units[i].name);
    snprintf(sorted_by, sizeof sorted_by, "%lld", (long long)seconds);
    table_add_sorted(table, text, sorted_by);
}

void table_add_header(struct table *table, const char *const *names)
{
    table->is_list = true;
    for (size_t i = 0; i < table->columns; i++) {
        add(table, STYLE_HEADER, names[i], "");
    }
}

void table_add_pair(struct table *table, const char *name, const char *text)
{
    if (text != NULL && text[0] != '\0') {
        table_add(table, name);
        table_add(table, text);
    }
}

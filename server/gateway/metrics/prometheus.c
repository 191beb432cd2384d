#include "server/gateway/metrics/prometheus.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

enum { NUMBER_MAX = 32, US_A_SECOND = 1000000 };

static void put(struct prometheus *prometheus, const char *text)
{
    if (prometheus->status == QVT_OK) {
        prometheus->status = buf_append_text(prometheus->out, text);
    }
}

static void put_byte(struct prometheus *prometheus, char byte)
{
    if (prometheus->status == QVT_OK) {
        prometheus->status = buf_append_byte(prometheus->out, (uint8_t)byte);
    }
}

void prometheus_family(struct prometheus *prometheus, const char *name, enum prometheus_type type, const char *help)
{
    static const char *const TYPES[] = {"counter", "gauge", "histogram"};
    const char *const parts[] = {"# HELP ", name, " ", help, "\n# TYPE ", name, " ", TYPES[type], "\n"};
    prometheus->name = name;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        put(prometheus, parts[i]);
    }
}

static void put_value(struct prometheus *prometheus, const char *value)
{
    put_byte(prometheus, '"');
    for (const char *at = value; *at != '\0' && prometheus->status == QVT_OK;) {
        const size_t plain = strcspn(at, "\\\"\n");
        prometheus->status = buf_append(prometheus->out, at, plain);
        at += plain;
        if (*at != '\0') {
            put_byte(prometheus, '\\');
            put_byte(prometheus, *at == '\n' ? 'n' : *at);
            at++;
        }
    }
    put_byte(prometheus, '"');
}

/* Returns whether it has put a label. The brace stays open. */
static bool put_labels(struct prometheus *prometheus, const struct prometheus_label *labels)
{
    bool has_one = false;
    for (const struct prometheus_label *label = labels; label != NULL && label->name != NULL; label++) {
        if (label->value != NULL) {
            put_byte(prometheus, has_one ? ',' : '{');
            put(prometheus, label->name);
            put_byte(prometheus, '=');
            put_value(prometheus, label->value);
            has_one = true;
        }
    }
    return has_one;
}

static void put_sample(struct prometheus *prometheus, const char *suffix, const struct prometheus_label *labels,
                       const char *number)
{
    put(prometheus, prometheus->name);
    put(prometheus, suffix);
    const bool has_labels = put_labels(prometheus, labels);
    put(prometheus, has_labels ? "} " : " ");
    put(prometheus, number);
    put_byte(prometheus, '\n');
}

/* Appends a copy of bytes that the text has already. */
static void put_again(struct prometheus *prometheus, size_t offset, size_t len)
{
    struct buf *out = prometheus->out;
    if (prometheus->status != QVT_OK) {
        return;
    }

    prometheus->status = buf_reserve(out, len);
    if (prometheus->status == QVT_OK) {
        memcpy(out->data + out->len, out->data + offset, len);
        out->len += len;
    }
}

/* A page may have 100,000 numbers, and snprintf would take most of its time. */
static void format_uint(char out[NUMBER_MAX], uint64_t value)
{
    size_t len = 1;
    for (uint64_t rest = value; rest >= 10; rest /= 10) {
        len++;
    }
    for (out[len] = '\0'; len > 0; value /= 10) {
        out[--len] = (char)('0' + value % 10);
    }
}

static void format_seconds(char out[NUMBER_MAX], uint64_t us)
{
    format_uint(out, us / US_A_SECOND);
    char *end = out + strlen(out);
    uint64_t fraction = us % US_A_SECOND;
    if (fraction > 0) {
        *end++ = '.';
    }
    for (; fraction > 0; fraction = fraction * 10 % US_A_SECOND) {
        *end++ = (char)('0' + fraction * 10 / US_A_SECOND);
    }
    *end = '\0';
}

void prometheus_uint(struct prometheus *prometheus, const struct prometheus_label *labels, uint64_t value)
{
    char number[NUMBER_MAX];
    format_uint(number, value);
    put_sample(prometheus, "", labels, number);
}

void prometheus_single(struct prometheus *prometheus, const char *name, enum prometheus_type type, const char *help,
                       uint64_t value)
{
    prometheus_family(prometheus, name, type, help);
    prometheus_uint(prometheus, NULL, value);
}

void prometheus_time_us(struct prometheus *prometheus, const struct prometheus_label *labels, uint64_t us)
{
    char number[NUMBER_MAX];
    format_seconds(number, us);
    put_sample(prometheus, "", labels, number);
}

void prometheus_ratio(struct prometheus *prometheus, const struct prometheus_label *labels, uint32_t basis_points)
{
    char number[NUMBER_MAX];
    snprintf(number, sizeof(number), "%g", basis_points / 10000.0);
    put_sample(prometheus, "", labels, number);
}

void prometheus_histogram(struct prometheus *prometheus, const struct prometheus_label *labels,
                          const struct histogram *histogram, const struct histogram_scale *scale)
{
    void (*format)(char out[NUMBER_MAX], uint64_t value) = scale == &histogram_sizes ? format_uint : format_seconds;
    char number[NUMBER_MAX];
    uint64_t total = 0;

    const size_t start = prometheus->out->len;
    put(prometheus, prometheus->name);
    put(prometheus, "_bucket");
    const bool has_labels = put_labels(prometheus, labels);
    put(prometheus, has_labels ? ",le=\"" : "{le=\"");
    const size_t common_len = prometheus->out->len - start; /* the lines of all buckets begin with these bytes */

    for (unsigned i = 0; i <= HISTOGRAM_BOUNDS; i++) {
        char bound[NUMBER_MAX] = "+Inf";
        if (i < HISTOGRAM_BOUNDS) {
            format(bound, scale->bounds[i]);
        }
        total += histogram->counts[i];
        format_uint(number, total);

        put_again(prometheus, start, i == 0 ? 0 : common_len);
        put(prometheus, bound);
        put(prometheus, "\"} ");
        put(prometheus, number);
        put_byte(prometheus, '\n');
    }

    put_sample(prometheus, "_count", labels, number);
    format(number, histogram->sum);
    put_sample(prometheus, "_sum", labels, number);
}

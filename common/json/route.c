#include "json/route.h"

#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "base/percent.h"

enum { SEGMENT_MAX = 32 }; /* tools/generator/http_rule.c has the same limit */

static const char *const verb_names[JSON_VERB_COUNT] = {"GET", "PUT", "POST", "DELETE", "PATCH"};

enum json_verb json_verb_parse(const char *text)
{
    enum json_verb verb = JSON_VERB_GET;
    while (verb < JSON_VERB_COUNT && strcmp(verb_names[verb], text) != 0) {
        verb++;
    }
    return verb;
}

const char *json_verb_name(enum json_verb verb)
{
    return verb_names[verb];
}

/* The segments of a path, decoded; offsets into the text, each NUL-terminated. */
struct segments {
    size_t offsets[SEGMENT_MAX];
    size_t count;
};

/* NOT_FOUND for a path that no route can have. */
static qvt_status split(const char *path, struct buf *text, struct segments *out)
{
    out->count = 0;
    while (*path == '/') {
        path++;
        size_t len = strcspn(path, "/?");
        if (len == 0 || out->count == SEGMENT_MAX) {
            return QVT_NOT_FOUND;
        }

        out->offsets[out->count++] = text->len;
        QVT_TRY(percent_decode_text(text, qvt_slice_make(path, len), false));
        path += len;
    }
    return out->count > 0 && (*path == '\0' || *path == '?') ? QVT_OK : QVT_NOT_FOUND;
}

static bool matches(const struct json_route *route, const struct segments *segments, const struct buf *text)
{
    if (route->segment_count != segments->count) {
        return false;
    }
    for (size_t i = 0; i < segments->count; i++) {
        const char *literal = route->segments[i].literal;
        if (literal != NULL && strcmp(literal, (const char *)text->data + segments->offsets[i]) != 0) {
            return false;
        }
    }
    return true;
}

static void capture(struct json_match *out, const struct segments *segments)
{
    for (size_t i = 0; i < segments->count; i++) {
        if (out->route->segments[i].field != NULL) {
            QVT_ASSERT(out->capture_count < JSON_CAPTURE_MAX);
            struct json_capture *capture = &out->captures[out->capture_count++];
            capture->field = out->route->segments[i].field;
            capture->text = (const char *)out->text.data + segments->offsets[i];
        }
    }
}

qvt_status json_routes_match(const struct json_routes *routes, enum json_verb verb, const char *path,
                             struct json_match *out)
{
    struct segments segments;
    *out = (struct json_match){.text = BUF_INIT};
    qvt_status status = split(path, &out->text, &segments);

    for (size_t i = 0; status == QVT_OK && i < routes->count; i++) {
        const struct json_route *route = &routes->routes[i];
        if (matches(route, &segments, &out->text)) {
            out->allowed |= 1u << route->verb;
            if (out->route == NULL && route->verb == verb) {
                out->route = route;
            }
        }
    }

    if (status == QVT_OK && out->route == NULL) {
        status = out->allowed == 0 ? QVT_NOT_FOUND : QVT_UNIMPLEMENTED;
    }
    if (status == QVT_OK) {
        capture(out, &segments);
    } else {
        buf_deinit(&out->text);
    }
    return status;
}

void json_match_deinit(struct json_match *match)
{
    buf_deinit(&match->text);
    match->capture_count = 0;
}

/* One `name=value`; a name alone has the value "". */
static qvt_status walk_pair(struct buf *text, const char *pair, size_t len,
                            qvt_status (*each)(const char *name, const char *value, void *data), void *data)
{
    const char *equals = memchr(pair, '=', len);
    size_t name_len = equals == NULL ? len : (size_t)(equals - pair);
    size_t value_len = equals == NULL ? 0 : len - name_len - 1;

    buf_clear(text);
    QVT_TRY(percent_decode_text(text, qvt_slice_make(pair, name_len), true));
    size_t value_at = text->len;
    QVT_TRY(percent_decode_text(text, qvt_slice_make(pair + len - value_len, value_len), true));

    return each((const char *)text->data, (const char *)text->data + value_at, data);
}

qvt_status json_query_walk(const char *query, qvt_status (*each)(const char *name, const char *value, void *data),
                           void *data)
{
    struct buf text = BUF_INIT;
    qvt_status status = QVT_OK;
    if (*query == '?') {
        query++;
    }

    while (*query != '\0' && status == QVT_OK) {
        size_t len = strcspn(query, "&");
        if (len > 0) {
            status = walk_pair(&text, query, len, each, data);
        }
        query += len;
        if (*query == '&') {
            query++;
        }
    }

    buf_deinit(&text);
    return status;
}

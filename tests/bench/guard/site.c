/* Reads an access log, chooses an endpoint to break, and makes traffic from the log. A bad line ends the process. */
#include "tests/bench/guard/site.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <strings.h>

#include "base/array.h"
#include "base/text_hash.h"
#include "base/trim.h"

enum { TIME, USER, METHOD, PATH, STATUS, BYTES, MS, COLUMNS };
static const char *const NAMES[COLUMNS] = {"time", "user", "method", "path", "status", "bytes", "ms"};

double site_chance(uint64_t a, uint64_t b)
{
    return (double)(text_mix(text_mix(text_mix(a, 1), b), 2) >> 11) / 0x1p53;
}

static void *need_memory(void *memory)
{
    if (memory == NULL) {
        SITE_FAIL("out of memory");
    }
    return memory;
}

void requests_add(struct requests *requests, struct request request)
{
    requests->items = need_memory(array_grow(requests->items, requests->count, sizeof request));
    requests->items[requests->count++] = request;
}

/* ---- reading ---- */

bool site_read_number(const char *text, double least, double most, double *out)
{
    char *end;
    *out = strtod(text, &end);
    return end != text && *end == '\0' && strpbrk(text, "xX") == NULL && *out >= least && *out <= most;
}

static char *read_text(const char *name)
{
    FILE *file = fopen(name, "r");
    char *text = NULL;
    size_t size = 0;
    if (file == NULL || getdelim(&text, &size, '\0', file) < 0 || ferror(file)) {
        SITE_FAIL("%s: %s", name, file != NULL && feof(file) ? "the file is empty" : strerror(errno));
    }
    if (!feof(file)) {
        SITE_FAIL("%s: the file has a zero byte. Unpack it, or save it as UTF-8", name);
    }
    fclose(file);
    return text;
}

/* Returns the text up to the separator. *rest becomes NULL after the last part. */
static char *cut_at(char **rest, char separator)
{
    char *part = *rest;
    *rest = strchr(part, separator);
    if (*rest != NULL) {
        *(*rest)++ = '\0';
    }
    return part;
}

struct line {
    const char *file;
    size_t number;
    char *fields[COLUMNS];
};

static void split_line(struct line *line, char *text)
{
    size_t count = 0;
    for (; text != NULL; count++) {
        line->fields[count % COLUMNS] = trim_value(cut_at(&text, '\t'));
    }
    if (count != COLUMNS) {
        SITE_FAIL("%s:%zu: expected 7 columns with tabs between them (time, user, method, path, status, bytes, ms), "
                  "found %zu",
                  line->file, line->number, count);
    }
}

static void expect_field(const struct line *line, size_t column, bool holds, const char *expected)
{
    if (!holds) {
        SITE_FAIL("%s:%zu: column %zu (%s) has '%.60s', expected %s", line->file, line->number, column + 1,
                  NAMES[column], line->fields[column], expected);
    }
}

static bool is_asset(const char *path)
{
    static const char *const ENDINGS[] = {".js", ".css", ".gif", ".png", ".jpg", ".svg", ".webp"};
    const char *ending = strrchr(path, '.');
    bool is_found = false;
    for (size_t i = 0; ending != NULL && i < sizeof ENDINGS / sizeof ENDINGS[0]; i++) {
        is_found |= strcasecmp(ending, ENDINGS[i]) == 0;
    }
    return is_found;
}

static struct request read_request(const struct line *line)
{
    char *const *fields = line->fields;
    struct request out = {
        .user = text_hash(fields[USER], strlen(fields[USER])), .method = fields[METHOD], .path = fields[PATH]};
    double status;
    expect_field(line, TIME, site_read_number(fields[TIME], 0, 1e10, &out.time_s), "seconds, such as 12.5");
    for (size_t i = USER; i <= PATH; i++) {
        expect_field(line, i, fields[i][0] != '\0', "a value");
    }
    expect_field(line, STATUS, site_read_number(fields[STATUS], 100, 599, &status) && status == floor(status),
                 "100 to 599");
    expect_field(line, BYTES, site_read_number(fields[BYTES], 0, 1e15, &out.bytes), "a number from 0 on");
    expect_field(line, MS, site_read_number(fields[MS], -1, 1e9, &out.ms), "milliseconds, or -1 if they are not known");
    fields[PATH][strcspn(fields[PATH], "?")] = '\0';
    out.status = (unsigned)status;
    out.is_asset = is_asset(out.path);
    return out;
}

/* Requests of the same time keep the order of the file. */
static int compare_times(const void *left, const void *right)
{
    const struct request *a = left, *b = right;
    return a->time_s != b->time_s ? (a->time_s > b->time_s ? 1 : -1) : (a->path > b->path) - (a->path < b->path);
}

/* ---- the endpoint to break ---- */

struct use {
    struct endpoint_name name;
    struct request *request;
};

static int compare_uses(const void *left, const void *right)
{
    const struct use *a = left, *b = right;
    const int order = strcmp(a->name.text, b->name.text);
    return order != 0 ? order : (a->request->user > b->request->user) - (a->request->user < b->request->user);
}

/* Higher is better. 0: the endpoint serves assets, has few users, or often does not succeed. */
static double score_endpoint(const struct use *uses, size_t count, size_t all)
{
    double users = 0, good = 0;
    for (size_t i = 0; i < count; i++) {
        const struct request *request = uses[i].request;
        users += i == 0 || request->user != uses[i - 1].request->user;
        good += request->status < 400 && !request->is_asset;
    }
    const double share = (double)count / (double)all;
    return users < 5 || good < 0.8 * (double)count ? 0 : share < 0.01 ? share : share > 0.03 ? 2 - share : users;
}

static void choose_endpoint(struct site *site, const char *file, const char *wanted)
{
    const size_t count = site->log.count;
    struct use *uses = need_memory(calloc(count, sizeof *uses));
    for (size_t i = 0; i < count; i++) {
        struct request *request = uses[i].request = &site->log.items[i];
        endpoint_fold(&uses[i].name, qvt_slice_text(request->method), qvt_slice_text(request->path));
    }
    qsort(uses, count, sizeof *uses, compare_uses);
    double best = 0;
    for (size_t first = 0, end = 1; wanted == NULL && end <= count; end++) {
        if (end == count || strcmp(uses[first].name.text, uses[end].name.text) != 0) {
            const double score = score_endpoint(&uses[first], end - first, count);
            site->chosen = score > best ? uses[first].name : site->chosen;
            best = fmax(best, score);
            first = end;
        }
    }
    if (wanted != NULL) {
        snprintf(site->chosen.text, sizeof site->chosen.text, "%s", wanted);
    }
    bool is_found = wanted == NULL;
    for (size_t i = 0; i < count; i++) {
        uses[i].request->is_chosen = strcmp(uses[i].name.text, site->chosen.text) == 0 ||
                                     (wanted != NULL && strstr(uses[i].request->path, wanted) != NULL);
        is_found |= uses[i].request->is_chosen;
    }
    free(uses);
    if (!is_found) {
        SITE_FAIL("%s: no request matches --endpoint '%s'", file, wanted);
    }
}

/* ---- the site ---- */

struct site site_read(const char *file, const char *endpoint)
{
    struct site site = {.text = read_text(file)};
    struct line line = {file, .number = 1};
    for (char *rest = site.text; rest != NULL; line.number++) {
        char *text = cut_at(&rest, '\n');
        if (trim_blanks(qvt_slice_text(text)).len == 0) {
            continue;
        }
        split_line(&line, text);
        if (strcasecmp(line.fields[TIME], NAMES[TIME]) != 0) {
            requests_add(&site.log, read_request(&line));
            continue;
        }
        for (size_t i = 0; i < COLUMNS; i++) {
            expect_field(&line, i, strcasecmp(line.fields[i], NAMES[i]) == 0, "its name");
        }
    }
    if (site.log.count == 0) {
        SITE_FAIL("%s: the log has no requests", file);
    }
    qsort(site.log.items, site.log.count, sizeof *site.log.items, compare_times);
    site.length_s = site.log.items[site.log.count - 1].time_s - site.log.items[0].time_s;
    if (site.length_s < 1) {
        SITE_FAIL("%s: the requests must span at least 1 s, but they span %g s", file, site.length_s);
    }
    choose_endpoint(&site, file, endpoint);
    return site;
}

void site_free(struct site *site)
{
    free(site->log.items);
    free(site->text);
}

struct requests site_make_traffic(const struct site *site, double rate, uint64_t seed, double from_s, double until_s)
{
    const double kept = rate * site->length_s / (double)site->log.count;
    const double start_s = from_s - site_chance(seed, 0) * site->length_s - site->log.items[0].time_s;
    struct requests traffic = {NULL, 0};
    for (uint64_t lap = 0;; lap++) {
        for (size_t i = 0; i < site->log.count; i++) {
            struct request request = site->log.items[i];
            request.time_s += start_s + (double)lap * site->length_s;
            request.user = text_mix(text_mix(request.user, seed), lap);
            if (request.time_s >= until_s) {
                return traffic;
            }
            if (request.time_s >= from_s && site_chance(request.user, 0) < kept) {
                request.ms = request.ms >= 0 ? request.ms : 5 * exp(site_chance(i, 1) - site_chance(i, 2));
                requests_add(&traffic, request);
            }
        }
    }
}

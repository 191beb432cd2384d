/* Reads and prints the value of one flag, by its kind.
 *
 * A number with its unit, a choice or a switch is stored in the flag's member of struct settings. A text is checked,
 * and the member points to it. A bad value is INVALID_ARGUMENT, and the message says which rule it breaks. */
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/amount.h"
#include "base/check.h"
#include "base/trim.h"
#include "rpc/net/address.h"
#include "server/app/flag_table.h"
#include "server/app/listening.h"
#include "server/app/open_store.h"

struct unit {
    const char *name;
    uint64_t factor;
};

static const struct unit DURATIONS[] = {{"ms", 1},      {"s", 1000},     {"m", 60000},
                                        {"h", 3600000}, {"d", 86400000}, {NULL, 0}};
static const struct unit DURATIONS_US[] = {{"ms", 1000},      {"s", 1000000},     {"m", 60000000},
                                           {"h", 3600000000}, {"d", 86400000000}, {NULL, 0}};
static const struct unit SIZES[] = {{"", 1}, {"KiB", 1u << 10}, {"MiB", 1u << 20}, {"GiB", 1u << 30}, {NULL, 0}};
static const struct unit COUNTS[] = {{"", 1}, {NULL, 0}};
static const struct unit PERCENTS[] = {{"", 1}, {"%", 1}, {NULL, 0}};

static const struct unit *units_of(enum flag_kind kind)
{
    switch (kind) {
    case FLAG_DURATION: return DURATIONS;
    case FLAG_DURATION_US: return DURATIONS_US;
    case FLAG_SIZE: return SIZES;
    case FLAG_PERCENT: return PERCENTS;
    default: return COUNTS;
    }
}

static const char *shape_of(enum flag_kind kind)
{
    switch (kind) {
    case FLAG_DURATION:
    case FLAG_DURATION_US: return AMOUNT_DURATION;
    case FLAG_SIZE: return "a size such as 512, 64KiB or 4MiB";
    case FLAG_PERCENT: return "a whole number of percent, such as 15%";
    default: return "a whole number";
    }
}

static bool parse_number(const char *text, const struct unit *units, uint64_t *out)
{
    uint64_t number = 0;
    const char *at = text;
    for (; *at >= '0' && *at <= '9'; at++) {
        if (number > (UINT64_MAX - 9) / 10) {
            return false;
        }
        number = number * 10 + (uint64_t)(*at - '0');
    }
    if (at == text) {
        return false;
    }

    for (const struct unit *unit = units; unit->name != NULL; unit++) {
        if (strcmp(at + strspn(at, " "), unit->name) == 0) {
            *out = number * unit->factor;
            return number <= UINT64_MAX / unit->factor;
        }
    }
    return false;
}

/* Refuses a number without a unit, except 0, because a user may mean milliseconds as well as seconds. */
static bool parse_duration(const char *text, const struct unit *units, uint64_t *out)
{
    uint64_t ms;
    if (!amount_read_duration(text, &ms)) {
        return false;
    }
    *out = ms * units[0].factor;
    return ms == 0 || text[strspn(text, "0123456789.")] != '\0';
}

static void print_number(enum flag_kind kind, uint64_t number, char *out, size_t cap)
{
    const struct unit *best = units_of(kind);
    for (const struct unit *unit = best; unit->name != NULL; unit++) {
        if (number > 0 && number % unit->factor == 0 && unit->factor > best->factor) {
            best = unit;
        }
    }
    snprintf(out, cap, "%" PRIu64 "%s", number / best->factor, best->name);
}

static qvt_status read_number(const struct flag *flag, const char *text, uint64_t *out, qvt_error *error)
{
    uint64_t number = 0;
    bool is_parsed;
    if (flag->kind == FLAG_DURATION || flag->kind == FLAG_DURATION_US) {
        is_parsed = parse_duration(text, units_of(flag->kind), &number);
    } else {
        is_parsed = parse_number(text, units_of(flag->kind), &number);
    }
    if (!is_parsed) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "\"%s\" is not %s", text, shape_of(flag->kind));
    }

    if (number < flag->min || number > flag->max) {
        char min[32];
        char max[32];
        print_number(flag->kind, flag->min, min, sizeof(min));
        print_number(flag->kind, flag->max, max, sizeof(max));
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s is not within %s and %s", text, min, max);
    }

    *out = number;
    return QVT_OK;
}

static qvt_status read_choice(const struct flag *flag, const char *text, uint64_t *out, qvt_error *error)
{
    char list[128] = "";
    for (uint64_t i = 0; flag->choices[i] != NULL; i++) {
        if (strcasecmp(text, flag->choices[i]) == 0) {
            *out = i;
            return QVT_OK;
        }
        size_t len = strlen(list);
        snprintf(list + len, sizeof(list) - len, "%s%s", i == 0 ? "" : ", ", flag->choices[i]);
    }

    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "\"%s\" is not one of %s", text, list);
}

static qvt_status read_switch(const char *text, uint64_t *out, qvt_error *error)
{
    bool is_on = false;
    if (trim_read_switch(text, &is_on)) {
        *out = is_on ? 1 : 0;
        return QVT_OK;
    }
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "\"%s\" is not one of true, false", text);
}

static qvt_status read_value(const struct flag *flag, const char *text, uint64_t *out, qvt_error *error)
{
    switch (flag->kind) {
    case FLAG_CHOICE: return read_choice(flag, text, out, error);
    case FLAG_SWITCH: return read_switch(text, out, error);
    default: return read_number(flag, text, out, error);
    }
}

/* Takes out the blanks beside commas, and the quotes around entries. */
static void close_gaps(char *list)
{
    char *out = list;
    for (const char *at = list; *at != '\0'; at++) {
        size_t blanks = strspn(at, " \t");
        bool is_gap = blanks > 0 && (at[blanks] == ',' || (out > list && out[-1] == ','));
        if (is_gap) {
            at += blanks;
        }
        if (*at != '"' && *at != '\'') {
            *out++ = *at;
        }
    }
    *out = '\0';
}

static qvt_status check_address(const char *text, qvt_error *error)
{
    char address[LISTENING_ADDRESS_MAX];
    struct sockaddr_storage parsed;
    listening_address(address, text);
    if (net_address_parse(&parsed, address) == QVT_OK) {
        return QVT_OK;
    }
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                         "\"%s\" is not a numeric address or localhost, and a port, such as 127.0.0.1:7070 or "
                         "0.0.0.0:7070",
                         text);
}

static qvt_status check_names(const char *text, qvt_error *error)
{
    static const char ALLOWED[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._[:],";
    if (text[strspn(text, ALLOWED)] != '\0') {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "\"%s\" is not host names with commas between, such as tracker.example,10.0.0.1", text);
    }
    return QVT_OK;
}

/* Whether a browser would send the entry as an Origin: a scheme, a host, and a port only if the scheme has another one
 * (RFC 6454 §6.2). */
static bool is_origin(const char *entry, size_t len)
{
    static const char HOST[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._[:]";
    bool is_secure = strncasecmp(entry, "https://", 8) == 0;
    if (!is_secure && strncasecmp(entry, "http://", 7) != 0) {
        return false;
    }

    size_t scheme = strlen(is_secure ? "https://" : "http://");
    const char *port = is_secure ? ":443" : ":80";
    size_t port_len = strlen(port);
    return len > scheme && strspn(entry + scheme, HOST) >= len - scheme && entry[len - 1] != ':' &&
           strncmp(entry + len - port_len, port, port_len) != 0;
}

static qvt_status check_origins(const char *text, qvt_error *error)
{
    if (strcmp(text, "*") == 0) {
        return QVT_OK;
    }

    for (const char *at = text;; at++) {
        size_t len = strcspn(at, ",");
        if (!is_origin(at, len)) {
            return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                                 "\"%.*s\" is not an origin as browsers send it, such as https://board.example or "
                                 "http://10.0.0.1:3000",
                                 (int)len, at);
        }
        at += len;
        if (*at == '\0') {
            return QVT_OK;
        }
    }
}

static qvt_status check_text(const struct flag *flag, char *text, qvt_error *error)
{
    const bool is_list = flag->kind == FLAG_NAMES || flag->kind == FLAG_ORIGINS;
    if (!is_list && (*text == '"' || *text == '\'')) { /* The text is not repeated: it may hold a password. */
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "a quote begins the value and does not end it");
    }

    switch (flag->kind) {
    case FLAG_NAMES: close_gaps(text); return check_names(text, error);
    case FLAG_ORIGINS: close_gaps(text); return check_origins(text, error);
    case FLAG_ADDRESS: return check_address(text, error);
    case FLAG_STORE: return open_store_check(text, error);
    default: return QVT_OK;
    }
}

bool flag_is_text(const struct flag *flag)
{
    return flag->kind == FLAG_TEXT || flag->kind == FLAG_NAMES || flag->kind == FLAG_ORIGINS ||
           flag->kind == FLAG_ADDRESS || flag->kind == FLAG_STORE;
}

qvt_status flag_read(const struct flag *flag, char *text, struct settings *settings, qvt_error *error)
{
    void *member = (char *)settings + flag->offset;
    uint64_t number = 0;

    if (flag_is_text(flag)) {
        QVT_TRY(check_text(flag, text, error));
        *(const char **)member = text;
        return QVT_OK;
    }

    QVT_TRY(read_value(flag, text, &number, error));
    switch (flag->size) {
    case sizeof(bool): *(bool *)member = number != 0; break;
    case sizeof(uint32_t): *(uint32_t *)member = (uint32_t)number; break;
    default: *(uint64_t *)member = number;
    }
    return QVT_OK;
}

static uint64_t number_at(const void *member, size_t size)
{
    switch (size) {
    case sizeof(bool): return *(const bool *)member;
    case sizeof(uint32_t): return *(const uint32_t *)member;
    default: return *(const uint64_t *)member;
    }
}

void flag_print(const struct flag *flag, const struct settings *settings, char *out, size_t cap)
{
    const void *member = (const char *)settings + flag->offset;
    if (flag_is_text(flag)) {
        const char *text = *(const char *const *)member;
        snprintf(out, cap, "%s", text == NULL ? "" : text);
    } else if (flag->choices != NULL) {
        snprintf(out, cap, "%s", flag->choices[number_at(member, flag->size)]);
    } else {
        print_number(flag->kind, number_at(member, flag->size), out, cap);
    }
}

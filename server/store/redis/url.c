/* Parses the Redis URL after --store; url.h has its forms. A wrong URL is INVALID_ARGUMENT, and the message never
 * repeats a part that may be a secret. */
#include "server/store/redis/url.h"

#include <string.h>

#include "base/check.h"
#include "base/percent.h"
#include "base/secrets.h"
#include "base/trim.h"
#include "qvt/slice.h"

enum { REDIS_PORT = 6379, SENTINEL_PORT = 26379, DATABASE_MAX = 65535 };

/* What a URL begins with. */
static const struct protocol {
    const char *name;
    bool tls;
} PROTOCOLS[] = {{"redis", false}, {"rediss", true}, {"valkey", false}, {"valkeys", true}};

/* What follows the protocol's name. */
static const struct scheme {
    const char *rest;
    enum redis_kind kind;
    uint16_t port;
} SCHEMES[] = {
    {"://", REDIS_SINGLE, REDIS_PORT},
    {"+sentinel://", REDIS_SENTINEL, SENTINEL_PORT},
    {"+cluster://", REDIS_CLUSTER, REDIS_PORT},
};

static const struct protocol *find_protocol(const char *text)
{
    const qvt_slice name = qvt_slice_make(text, strcspn(text, ":+"));
    for (size_t i = 0; i < sizeof(PROTOCOLS) / sizeof(PROTOCOLS[0]); i++) {
        if (qvt_slice_equal(name, qvt_slice_text(PROTOCOLS[i].name))) {
            return &PROTOCOLS[i];
        }
    }
    return NULL;
}

static const struct scheme *find_scheme(const char *rest)
{
    for (size_t i = 0; i < sizeof(SCHEMES) / sizeof(SCHEMES[0]); i++) {
        if (strncmp(rest, SCHEMES[i].rest, strlen(SCHEMES[i].rest)) == 0) {
            return &SCHEMES[i];
        }
    }
    return NULL;
}

bool redis_address_equal(const struct redis_address *one, const struct redis_address *other)
{
    return one->port == other->port && strcmp(one->host, other->host) == 0;
}

bool redis_url_matches(const char *text)
{
    return find_protocol(text) != NULL;
}

static qvt_status wrong(qvt_error *error, const char *rule)
{
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "%s", rule);
}

static qvt_status copy_name(char *out, size_t cap, qvt_slice text, const char *what, qvt_error *error)
{
    if (text.len == 0) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "the %s is empty", what);
    }
    if (text.len >= cap) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "the %s is longer than %zu bytes", what, cap - 1);
    }

    memcpy(out, text.data, text.len);
    out[text.len] = '\0';
    if (strpbrk(out, " \t\r\n\"'") != NULL) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "the %s has a blank, a quote or a comment", what);
    }
    return QVT_OK;
}

static qvt_status decode(char *out, qvt_slice text, const char *what, qvt_error *error)
{
    if (percent_decode_into(out, REDIS_SECRET_MAX, text, false) > 0) {
        return QVT_OK;
    }
    return qvt_error_set(
        error, QVT_INVALID_ARGUMENT, NULL,
        "the %s is longer than %u bytes, or %% in it is not followed by two hex digits that are not 00", what,
        REDIS_SECRET_MAX - 1);
}

static bool parse_number(qvt_slice text, uint32_t min, uint32_t max, uint32_t *out)
{
    uint32_t value = 0;
    if (text.len == 0 || text.len > 5) {
        return false;
    }

    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        value = value * 10 + (uint32_t)(text.data[i] - '0');
    }

    *out = value;
    return value >= min && value <= max;
}

static const uint8_t *find(qvt_slice text, char c)
{
    return text.len == 0 ? NULL : memchr(text.data, c, text.len);
}

/* Returns what stands before the first `c`, and removes both from *rest. Without a `c`, it returns all of *rest. */
static qvt_slice cut(qvt_slice *rest, char c, bool *found)
{
    const uint8_t *at = find(*rest, c);
    qvt_slice head = *rest;
    *found = at != NULL;
    if (at == NULL) {
        *rest = qvt_slice_make(rest->data + rest->len, 0);
        return head;
    }

    head.len = (size_t)(at - rest->data);
    *rest = qvt_slice_make(at + 1, rest->len - head.len - 1);
    return head;
}

static qvt_status parse_address(struct redis_address *out, qvt_slice text, uint16_t port, qvt_error *error)
{
    uint32_t number = port;
    bool found = false;
    qvt_slice host;
    qvt_slice rest = text;
    if (text.len > 0 && text.data[0] == '[') {
        rest = qvt_slice_make(text.data + 1, text.len - 1);
        host = cut(&rest, ']', &found);
        if (!found || (rest.len > 0 && rest.data[0] != ':')) {
            return wrong(error, "an IPv6 address in brackets is followed by :PORT or nothing");
        }
        if (rest.len > 0) {
            rest = qvt_slice_make(rest.data + 1, rest.len - 1);
        } else {
            found = false;
        }
    } else {
        host = cut(&rest, ':', &found);
    }

    if (found && !parse_number(rest, 1, 65535, &number)) {
        return wrong(error, "a port is a number from 1 to 65535");
    }
    out->port = (uint16_t)number;
    return copy_name(out->host, sizeof(out->host), host, "host", error);
}

static qvt_status parse_addresses(struct redis_url *out, qvt_slice text, uint16_t port, qvt_error *error)
{
    bool more = true;
    while (more) {
        qvt_slice one = trim_blanks(cut(&text, ',', &more));
        if (out->count == REDIS_ADDRESSES_MAX) {
            return wrong(error, "more than 16 addresses");
        }
        QVT_TRY(parse_address(&out->addresses[out->count], one, port, error));
        out->count++;
    }

    if (out->kind == REDIS_SINGLE && out->count > 1) {
        return wrong(error, "redis:// takes one address; several need redis+sentinel:// or redis+cluster://");
    }
    return QVT_OK;
}

static qvt_status parse_login(struct redis_url *out, qvt_slice text, qvt_error *error)
{
    bool found = false;
    qvt_slice user = cut(&text, ':', &found);
    if (!found) {
        return wrong(error, "what stands before @ is USER:PASSWORD or :PASSWORD");
    }
    QVT_TRY(decode(out->user, user, "user", error));
    return decode(out->password, text, "password", error);
}

static qvt_status parse_database(struct redis_url *out, qvt_slice text, qvt_error *error)
{
    if (!parse_number(text, 0, DATABASE_MAX, &out->database)) {
        return wrong(error, "what follows the last / is the number of a database");
    }
    return QVT_OK;
}

static qvt_status parse_path(struct redis_url *out, qvt_slice path, bool has_path, qvt_error *error)
{
    bool more = false;
    if (out->kind == REDIS_CLUSTER) {
        if (has_path) {
            return wrong(error, "redis+cluster:// takes no database: a Redis Cluster has one");
        }
        return QVT_OK;
    }

    if (out->kind == REDIS_SINGLE) {
        if (has_path && path.len > 0) {
            return parse_database(out, path, error);
        }
        return QVT_OK;
    }

    if (!has_path) {
        return wrong(error, "redis+sentinel:// ends with /MASTER, the name that the Sentinels know");
    }
    QVT_TRY(copy_name(out->master, sizeof(out->master), cut(&path, '/', &more), "name of the master", error));
    if (more) {
        return parse_database(out, path, error);
    }
    return QVT_OK;
}

/* Other clients take options, as in HOST,password=… and HOST?password=…. These must not become the name of a host or a
 * master, because the log shows such names. */
static bool has_options(const char *text)
{
    static const char SEPARATORS[] = ",;?&# ";
    const char *at = strrchr(text, '@');
    const char *hosts = at == NULL ? text : at;
    if (strchr(hosts + strcspn(hosts, SEPARATORS), '=') != NULL || secrets_has_password_option(hosts)) {
        return true;
    }

    /* If the password has an @, its option seems to be a part of the login. */
    return secrets_has_password_option(text + strcspn(text, SEPARATORS));
}

qvt_status redis_url_parse(struct redis_url *out, const char *text, qvt_error *error)
{
    memset(out, 0, sizeof(*out));

    const struct protocol *protocol = find_protocol(text);
    const struct scheme *scheme = find_scheme(text + strcspn(text, ":+"));
    if (protocol == NULL || scheme == NULL) {
        return wrong(error, "the URL begins with none of redis://, redis+sentinel:// and redis+cluster://, "
                            "nor with rediss, valkey or valkeys in the place of redis");
    }
    out->kind = scheme->kind;
    out->tls = protocol->tls;
    text += strlen(protocol->name) + strlen(scheme->rest);

    if (has_options(text)) {
        return wrong(error, "the URL takes no options such as NAME=VALUE; give a password with --redis-password-file, "
                            "or percent-encoded before an @");
    }

    const char *at = strrchr(text, '@');
    if (at != NULL) {
        QVT_TRY(parse_login(out, qvt_slice_make(text, (size_t)(at - text)), error));
        text = at + 1;
    }

    bool has_path = false;
    qvt_slice rest = qvt_slice_text(text);
    qvt_slice addresses = cut(&rest, '/', &has_path);
    QVT_TRY(parse_addresses(out, addresses, scheme->port, error));
    return parse_path(out, rest, has_path, error);
}

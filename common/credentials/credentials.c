/* Parses a file of credentials, and finds callers and their grants in it.
 *
 * Each line adds a grant and proofs to the credential that it names. The rules that concern several lines are
 * checked at the end, when the arrays no longer grow. The proofs are then sorted, so a look-up is a binary search.
 *
 * The first fault refuses the whole file with "FILE:LINE: rule". No error shows the secret of a token. */
#include "credentials/credentials.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "credentials/pattern.h"
#include "rules/validate.h"

/* ---- look-ups ---- */

void credentials_free(struct credentials *credentials)
{
    if (credentials != NULL) {
        free(credentials->text);
        free(credentials->list);
        free(credentials->grants);
        free(credentials->proofs);
        free(credentials);
    }
}

/* Only URIs have a colon. Their paths are case-sensitive, and host names are not. */
static int compare_certificates(const char *a, const char *b)
{
    bool is_uri = strchr(a, ':') != NULL;
    if (is_uri != (strchr(b, ':') != NULL)) {
        return is_uri ? 1 : -1;
    }
    if (is_uri) {
        return strcmp(a, b);
    }
    return strcasecmp(a, b);
}

/* The order of two struct proof: tokens by id, then certificates by name. 0: they are the same; URIs are compared
 * exactly, other names in any case. */
static int credentials_compare(const void *a, const void *b)
{
    const struct proof *left = a;
    const struct proof *right = b;
    if ((left->certificate == NULL) != (right->certificate == NULL)) {
        return left->certificate == NULL ? -1 : 1;
    }
    if (left->certificate != NULL) {
        return compare_certificates(left->certificate, right->certificate);
    }

    if (left->token.id == right->token.id) {
        return 0;
    }
    return left->token.id < right->token.id ? -1 : 1;
}

static struct proof *find(const struct credentials *credentials, const struct proof *wanted)
{
    return bsearch(wanted, credentials->proofs, credentials->proof_count, sizeof(*wanted), credentials_compare);
}

struct proof *credentials_token(const struct credentials *credentials, uint64_t id)
{
    return find(credentials, &(struct proof){.token = {.id = id}});
}

struct proof *credentials_certificate(const struct credentials *credentials, const char *name)
{
    return find(credentials, &(struct proof){.certificate = name});
}

/* Cuts the first word off a list with commas, which is NULL after the last one. False: the list is NULL. */
static bool credentials_next_word(const char **list, qvt_slice *out)
{
    if (*list == NULL) {
        return false;
    }
    *out = qvt_slice_make(*list, strcspn(*list, ","));
    *list = (*list)[out->len] == ',' ? *list + out->len + 1 : NULL;
    return true;
}

bool grant_covers(const struct grant *grant, const char *cluster)
{
    const char *rest = grant->clusters;
    qvt_slice word;
    bool covers = grant->all_clusters;
    while (!covers && credentials_next_word(&rest, &word)) {
        covers = qvt_slice_equal(word, qvt_slice_text(cluster));
    }
    return covers;
}

static bool any_pattern_matches(const char *patterns, qvt_slice text)
{
    qvt_slice word;
    while (credentials_next_word(&patterns, &word)) {
        if (pattern_matches(word, text)) {
            return true;
        }
    }
    return false;
}

bool grant_matches_silo(const struct grant *grant, qvt_slice silo_id)
{
    return any_pattern_matches(grant->silos, silo_id);
}

/* The actor type of a web service has the name of the service. */
bool grant_matches_type(const struct grant *grant, qvt_slice actor_type)
{
    return any_pattern_matches(grant->types, actor_type) ||
           (grant->role == ROLE_PROXY && grant_matches_service(grant, actor_type));
}

bool grant_matches_service(const struct grant *grant, qvt_slice service)
{
    return any_pattern_matches(grant->services, service);
}

qvt_status credential_refuse_rollout(const char *name, qvt_slice actor_type, qvt_error *error)
{
    return qvt_error_set(error, QVT_PERMISSION_DENIED, "ACTOR_TYPE_NOT_ALLOWED",
                         "\"%s\" may not start or control a rollout that has actor type \"%s\"", name,
                         UTF8_SHORT(actor_type));
}

static const char *const ROLE_NAMES[] = {"none", "proxy", "reader", "silo", "deployer", "admin"};

enum role role_parse(qvt_slice text)
{
    for (int role = ROLE_PROXY; role <= ROLE_ADMIN; role++) {
        if (qvt_slice_equal(text, qvt_slice_text(ROLE_NAMES[role]))) {
            return (enum role)role;
        }
    }
    return ROLE_NONE;
}

const char *role_name(enum role role)
{
    return ROLE_NAMES[role];
}

/* ---- parsing ---- */

/* Errors show no more of a word than the public part of a token, because somebody may have pasted a token there. */
enum { SILO_PATTERN_MAX = 128, TYPE_PATTERN_MAX = 4096, CERTIFICATE_MAX = 256, SHOWN_MAX = 20 };

struct credentials_parser {
    const char *file;
    unsigned line;
    struct buf list;    /* struct credential; its grants are not set yet */
    struct buf grants;  /* struct grant */
    struct buf proofs;  /* struct proof; its number is the index of its credential, which is not set yet */
    struct grant grant; /* the grant of the current line; a list that has not come is NULL */
    qvt_error *error;
};

/* "FILE:LINE: rule". */
#define FAIL(parser, format, ...)                                                                                      \
    qvt_error_set((parser)->error, QVT_INVALID_ARGUMENT, NULL, "%s:%u: " format, (parser)->file, (parser)->line,       \
                  __VA_ARGS__)

/* ---- one line ---- */

/* The credential of the current line. */
static struct credential *current_credential(const struct credentials_parser *parser)
{
    QVT_ASSERT(parser->list.len > 0);
    return (struct credential *)(void *)(parser->list.data + parser->list.len) - 1;
}

static bool is_name(const char *text)
{
    size_t len = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._@-");
    return len >= 1 && len <= CREDENTIAL_NAME_MAX && text[len] == '\0';
}

/* A line adds to the credential of the line before when it has the same name. */
static qvt_status begin_line(struct credentials_parser *parser, const char *name)
{
    if (!is_name(name)) {
        return FAIL(parser, "\"%.*s\": a name is 1 to %d of A-Z a-z 0-9 . _ @ -", SHOWN_MAX, name, CREDENTIAL_NAME_MAX);
    }

    parser->grant = (struct grant){.role = ROLE_NONE};
    if (parser->list.len > 0 && strcmp(current_credential(parser)->name, name) == 0) {
        return QVT_OK;
    }
    const struct credential credential = {.name = name, .line = parser->line};
    return buf_append(&parser->list, &credential, sizeof(credential));
}

static qvt_status read_role(struct credentials_parser *parser, const char *word)
{
    parser->grant.role = role_parse(qvt_slice_text(word));
    if (parser->grant.role == ROLE_NONE) {
        return FAIL(parser, "\"%.*s\": a role is proxy, reader, silo, deployer or admin", SHOWN_MAX, word);
    }
    return QVT_OK;
}

static int shown_len(qvt_slice word)
{
    return (int)min_size(word.len, SHOWN_MAX);
}

static qvt_status read_clusters(struct credentials_parser *parser, const char *list)
{
    qvt_slice word;
    if (parser->grant.clusters != NULL) {
        return FAIL(parser, "%s", "clusters= stands twice");
    }

    parser->grant.clusters = list;
    while (credentials_next_word(&list, &word)) {
        if (qvt_slice_equal(word, qvt_slice_text("*"))) {
            parser->grant.all_clusters = true;
        } else if (validate_cluster(word, "clusters", NULL) != QVT_OK) {
            return FAIL(parser,
                        "clusters: \"%.*s\": a cluster's name is 1 to %d of A-Z a-z 0-9 . _ -, or * for every cluster",
                        shown_len(word), (const char *)word.data, CLUSTER_NAME_MAX);
        }
    }
    return QVT_OK;
}

/* rule and example are for the error: what the patterns match, and one valid pattern. */
static qvt_status read_patterns(struct credentials_parser *parser, const char **out, const char *key, const char *list,
                                size_t max, const char *rule, const char *example)
{
    qvt_slice word;
    if (*out != NULL) {
        return FAIL(parser, "%s= stands twice", key);
    }

    *out = list;
    while (credentials_next_word(&list, &word)) {
        if (word.len < 1 || word.len > max) {
            return FAIL(parser, "%s: \"%.*s\": a pattern of %s is 1 to %zu bytes such as %s", key, shown_len(word),
                        (const char *)word.data, rule, max, example);
        }
    }
    return QVT_OK;
}

static qvt_status read_silos(struct credentials_parser *parser, const char *list)
{
    return read_patterns(parser, &parser->grant.silos, "silos", list, SILO_PATTERN_MAX, "silo ids", "orders-*");
}

static qvt_status read_types(struct credentials_parser *parser, const char *list)
{
    return read_patterns(parser, &parser->grant.types, "types", list, TYPE_PATTERN_MAX, "actor types", "Order*");
}

static qvt_status read_services(struct credentials_parser *parser, const char *list)
{
    return read_patterns(parser, &parser->grant.services, "services", list, SILO_PATTERN_MAX, "services", "orders*");
}

static qvt_status add_proof(struct credentials_parser *parser, struct proof *proof)
{
    proof->line = parser->line;
    proof->number = parser->list.len / sizeof(struct credential) - 1;
    current_credential(parser)->is_proven = true;
    return buf_append(&parser->proofs, proof, sizeof(*proof));
}

static qvt_status read_token(struct credentials_parser *parser, const char *text)
{
    struct proof proof = {.certificate = NULL};
    if (token_record_parse(&proof.token, qvt_slice_text(text)) != QVT_OK) {
        return FAIL(parser, "%s", "token= is not sha256:ID:SALT:DIGEST as `qvtctl token new` prints it");
    }
    return add_proof(parser, &proof);
}

static qvt_status read_certificate(struct credentials_parser *parser, const char *name)
{
    struct proof proof = {.certificate = name};
    size_t len = strlen(name);
    if (len < 1 || len > CERTIFICATE_MAX) {
        return FAIL(parser, "certificate= is 1 to %d bytes: a name of the certificate's subject", CERTIFICATE_MAX);
    }
    return add_proof(parser, &proof);
}

static qvt_status read_word(struct credentials_parser *parser, const char *word)
{
    static const struct {
        const char *key;
        qvt_status (*read)(struct credentials_parser *parser, const char *value);
    } KEYS[] = {{"clusters=", read_clusters}, {"silos=", read_silos}, {"types=", read_types},
                {"services=", read_services}, {"token=", read_token}, {"certificate=", read_certificate}};

    for (size_t i = 0; i < sizeof(KEYS) / sizeof(KEYS[0]); i++) {
        size_t len = strlen(KEYS[i].key);
        if (strncmp(word, KEYS[i].key, len) == 0) {
            return KEYS[i].read(parser, word + len);
        }
    }

    int key = (int)strcspn(word, "=");
    return FAIL(parser,
                "unknown word \"%.*s\": clusters=, silos=, types=, services=, token= and certificate= are known",
                min_int(key, SHOWN_MAX), word);
}

static qvt_status end_line(struct credentials_parser *parser)
{
    struct grant *grant = &parser->grant;
    if (grant->role == ROLE_NONE) {
        return FAIL(parser, "%s", "a line is NAME ROLE clusters=LIST …: the role is missing");
    }
    if (grant->clusters == NULL) {
        return FAIL(parser, "%s", "clusters= is missing: a list of names, or * for every cluster");
    }
    if (grant->role == ROLE_SILO && grant->silos == NULL) {
        return FAIL(parser, "%s", "silos= is missing: the role silo needs patterns of silo ids such as orders-*");
    }
    if (grant->silos != NULL && grant->role != ROLE_SILO && grant->role != ROLE_DEPLOYER) {
        return FAIL(parser, "silos= is for the roles silo and deployer only, not %s", role_name(grant->role));
    }
    if (!role_has_patterns(grant->role) && (grant->types != NULL || grant->services != NULL)) {
        return FAIL(parser, "%s= is for the roles proxy, silo and deployer only, not %s",
                    grant->types != NULL ? "types" : "services", role_name(grant->role));
    }

    /* A deployer or proxy that may act on all types may act on all services, so services= would not limit it. */
    if (grant->types == NULL) {
        grant->types = grant->role != ROLE_SILO && grant->services != NULL ? "" : "*";
    }
    if (grant->services == NULL && grant->role == ROLE_SILO) {
        grant->services = "*";
    }

    current_credential(parser)->grant_count++;
    return buf_append(&parser->grants, grant, sizeof(*grant));
}

static void cut_comment(char *line)
{
    for (char *at = line; *at != '\0'; at++) {
        if (*at == '#' && (at == line || isspace((unsigned char)at[-1]))) {
            *at = '\0';
            return;
        }
    }
}

static qvt_status read_line(struct credentials_parser *parser, char *line)
{
    char *rest = NULL;
    cut_comment(line);
    char *word = strtok_r(line, " \t\r", &rest);
    if (word == NULL) {
        return QVT_OK;
    }

    QVT_TRY(begin_line(parser, word));
    word = strtok_r(NULL, " \t\r", &rest);
    if (word != NULL) {
        QVT_TRY(read_role(parser, word));
        for (word = strtok_r(NULL, " \t\r", &rest); word != NULL; word = strtok_r(NULL, " \t\r", &rest)) {
            QVT_TRY(read_word(parser, word));
        }
    }
    return end_line(parser);
}

static qvt_status read_lines(struct credentials_parser *parser, char *text)
{
    for (char *line = text; line != NULL;) {
        char *end = strchr(line, '\n');
        if (end != NULL) {
            *end++ = '\0';
        }
        parser->line++;
        QVT_TRY(read_line(parser, line));
        line = end;
    }
    return QVT_OK;
}

/* ---- what lines say together ---- */

static int compare_proofs(const void *a, const void *b)
{
    const struct proof *left = a;
    const struct proof *right = b;
    int order = credentials_compare(left, right);
    if (order != 0) {
        return order;
    }
    return left->line < right->line ? -1 : 1;
}

static qvt_status sort_proofs(struct credentials_parser *parser, struct proof *proofs, size_t count)
{
    qsort(proofs, count, sizeof(*proofs), compare_proofs);
    for (size_t i = 1; i < count; i++) {
        if (credentials_compare(&proofs[i - 1], &proofs[i]) == 0) {
            parser->line = proofs[i].line;
            return FAIL(parser, "the %s stands twice, first on line %u",
                        proofs[i].certificate == NULL ? "token" : "certificate", proofs[i - 1].line);
        }
    }
    return QVT_OK;
}

static int compare_names(const void *a, const void *b)
{
    const struct credential *const *left = a;
    const struct credential *const *right = b;
    int order = strcmp((*left)->name, (*right)->name);
    if (order != 0) {
        return order;
    }
    return (*left)->line < (*right)->line ? -1 : 1;
}

static qvt_status check_names(struct credentials_parser *parser, const struct credential *list, size_t count)
{
    const struct credential **sorted = malloc(count * sizeof(const struct credential *));
    if (sorted == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        sorted[i] = &list[i];
    }
    qsort(sorted, count, sizeof(const struct credential *), compare_names);

    qvt_status status = QVT_OK;
    for (size_t i = 1; status == QVT_OK && i < count; i++) {
        if (strcmp(sorted[i - 1]->name, sorted[i]->name) == 0) {
            parser->line = sorted[i]->line;
            status = FAIL(parser, "lines of \"%s\" do not stand together; the others begin on line %u", sorted[i]->name,
                          sorted[i - 1]->line);
        }
    }

    free(sorted);
    return status;
}

static void *take_data(struct buf *buf)
{
    void *data = buf->data;
    *buf = (struct buf)BUF_INIT;
    return data;
}

static qvt_status finish(struct credentials *out, struct credentials_parser *parser)
{
    out->count = parser->list.len / sizeof(*out->list);
    out->grant_count = parser->grants.len / sizeof(*out->grants);
    out->proof_count = parser->proofs.len / sizeof(*out->proofs);
    out->list = take_data(&parser->list);
    out->grants = take_data(&parser->grants);
    out->proofs = take_data(&parser->proofs);

    if (out->count == 0) {
        parser->line = 1;
        return FAIL(parser, "%s", "there is no credential in it");
    }
    QVT_TRY(check_names(parser, out->list, out->count));

    const struct grant *next = out->grants;
    for (size_t i = 0; i < out->count; i++) {
        if (!out->list[i].is_proven) {
            parser->line = out->list[i].line;
            return FAIL(parser, "\"%s\" has neither token= nor certificate=", out->list[i].name);
        }
        out->list[i].grants = next;
        next += out->list[i].grant_count;
    }

    for (size_t i = 0; i < out->proof_count; i++) {
        out->proofs[i].credential = &out->list[out->proofs[i].number];
        out->proofs[i].number = 0;
    }

    return sort_proofs(parser, out->proofs, out->proof_count);
}

qvt_status credentials_parse(struct credentials **out, const char *name, char *text, qvt_error *error)
{
    struct credentials_parser parser = {.file = name, .error = error};
    struct credentials *credentials = calloc(1, sizeof(*credentials));
    if (credentials == NULL) {
        free(text);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory for %s", name);
    }

    credentials->text = text;
    qvt_status status = read_lines(&parser, text);
    if (status == QVT_OK) {
        status = finish(credentials, &parser);
    }
    buf_deinit(&parser.list);
    buf_deinit(&parser.grants);
    buf_deinit(&parser.proofs);

    if (status == QVT_OK) {
        *out = credentials;
        return QVT_OK;
    }

    credentials_free(credentials);
    if (status == QVT_NO_MEMORY) {
        return qvt_error_set(error, status, NULL, "out of memory for %s", name);
    }
    return status;
}

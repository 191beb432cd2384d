#include "credentials/credentials.h"

#include <stdlib.h>
#include <strings.h>

#include "credentials/pattern.h"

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

/* Only URIs have a colon. Their paths tell upper from lower case, host names do not. */
static int compare_certificates(const char *a, const char *b)
{
    bool is_uri = strchr(a, ':') != NULL;
    if (is_uri != (strchr(b, ':') != NULL)) {
        return is_uri ? 1 : -1;
    }
    return is_uri ? strcmp(a, b) : strcasecmp(a, b);
}

int credentials_compare(const void *a, const void *b)
{
    const struct proof *left = a;
    const struct proof *right = b;
    if ((left->certificate == NULL) != (right->certificate == NULL)) {
        return left->certificate == NULL ? -1 : 1;
    }
    if (left->certificate != NULL) {
        return compare_certificates(left->certificate, right->certificate);
    }
    return left->token.id == right->token.id ? 0 : left->token.id < right->token.id ? -1 : 1;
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

bool credentials_next_word(const char **list, qvt_slice *out)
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

static bool any_fits(const char *patterns, const char *text)
{
    qvt_slice word;
    while (credentials_next_word(&patterns, &word)) {
        if (pattern_fits(word, qvt_slice_text(text))) {
            return true;
        }
    }
    return false;
}

bool grant_fits(const struct grant *grant, const char *silo_id)
{
    return any_fits(grant->silos, silo_id);
}

bool grant_fits_type(const struct grant *grant, const char *actor_type)
{
    return any_fits(grant->types, actor_type);
}

static const char *const ROLE_NAMES[] = {"none", "reader", "silo", "admin"};

enum role role_parse(qvt_slice text)
{
    for (int role = ROLE_READER; role <= ROLE_ADMIN; role++) {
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

#include "rules/position.h"

#include <stdlib.h>
#include <string.h>

#include "base/hex.h"

/* Every change needs this text, and printf would cost more than the rest of the change. */
unsigned position_format(char out[POSITION_TEXT_MAX], uint64_t revision, uint64_t token)
{
    char reversed[20];
    unsigned len = 0;
    char *at = out;
    do {
        reversed[len++] = (char)('0' + revision % 10);
        revision /= 10;
    } while (revision > 0);

    while (len > 0) {
        *at++ = reversed[--len];
    }
    *at++ = '.';
    at = hex_write_u64(at, token);
    *at = '\0';
    return (unsigned)(at - out);
}

qvt_status position_parse(struct position *out, qvt_slice text)
{
    char copy[POSITION_TEXT_MAX] = "", again[POSITION_TEXT_MAX], *end;
    memcpy(copy, text.data, text.len < sizeof copy ? text.len : 0);
    struct position position = {.revision = strtoull(copy, &end, 10)};
    if (*end == '.') {
        position.token = strtoull(end + 1, NULL, 16);
    }

    /* strtoull also takes blanks, signs and leading zeros, which position_format does not write. */
    unsigned len = position_format(again, position.revision, position.token);
    if (!qvt_slice_equal(text, qvt_slice_make(again, len))) {
        return QVT_INVALID_ARGUMENT;
    }

    *out = position;
    return QVT_OK;
}

void position_make_store_id(char out[STORE_ID_LEN + 1u], const struct entropy *entropy)
{
    char *middle = hex_write_u64(out, entropy_u64(entropy));
    *hex_write_u64(middle, entropy_u64(entropy)) = '\0';
}

struct position position_make(const char *store_id, uint64_t revision, uint64_t token)
{
    struct position position = {.store_id = "?", .revision = revision, .token = token};
    size_t len = strlen(store_id);
    if (len <= STORE_ID_LEN) {
        memcpy(position.store_id, store_id, len + 1);
    }
    return position;
}

bool position_equal(const struct position *a, const struct position *b)
{
    return a->revision == b->revision && a->token == b->token && strcmp(a->store_id, b->store_id) == 0;
}

static bool is_other_store(const struct position *head, const struct position *seen)
{
    return head->store_id[0] != '\0' && seen->store_id[0] != '\0' && strcmp(head->store_id, seen->store_id) != 0;
}

enum resume resume_after(const struct position *head, const struct position *seen, const uint64_t *token_before)
{
    if (seen->revision == 0) {
        return head->revision == 0 || token_before != NULL ? RESUME_LIVE : RESUME_WALK;
    }

    if (is_other_store(head, seen)) {
        return RESUME_LOST;
    }
    if (seen->revision > head->revision) {
        return RESUME_AHEAD;
    }

    if (seen->revision == head->revision) {
        token_before = &head->token;
    }
    if (token_before == NULL) {
        return RESUME_WALK;
    }
    return *token_before == seen->token ? RESUME_LIVE : RESUME_LOST;
}

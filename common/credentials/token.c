#include "credentials/token.h"

#include <inttypes.h>
#include <stdio.h>

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "base/hex.h"
#include "base/secrets.h"

static const char TOKEN_PREFIX[] = "qvt_";
static const char RECORD_PREFIX[] = "sha256:";

void token_make(struct token *out, const struct entropy *entropy)
{
    out->id = entropy_u64(entropy);
    entropy_fill(entropy, out->secret, sizeof(out->secret));
}

void token_wipe(struct token *token)
{
    secrets_wipe(token, sizeof(*token));
}

static void skip(qvt_slice *text, size_t len)
{
    *text = qvt_slice_make(text->data + len, text->len - len);
}

/* Cuts `len` bytes in hex off the front of the text. */
static bool read_hex(qvt_slice *text, uint8_t *out, size_t len)
{
    if (!hex_read(out, len, *text)) {
        return false;
    }
    skip(text, 2 * len);
    return true;
}

static bool skip_literal(qvt_slice *text, const char *literal)
{
    qvt_slice wanted = qvt_slice_text(literal);
    if (!qvt_slice_starts_with(*text, wanted)) {
        return false;
    }
    skip(text, wanted.len);
    return true;
}

static bool read_id(qvt_slice *text, uint64_t *out)
{
    uint8_t bytes[sizeof(*out)] = {0};
    bool is_read = read_hex(text, bytes, sizeof(bytes));
    *out = 0;
    for (size_t i = 0; i < sizeof(bytes); i++) {
        *out = *out << 8 | bytes[i];
    }
    return is_read;
}

void token_format(char out[TOKEN_TEXT_LEN + 1], const struct token *token)
{
    int len = snprintf(out, TOKEN_TEXT_LEN + 1, "%s%016" PRIx64 "_", TOKEN_PREFIX, token->id);
    *hex_write(out + len, token->secret, sizeof(token->secret)) = '\0';
}

qvt_status token_parse(struct token *out, qvt_slice text)
{
    bool parsed = skip_literal(&text, TOKEN_PREFIX) && read_id(&text, &out->id) && skip_literal(&text, "_") &&
                  read_hex(&text, out->secret, sizeof(out->secret)) && text.len == 0;
    return parsed ? QVT_OK : QVT_INVALID_ARGUMENT;
}

static bool digest(const uint8_t salt[TOKEN_SALT_BYTES], const struct token *token, uint8_t out[TOKEN_DIGEST_BYTES])
{
    uint8_t text[TOKEN_SALT_BYTES + TOKEN_SECRET_BYTES];
    memcpy(text, salt, TOKEN_SALT_BYTES);
    memcpy(text + TOKEN_SALT_BYTES, token->secret, TOKEN_SECRET_BYTES);
    int result = gnutls_hash_fast(GNUTLS_DIG_SHA256, text, sizeof(text), out);
    secrets_wipe(text, sizeof(text));
    return result == 0;
}

qvt_status token_record_make(struct token_record *out, const struct token *token, const struct entropy *entropy)
{
    out->id = token->id;
    entropy_fill(entropy, out->salt, sizeof(out->salt));
    return digest(out->salt, token, out->digest) ? QVT_OK : QVT_INTERNAL;
}

void token_record_format(char out[TOKEN_RECORD_LEN + 1], const struct token_record *record)
{
    int len = snprintf(out, TOKEN_RECORD_LEN + 1, "%s%016" PRIx64 ":", RECORD_PREFIX, record->id);
    char *at = hex_write(out + len, record->salt, sizeof(record->salt));
    *at++ = ':';
    *hex_write(at, record->digest, sizeof(record->digest)) = '\0';
}

qvt_status token_record_parse(struct token_record *out, qvt_slice text)
{
    bool parsed = skip_literal(&text, RECORD_PREFIX) && read_id(&text, &out->id) && skip_literal(&text, ":") &&
                  read_hex(&text, out->salt, sizeof(out->salt)) && skip_literal(&text, ":") &&
                  read_hex(&text, out->digest, sizeof(out->digest)) && text.len == 0;
    return parsed ? QVT_OK : QVT_INVALID_ARGUMENT;
}

bool token_record_matches(const struct token_record *record, const struct token *token)
{
    uint8_t found[TOKEN_DIGEST_BYTES];
    return digest(record->salt, token, found) && gnutls_memcmp(found, record->digest, sizeof(found)) == 0;
}

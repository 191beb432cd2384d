/* HAProxy hashes the header or the pin, and qvtctl needs 10 bits of that hash. But HAProxy writes the same line to
 * qvtctl and to all other logs, where the hash would help to follow a client or to guess a password.
 *
 * So the line has MASKED.NONCE. The nonce is random for each request. The mask is a hash of the nonce and of a secret,
 * which only the admin socket shows. */
#include "qvtctl/proxy/haproxy/voters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gnutls/crypto.h>

#include "base/check.h"
#include "rules/guard/votes.h"

enum { SHA1_BYTES = 20 };

qvt_status voters_ask_secret(struct voters_secret *out, struct haproxy_socket *socket, qvt_error *error)
{
    static const char VALUE[] = "value=<";
    QVT_TRY(haproxy_ask(socket, error, "get var proc.qvt_secret"));

    const char *found = strstr(socket->answer, VALUE);
    const char *value = found != NULL ? found + strlen(VALUE) : "";
    snprintf(out->text, sizeof out->text, "%.*s", (int)strcspn(value, ">"), value);
    return QVT_OK;
}

bool voters_read_number(long *out, const struct voters_secret *secret, const char *field)
{
    const char *dot = strchr(field, '.');
    if (dot == NULL || secret->text[0] == '\0') {
        return false;
    }

    char text[sizeof "4294967295" + sizeof secret->text];
    uint8_t hash[SHA1_BYTES];
    snprintf(text, sizeof text, "%.10s%s", dot + 1, secret->text);
    if (gnutls_hash_fast(GNUTLS_DIG_SHA1, text, strlen(text), hash) != 0) {
        return false;
    }

    const unsigned mask = (unsigned)hash[0] << 8 | hash[1];
    *out = (long)((strtoull(field, NULL, 10) ^ mask) % VOTES_SLOTS);
    return true;
}

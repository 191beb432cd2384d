/* HAProxy hashes the header or the pin, and qvtctl needs 10 bits of that hash. But HAProxy writes the same line to
 * qvtctl and to all other logs, where the hash would help to follow a client or to guess a password.
 *
 * So the line has MASKED.NONCE. The nonce is random for each request. The mask is a hash of the nonce and of a secret,
 * which only the admin socket shows. */
#include "client/qvtctl/proxy/haproxy/voters.h"

#include <stdlib.h>
#include <string.h>

#include <gnutls/crypto.h>

#include "base/check.h"
#include "rules/guard/votes.h"

enum { SHA1_BYTES = 20 };

static void print_address_rules(FILE *out, const struct haproxy_config *config)
{
    fputs("    # A later try comes from HAProxy itself, but votes for the client's address.\n"
          "    http-request set-var(txn.qvt_id) req.hdr(x-forwarded-for),lower,base64 "
          "if again !has_id || again { src,lower,base64,strcmp(txn.qvt_id) eq 0 }\n",
          out);
    if (config->has_pins) {
        fputs("    # Users who share an address vote by their pins.\n"
              "    http-request set-var(txn.qvt_voter) var(txn.qvt_pin),concat(.,txn.qvt_slot),xxh64\n",
              out);
    }
}

static void print_token_rule(FILE *out, const struct haproxy_config *config)
{
    fprintf(out,
            "    # A client without an id votes by its credentials. The log shows neither them nor their hash.\n"
            "    http-request set-var(txn.qvt_voter) req.fhdr(authorization),xxh64 unless %shas_id%s\n",
            config->has_pins ? "has_pin || " : "", config->cookie != NULL ? " !{ var(txn.qvt_new) -m found }" : "");
}

void voters_print_rules(FILE *out, const struct haproxy_config *config)
{
    if (config->by_client_address) {
        print_address_rules(out, config);
    } else {
        print_token_rule(out, config);
    }
    fputs("    http-request set-var(txn.qvt_nonce) rand if { var(txn.qvt_voter) -m found }\n", out);
}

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

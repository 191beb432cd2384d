#include "client/lib/host/homes/identity.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include <gnutls/abstract.h>
#include <gnutls/x509.h>

#include "base/secrets.h"
#include "rules/homes/home.h"

#define PEM_MAX 1024
#define STATEMENT_MAX sizeof "qvt packets 18446744073709551615 18446744073709551615"

/* Returns the error of a function of GnuTLS. */
#define TRY_TLS(call)                                                                                                  \
    do {                                                                                                               \
        const int code_ = (call);                                                                                      \
        if (code_ < 0) {                                                                                               \
            return code_;                                                                                              \
        }                                                                                                              \
    } while (0)

struct identity {
    gnutls_x509_privkey_t key;
    gnutls_privkey_t signer;
    qvt_rpc_tls *tls;
    char certificate[PEM_MAX];
};

/* The certificate never expires, so that the clocks of two silos need not agree. It is worthless once its incarnation
 * is gone. */
static int fill_certificate(struct identity *identity, gnutls_x509_crt_t certificate)
{
    size_t size = sizeof identity->certificate - 1;
    TRY_TLS(gnutls_x509_crt_set_version(certificate, 3));
    TRY_TLS(gnutls_x509_crt_set_serial(certificate, "\1", 1));
    TRY_TLS(gnutls_x509_crt_set_dn(certificate, "CN=silo", NULL));
    TRY_TLS(gnutls_x509_crt_set_subject_alt_name(certificate, GNUTLS_SAN_DNSNAME, HOME_PEER_NAME,
                                                 sizeof HOME_PEER_NAME - 1, GNUTLS_FSAN_SET));
    TRY_TLS(gnutls_x509_crt_set_activation_time(certificate, 1));
    TRY_TLS(gnutls_x509_crt_set_expiration_time(certificate, (time_t)-1));
    TRY_TLS(gnutls_x509_crt_set_key(certificate, identity->key));
    TRY_TLS(gnutls_x509_crt_sign2(certificate, certificate, identity->key, GNUTLS_DIG_SHA512, 0));
    return gnutls_x509_crt_export(certificate, GNUTLS_X509_FMT_PEM, identity->certificate, &size);
}

static int generate(struct identity *identity, char key_pem[PEM_MAX])
{
    gnutls_x509_crt_t certificate;
    size_t size = PEM_MAX - 1;
    TRY_TLS(gnutls_x509_privkey_init(&identity->key));
    TRY_TLS(gnutls_x509_privkey_generate(identity->key, GNUTLS_PK_EDDSA_ED25519,
                                         GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_ED25519), 0));
    TRY_TLS(
        gnutls_x509_privkey_export_pkcs8(identity->key, GNUTLS_X509_FMT_PEM, NULL, GNUTLS_PKCS_PLAIN, key_pem, &size));

    TRY_TLS(gnutls_privkey_init(&identity->signer));
    TRY_TLS(gnutls_privkey_import_x509(identity->signer, identity->key, 0));

    TRY_TLS(gnutls_x509_crt_init(&certificate));
    const int code = fill_certificate(identity, certificate);
    gnutls_x509_crt_deinit(certificate);
    return code;
}

qvt_status identity_new(struct identity **out, qvt_error *error)
{
    char key_pem[PEM_MAX] = "";
    qvt_rpc_tls_server_options options = QVT_RPC_TLS_SERVER_OPTIONS_INIT;
    struct identity *identity = calloc(1, sizeof *identity);
    if (identity == NULL) {
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "no memory for the silo's key");
    }

    const int code = generate(identity, key_pem);
    options.certificate_pem = qvt_slice_text(identity->certificate);
    options.key_pem = qvt_slice_text(key_pem);
    qvt_status status;
    if (code < 0) {
        status = qvt_error_set(error, QVT_INTERNAL, NULL, "cannot make the silo's key: %s", gnutls_strerror(code));
    } else {
        status = qvt_rpc_tls_new_server(&identity->tls, &options, error);
    }
    secrets_wipe(key_pem, sizeof key_pem);

    if (status != QVT_OK) {
        identity_free(identity);
        return status;
    }
    *out = identity;
    return QVT_OK;
}

void identity_free(struct identity *identity)
{
    if (identity != NULL) {
        qvt_rpc_tls_unref(identity->tls);
        gnutls_privkey_deinit(identity->signer);
        gnutls_x509_privkey_deinit(identity->key);
        free(identity);
    }
}

const char *identity_certificate(const struct identity *identity)
{
    return identity->certificate;
}

qvt_rpc_tls *identity_server_tls(const struct identity *identity)
{
    return identity->tls;
}

qvt_status identity_client_tls(qvt_rpc_tls **out, const char *certificate, qvt_error *error)
{
    qvt_rpc_tls_client_options options = QVT_RPC_TLS_CLIENT_OPTIONS_INIT;
    options.authority_pem = qvt_slice_text(certificate);
    options.server_name = HOME_PEER_NAME;
    return qvt_rpc_tls_new_client(out, &options, error);
}

/* The cast is safe, because GnuTLS only reads the bytes. */
static gnutls_datum_t as_datum(qvt_slice bytes)
{
    return (gnutls_datum_t){(unsigned char *)(uintptr_t)bytes.data, (unsigned)bytes.len};
}

static gnutls_datum_t write_statement(char room[STATEMENT_MAX], uint64_t sender, uint64_t target)
{
    snprintf(room, STATEMENT_MAX, "qvt packets %" PRIu64 " %" PRIu64, sender, target);
    return as_datum(qvt_slice_text(room));
}

qvt_status identity_prove(const struct identity *identity, uint64_t sender, uint64_t target,
                          uint8_t proof[IDENTITY_PROOF_BYTES])
{
    char room[STATEMENT_MAX];
    const gnutls_datum_t statement = write_statement(room, sender, target);
    gnutls_datum_t signature;
    if (gnutls_privkey_sign_data2(identity->signer, GNUTLS_SIGN_EDDSA_ED25519, 0, &statement, &signature) < 0) {
        return QVT_NO_MEMORY;
    }

    memcpy(proof, signature.data, IDENTITY_PROOF_BYTES);
    gnutls_free(signature.data);
    return QVT_OK;
}

bool identity_check(const char *certificate, uint64_t sender, uint64_t target, qvt_slice proof)
{
    char room[STATEMENT_MAX];
    const gnutls_datum_t statement = write_statement(room, sender, target);
    const gnutls_datum_t pem = as_datum(qvt_slice_text(certificate)), signature = as_datum(proof);
    gnutls_pubkey_t key;
    if (proof.len != IDENTITY_PROOF_BYTES || gnutls_pubkey_init(&key) < 0) {
        return false;
    }

    const bool is_valid = gnutls_pubkey_import_x509_raw(key, &pem, GNUTLS_X509_FMT_PEM, 0) >= 0 &&
                          gnutls_pubkey_verify_data2(key, GNUTLS_SIGN_EDDSA_ED25519, 0, &statement, &signature) >= 0;
    gnutls_pubkey_deinit(key);
    return is_valid;
}

/* The TLS credentials of servers and clients.
 *
 * They are read from PEM, in files or in memory, and do not change afterwards. Sessions share them by reference.
 * Before a client connects, it checks whether its files have changed, and then makes new credentials. If the new
 * files are wrong, the old credentials stay.
 *
 * A file that cannot be read, lacks its content or has the wrong key is INVALID_ARGUMENT, and the error names the
 * file. So is a certificate with which a trial handshake fails. The bytes of a key are wiped after use. */
#include "rpc/net/tls_credentials.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/file_stamp.h"
#include "base/minmax.h"
#include "base/secrets.h"
#include "qvt/error.h"
#include "qvt/slice.h"
#include "rpc/net/tls_trial.h"
#include "rpc/net/tls_verify.h"

/* Where PEM comes from: the bytes, when there are any, else the file. */
struct tls_source {
    const char *file; /* may be NULL or "" */
    qvt_slice pem;
};

static inline bool tls_source_is_given(const struct tls_source *source)
{
    return source->pem.len > 0 || (source->file != NULL && source->file[0] != '\0');
}

/* ---- certificates, keys and CAs from PEM ---- */

enum { FILE_BYTES_MAX = 4 << 20 };

#define USABLE_KEYS "use P-256, P-384, P-521, Ed25519, Ed448, or RSA with 2048 bits or more"

struct chain {
    gnutls_x509_crt_t *certificates;
    unsigned count;
};

static qvt_status no_memory(qvt_error *error)
{
    (void)qvt_error_set(error, QVT_NO_MEMORY, NULL, "out of memory");
    return QVT_NO_MEMORY;
}

/* code is what GnuTLS gave for the file. */
static qvt_status refuse(qvt_error *error, const char *what, const char *file, int code)
{
    if (code == GNUTLS_E_MEMORY_ERROR) {
        return no_memory(error);
    }
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "TLS %s %s: %s", what, file, gnutls_strerror(code));
}

static qvt_status refuse_unreadable_file(qvt_error *error, const char *what, const char *file)
{
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "TLS %s %s cannot be read: %s", what, file,
                         strerror(errno));
}

static qvt_status refuse_empty(qvt_error *error, const char *what, const char *file, const char *missing)
{
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "TLS %s %s holds no %s", what, file, missing);
}

/* Wipes and frees content that may be a key. */
static void wipe_and_free(struct buf *content)
{
    secrets_wipe(content->data, content->len);
    buf_deinit(content);
}

/* The source's name in errors. */
static const char *name_of(const struct tls_source *source)
{
    return source->pem.len > 0 ? "given as PEM" : source->file;
}

/* PEM is ASCII, but PowerShell writes files in UTF-16. */
static void narrow_utf16(struct buf *text)
{
    uint8_t *data = text->data;
    size_t len = 0;
    bool is_little = text->len >= 2 && data[0] == 0xff && data[1] == 0xfe;
    if (!is_little && (text->len < 2 || data[0] != 0xfe || data[1] != 0xff)) {
        return;
    }

    for (size_t i = 2; i + 1 < text->len; i += 2) {
        uint8_t low = data[is_little ? i : i + 1], high = data[is_little ? i + 1 : i];
        data[len++] = high == 0 ? low : '?';
    }

    secrets_wipe(data + len, text->len - len);
    text->len = len;
}

static qvt_status read_stream(struct buf *out, FILE *stream, const char *what, const char *file, qvt_error *error)
{
    /* The stream has no buffer and this one never grows, so that no copy of a key stays in memory. */
    (void)setvbuf(stream, NULL, _IONBF, 0);
    if (buf_reserve(out, FILE_BYTES_MAX + 1) != QVT_OK) {
        return no_memory(error);
    }

    out->len = fread(out->data, 1, FILE_BYTES_MAX + 1, stream);
    if (ferror(stream)) {
        return refuse_unreadable_file(error, what, file);
    }
    if (out->len > FILE_BYTES_MAX) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "TLS %s %s is over %d bytes", what, file,
                             FILE_BYTES_MAX);
    }

    narrow_utf16(out);
    return QVT_OK;
}

static qvt_status read_source(struct buf *out, const char *what, const struct tls_source *source, qvt_error *error)
{
    if (source->pem.len > 0) {
        if (buf_append_slice(out, source->pem) != QVT_OK) {
            return no_memory(error);
        }
        return QVT_OK;
    }

    FILE *stream = fopen(source->file, "re");
    if (stream == NULL) {
        return refuse_unreadable_file(error, what, source->file);
    }

    qvt_status status = read_stream(out, stream, what, source->file, error);
    (void)fclose(stream);
    if (status != QVT_OK) {
        wipe_and_free(out);
    }
    return status;
}

static gnutls_datum_t datum_of(const struct buf *content)
{
    return (gnutls_datum_t){content->data, (unsigned)content->len};
}

static qvt_status read_chain(struct chain *out, const struct tls_source *source, qvt_error *error)
{
    struct buf content = BUF_INIT;
    const char *file = name_of(source);
    QVT_TRY(read_source(&content, "certificate file", source, error));

    gnutls_datum_t datum = datum_of(&content);
    int code = gnutls_x509_crt_list_import2(&out->certificates, &out->count, &datum, GNUTLS_X509_FMT_PEM, 0);
    buf_deinit(&content);

    if (code == GNUTLS_E_NO_CERTIFICATE_FOUND || (code >= 0 && out->count == 0)) {
        return refuse_empty(error, "certificate file", file, "certificate");
    }
    if (code < 0) {
        return refuse(error, "certificate file", file, code);
    }
    return QVT_OK;
}

static qvt_status read_key(gnutls_x509_privkey_t key, const struct tls_source *source, qvt_error *error)
{
    struct buf content = BUF_INIT;
    const char *file = name_of(source);
    QVT_TRY(read_source(&content, "key file", source, error));

    gnutls_datum_t datum = datum_of(&content);
    int code = gnutls_x509_privkey_import2(key, &datum, GNUTLS_X509_FMT_PEM, NULL, 0);
    wipe_and_free(&content);

    if (code == GNUTLS_E_DECRYPTION_FAILED) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "TLS key file %s is protected by a password", file);
    }
    if (code == GNUTLS_E_BASE64_UNEXPECTED_HEADER_ERROR || code == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE) {
        return refuse_empty(error, "key file", file, "private key");
    }
    if (code == GNUTLS_E_MEMORY_ERROR) {
        return no_memory(error);
    }
    /* GnuTLS has the same errors for a damaged key and for one on a curve that it does not know. */
    if (code < 0) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "TLS key file %s: the key is damaged or of an unknown kind (%s); " USABLE_KEYS, file,
                             gnutls_strerror(code));
    }
    return QVT_OK;
}

static qvt_status set_chain_and_key(gnutls_certificate_credentials_t credentials, const struct chain *chain,
                                    const struct tls_source *certificate_source, const struct tls_source *key_source,
                                    qvt_error *error)
{
    const char *certificate_file = name_of(certificate_source);
    const char *key_file = name_of(key_source);
    gnutls_x509_privkey_t key = NULL;
    int code = gnutls_x509_privkey_init(&key);
    if (code < 0) {
        return refuse(error, "key file", key_file, code);
    }

    qvt_status status = read_key(key, key_source, error);
    if (status == QVT_OK) {
        code = gnutls_certificate_set_x509_key(credentials, chain->certificates, (int)chain->count, key);
        if (code == GNUTLS_E_CERTIFICATE_KEY_MISMATCH) {
            status =
                qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                              "TLS key file %s is not the key of the certificate in %s", key_file, certificate_file);
        } else if (code < 0) {
            status = refuse(error, "certificate file", certificate_file, code);
        }
    }

    gnutls_x509_privkey_deinit(key);
    return status;
}

/* GnuTLS loads keys with which every handshake would fail. */
static qvt_status try_certificate(const qvt_rpc_tls *tls, gnutls_x509_crt_t certificate, const char *file,
                                  qvt_error *error)
{
    int code = tls_trial_run(tls);
    if (code >= 0) {
        return QVT_OK;
    }
    if (code == GNUTLS_E_MEMORY_ERROR) {
        return no_memory(error);
    }

    unsigned bits = 0, usage = 0;
    if (gnutls_x509_crt_get_key_usage(certificate, &usage, NULL) >= 0 && (usage & GNUTLS_KEY_DIGITAL_SIGNATURE) == 0) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "TLS certificate file %s lacks the key usage digitalSignature", file);
    }

    int algorithm = gnutls_x509_crt_get_pk_algorithm(certificate, &bits);
    const char *name = algorithm < 0 ? NULL : gnutls_pk_algorithm_get_name((gnutls_pk_algorithm_t)algorithm);
    return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                         "TLS certificate file %s: no handshake works with its key (%s, %u bits); " USABLE_KEYS, file,
                         name == NULL ? "unknown" : name, bits);
}

/* Gives the credentials a certificate chain and its key, and records when the first certificate expires.
 * INVALID_ARGUMENT (error says which source and why; may be NULL), NO_MEMORY. */
static qvt_status load_certificate(qvt_rpc_tls *tls, const struct tls_source *certificate, const struct tls_source *key,
                                   qvt_error *error)
{
    struct chain chain = {NULL, 0};
    QVT_TRY(read_chain(&chain, certificate, error));

    tls->expires_at = (int64_t)gnutls_x509_crt_get_expiration_time(chain.certificates[0]);
    qvt_status status = set_chain_and_key(tls->certificate, &chain, certificate, key, error);
    if (status == QVT_OK) {
        status = try_certificate(tls, chain.certificates[0], name_of(certificate), error);
    }

    for (unsigned i = 0; i < chain.count; i++) {
        gnutls_x509_crt_deinit(chain.certificates[i]);
    }
    gnutls_free(chain.certificates);
    return status;
}

/* Makes the credentials trust the CAs in the source. The errors are those of load_certificate. */
static qvt_status load_cas(gnutls_certificate_credentials_t credentials, const struct tls_source *source,
                           qvt_error *error)
{
    struct buf content = BUF_INIT;
    const char *file = name_of(source);
    QVT_TRY(read_source(&content, "authority file", source, error));

    gnutls_datum_t datum = datum_of(&content);
    int count = gnutls_certificate_set_x509_trust_mem(credentials, &datum, GNUTLS_X509_FMT_PEM);
    buf_deinit(&content);

    if (count == 0 || count == GNUTLS_E_NO_CERTIFICATE_FOUND) {
        return refuse_empty(error, "authority file", file, "certificate");
    }
    if (count < 0) {
        return refuse(error, "authority file", file, count);
    }
    return QVT_OK;
}

/* ---- credentials ---- */

/* What RFC 9113 §9.2 asks for: no renegotiation, ephemeral keys and AEAD only. */
static const char priorities[] =
    "NONE:+VERS-TLS1.3:+VERS-TLS1.2:+ECDHE-ECDSA:+ECDHE-RSA:+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305:+AEAD:"
    "+GROUP-X25519:+GROUP-SECP256R1:+GROUP-SECP384R1:+GROUP-SECP521R1:+GROUP-X448:"
    "+SIGN-ECDSA-SECP256R1-SHA256:+SIGN-ECDSA-SECP384R1-SHA384:+SIGN-ECDSA-SECP521R1-SHA512:"
    "+SIGN-EDDSA-ED25519:+SIGN-EDDSA-ED448:+SIGN-ECDSA-SHA256:+SIGN-ECDSA-SHA384:+SIGN-ECDSA-SHA512:"
    "+SIGN-RSA-PSS-RSAE-SHA256:+SIGN-RSA-PSS-RSAE-SHA384:+SIGN-RSA-PSS-RSAE-SHA512:"
    "+SIGN-RSA-PSS-SHA256:+SIGN-RSA-PSS-SHA384:+SIGN-RSA-PSS-SHA512:+SIGN-RSA-SHA256:+SIGN-RSA-SHA384:+SIGN-RSA-SHA512:"
    "+CTYPE-X509:%SERVER_PRECEDENCE";

static qvt_status setup_error(qvt_error *error, int code)
{
    if (code == GNUTLS_E_MEMORY_ERROR) {
        return no_memory(error);
    }
    (void)qvt_error_set(error, QVT_INTERNAL, NULL, "TLS cannot be set up: %s", gnutls_strerror(code));
    return QVT_INTERNAL;
}

/* GnuTLS frees its tables when its last user has gone, and its destructor ends one use. During exit(), another thread
 * may still be in a handshake. So this begins a use that never ends. */
__attribute__((constructor)) static void keep_gnutls(void)
{
    (void)gnutls_global_init();
}

static qvt_status new_credentials(qvt_rpc_tls **out, bool is_server, qvt_error *error)
{
    qvt_rpc_tls *tls = calloc(1, sizeof(*tls));
    if (tls == NULL) {
        return no_memory(error);
    }

    atomic_init(&tls->references, 1);
    tls->is_server = is_server;
    tls->expires_at = -1;

    int code = gnutls_certificate_allocate_credentials(&tls->certificate);
    if (code >= 0) {
        code = gnutls_priority_init(&tls->priority, priorities, NULL);
    }
    if (code < 0) {
        qvt_rpc_tls_unref(tls);
        return setup_error(error, code);
    }

    gnutls_certificate_set_verify_function(tls->certificate, tls_verify_peer);
    *out = tls;
    return QVT_OK;
}

static qvt_status fill_server(qvt_rpc_tls *tls, const qvt_rpc_tls_server_options *options, qvt_error *error)
{
    const struct tls_source certificate = {options->certificate_file, options->certificate_pem};
    const struct tls_source key = {options->key_file, options->key_pem};
    const struct tls_source authority = {options->client_authority_file, options->client_authority_pem};
    tls->client_auth = options->client_auth;

    if (!tls_source_is_given(&certificate) || !tls_source_is_given(&key)) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "TLS needs a certificate file and a key file");
    }
    if (options->client_auth != QVT_RPC_TLS_CLIENT_AUTH_OFF && !tls_source_is_given(&authority)) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "TLS client certificates need the file of the authorities that sign them");
    }

    QVT_TRY(load_certificate(tls, &certificate, &key, error));
    if (options->client_auth != QVT_RPC_TLS_CLIENT_AUTH_OFF) {
        QVT_TRY(load_cas(tls->certificate, &authority, error));
    }

    int code = gnutls_session_ticket_key_generate(&tls->ticket_key);
    if (code < 0) {
        return setup_error(error, code);
    }
    return QVT_OK;
}

static qvt_status load_trusted_cas(qvt_rpc_tls *tls, const struct tls_source *authority, qvt_error *error)
{
    if (tls_source_is_given(authority)) {
        return load_cas(tls->certificate, authority, error);
    }

    int count = gnutls_certificate_set_x509_system_trust(tls->certificate);
    if (count < 0 && count != GNUTLS_E_UNIMPLEMENTED_FEATURE) {
        return setup_error(error, count);
    }
    return QVT_OK;
}

static uint64_t stamp_files(const qvt_rpc_tls *tls)
{
    return file_stamp((const char *const *)tls->files, TLS_FILES);
}

static qvt_status remember_files(qvt_rpc_tls *tls, const qvt_rpc_tls_client_options *options, qvt_error *error)
{
    const char *files[TLS_FILES] = {options->authority_file, options->certificate_file, options->key_file};
    bool has_pem =
        options->authority_pem.data != NULL || options->certificate_pem.data != NULL || options->key_pem.data != NULL;
    for (size_t i = 0; i < TLS_FILES && !has_pem; i++) {
        if (files[i] == NULL || files[i][0] == '\0') {
            continue;
        }
        tls->files[i] = file_stamp_keep_path(files[i]);
        if (tls->files[i] == NULL) {
            return no_memory(error);
        }
    }

    tls->stamp = stamp_files(tls);
    return QVT_OK;
}

static qvt_status fill_client(qvt_rpc_tls *tls, const qvt_rpc_tls_client_options *options, qvt_error *error)
{
    const struct tls_source certificate = {options->certificate_file, options->certificate_pem};
    const struct tls_source key = {options->key_file, options->key_pem};
    const struct tls_source authority = {options->authority_file, options->authority_pem};
    if (tls_source_is_given(&certificate) != tls_source_is_given(&key)) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "TLS needs a certificate file and its key file, or neither");
    }

    QVT_TRY(remember_files(tls, options, error));
    QVT_TRY(load_trusted_cas(tls, &authority, error));
    if (tls_source_is_given(&certificate)) {
        QVT_TRY(load_certificate(tls, &certificate, &key, error));
    }

    if (options->server_name != NULL && options->server_name[0] != '\0') {
        tls->server_name = strdup(options->server_name);
        if (tls->server_name == NULL) {
            return no_memory(error);
        }
    }
    return QVT_OK;
}

static qvt_status finish(qvt_rpc_tls **out, qvt_rpc_tls *tls, qvt_status status)
{
    if (status != QVT_OK) {
        qvt_rpc_tls_unref(tls);
        return status;
    }
    *out = tls;
    return QVT_OK;
}

qvt_status qvt_rpc_tls_new_server(qvt_rpc_tls **out, const qvt_rpc_tls_server_options *options, qvt_error *error)
{
    qvt_rpc_tls *tls = NULL;
    qvt_rpc_tls_server_options all = QVT_RPC_TLS_SERVER_OPTIONS_INIT;
    memcpy(&all, options, min_size(options->size, sizeof(all)));
    QVT_TRY(new_credentials(&tls, true, error));
    return finish(out, tls, fill_server(tls, &all, error));
}

qvt_status qvt_rpc_tls_new_client(qvt_rpc_tls **out, const qvt_rpc_tls_client_options *options, qvt_error *error)
{
    qvt_rpc_tls *tls = NULL;
    qvt_rpc_tls_client_options all = QVT_RPC_TLS_CLIENT_OPTIONS_INIT;
    if (options != NULL) {
        memcpy(&all, options, min_size(options->size, sizeof(all)));
    }
    QVT_TRY(new_credentials(&tls, false, error));
    return finish(out, tls, fill_client(tls, &all, error));
}

void tls_credentials_renew(qvt_rpc_tls **tls, const struct log *log)
{
    qvt_rpc_tls *old = *tls;
    if (old == NULL || stamp_files(old) == old->stamp) {
        return;
    }

    qvt_error error;
    qvt_rpc_tls_client_options options = QVT_RPC_TLS_CLIENT_OPTIONS_INIT;
    options.authority_file = old->files[TLS_AUTHORITY_FILE];
    options.certificate_file = old->files[TLS_CERTIFICATE_FILE];
    options.key_file = old->files[TLS_KEY_FILE];
    options.server_name = old->server_name;

    if (qvt_rpc_tls_new_client(tls, &options, &error) == QVT_OK) {
        qvt_rpc_tls_unref(old);
    } else {
        log_write(log, LOG_WARN, "tls files not reloaded", log_text("reason", error.message));
    }
}

qvt_rpc_tls *qvt_rpc_tls_ref(qvt_rpc_tls *tls)
{
    atomic_fetch_add(&tls->references, 1);
    return tls;
}

void qvt_rpc_tls_unref(qvt_rpc_tls *tls)
{
    if (tls == NULL || atomic_fetch_sub(&tls->references, 1) > 1) {
        return;
    }

    if (tls->ticket_key.data != NULL) {
        gnutls_memset(tls->ticket_key.data, 0, tls->ticket_key.size);
        gnutls_free(tls->ticket_key.data);
    }
    if (tls->priority != NULL) {
        gnutls_priority_deinit(tls->priority);
    }
    if (tls->certificate != NULL) {
        gnutls_certificate_free_credentials(tls->certificate);
    }

    for (size_t i = 0; i < TLS_FILES; i++) {
        free(tls->files[i]);
    }
    free(tls->server_name);
    free(tls);
}

int64_t qvt_rpc_tls_expires_at(const qvt_rpc_tls *tls)
{
    return tls->expires_at;
}

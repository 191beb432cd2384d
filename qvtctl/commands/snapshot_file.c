/* Writes and reads the files of `qvtctl snapshot`.
 *
 * Writing fills a temporary file, syncs it and renames it, so a failure leaves the old file whole. Reading checks
 * the first line, the length and the checksum before it decodes. It refuses a file that is cut, damaged or of
 * another format. */
#define _XOPEN_SOURCE 700 /* realpath */
#include "qvtctl/commands/snapshot_file.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>

#include "base/hex.h"
#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/replace_file.h"
#include "qvt/rpc/message.h"

#define FORMAT 1u
#define BYTES_MAX (UINT64_C(1) << 30)

enum { SHA256_BYTES = 32, SHA256_TEXT = 2 * SHA256_BYTES + 1, LINE_MAX_BYTES = 128 };

static void format_digest(const void *bytes, size_t len, char out[SHA256_TEXT])
{
    uint8_t digest[SHA256_BYTES] = {0};
    (void)gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes, len, digest);
    *hex_write(out, digest, sizeof digest) = '\0';
}

/* ---- writing ---- */

static void format_first_line(qvt_slice body, char out[LINE_MAX_BYTES])
{
    char digest[SHA256_TEXT];
    format_digest(body.data, body.len, digest);
    (void)snprintf(out, LINE_MAX_BYTES, "qvt-snapshot %u %zu %s\n", FORMAT, body.len, digest);
}

/* Replaces the target of a symbolic link, and not the link. Refuses pipes and devices. */
static enum exit_code write_file(const char *path, const char *first_line, qvt_slice body)
{
    struct stat found;
    char *known = realpath(path, NULL);
    if (known != NULL && stat(known, &found) == 0 && !S_ISREG(found.st_mode)) {
        free(known);
        return report(EXIT_USAGE, "%s is not a regular file; - writes to stdout", path);
    }

    const struct new_file file = {.head = qvt_slice_text(first_line), .body = body, .mode = 0600, .is_durable = true};
    enum exit_code code = EXIT_DONE;
    if (!replace_file(known != NULL ? known : path, &file)) {
        code = report(EXIT_REFUSED, "%s: %s", path, strerror(errno));
    }
    free(known);
    return code;
}

enum exit_code snapshot_file_write(const char *path, const Quark__Version__V1__SnapshotFile *content)
{
    struct arena memory;
    arena_init(&memory, SIZE_MAX);
    uint8_t *bytes = command_alloc(&memory, protobuf_c_message_get_packed_size(&content->base) + 1);
    const qvt_slice body = qvt_slice_make(bytes, protobuf_c_message_pack(&content->base, bytes));
    char first_line[LINE_MAX_BYTES];
    format_first_line(body, first_line);

    enum exit_code code = EXIT_DONE;
    if (strcmp(path, "-") != 0) {
        code = write_file(path, first_line, body);
    } else if (fputs(first_line, stdout) < 0 || fwrite(body.data, 1, body.len, stdout) != body.len ||
               fflush(stdout) != 0) {
        code = EXIT_REFUSED; /* output_end says why */
    }
    arena_deinit(&memory);
    return code;
}

/* ---- reading ---- */

struct head {
    uint64_t bytes;
    char digest[SHA256_TEXT];
};

static enum exit_code read_head(FILE *file, const char *path, struct head *head)
{
    static const char magic[] = "qvt-snapshot ";
    char line[LINE_MAX_BYTES];
    char *at = line + sizeof magic - 1;
    if (fgets(line, sizeof line, file) == NULL || strncmp(line, magic, sizeof magic - 1) != 0 || *at < '0' ||
        *at > '9') {
        return report(EXIT_REFUSED, "%s is not a valid snapshot", path);
    }

    unsigned long format = strtoul(at, &at, 10);
    if (format != FORMAT) {
        return report(EXIT_REFUSED, "%s has format %lu, and this qvtctl reads format %u only: use a newer qvtctl", path,
                      format, FORMAT);
    }

    head->bytes = strtoull(at, &at, 10);
    if (*at != ' ' || strspn(at + 1, "0123456789abcdef") != SHA256_TEXT - 1 || strcmp(at + SHA256_TEXT, "\n") != 0 ||
        head->bytes > BYTES_MAX) {
        return report(EXIT_REFUSED, "%s is damaged in its first line", path);
    }

    memcpy(head->digest, at + 1, SHA256_TEXT - 1);
    head->digest[SHA256_TEXT - 1] = '\0';
    return EXIT_DONE;
}

static void *allocate(void *data, size_t size)
{
    return arena_alloc(data, size);
}

static enum exit_code decode(const char *path, struct arena *memory, qvt_slice bytes,
                             Quark__Version__V1__SnapshotFile **out)
{
    const qvt_rpc_message_memory room = {allocate, memory, SIZE_MAX};
    ProtobufCMessage *message;
    qvt_error error;
    if (qvt_rpc_message_decode(&message, &quark__version__v1__snapshot_file__descriptor, bytes, &room, &error) !=
        QVT_OK) {
        return report(EXIT_REFUSED, "%s cannot be decoded: %s", path, error.message);
    }
    *out = (Quark__Version__V1__SnapshotFile *)message;
    return EXIT_DONE;
}

static enum exit_code read_content(FILE *file, const char *path, struct arena *memory,
                                   Quark__Version__V1__SnapshotFile **out)
{
    struct head head = {.bytes = 0};
    char digest[SHA256_TEXT];
    EXIT_TRY(read_head(file, path, &head));

    uint8_t *bytes = command_alloc(memory, (size_t)head.bytes + 1);
    size_t len = fread(bytes, 1, (size_t)head.bytes + 1, file);
    if (ferror(file) != 0) {
        return report(EXIT_REFUSED, "%s: %s", path, strerror(errno));
    }
    if (len < head.bytes) {
        return report(EXIT_REFUSED, "%s is cut: it has %zu of %" PRIu64 " bytes", path, len, head.bytes);
    }
    if (len > head.bytes) {
        return report(EXIT_REFUSED, "%s is damaged: it goes on behind its end", path);
    }

    format_digest(bytes, len, digest);
    if (strcmp(digest, head.digest) != 0) {
        return report(EXIT_REFUSED, "%s is damaged: its checksum is another one", path);
    }
    return decode(path, memory, qvt_slice_make(bytes, len), out);
}

enum exit_code snapshot_file_read(const char *path, struct arena *memory, Quark__Version__V1__SnapshotFile **out)
{
    bool is_stdin = strcmp(path, "-") == 0;
    FILE *file = stdin;
    if (!is_stdin) {
        file = fopen(path, "re");
    }
    if (file == NULL) {
        return report(errno == ENOENT ? EXIT_NOT_FOUND : EXIT_REFUSED, "%s: %s", path, strerror(errno));
    }

    enum exit_code code = read_content(file, is_stdin ? "stdin" : path, memory, out);
    if (!is_stdin) {
        (void)fclose(file);
    }
    return code;
}

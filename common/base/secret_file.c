#include "base/secret_file.h"

#include <stdio.h>
#include <string.h>

#include "base/secrets.h"
#include "base/text_source.h"
#include "base/trim.h"

qvt_status secret_file_read(char *out, size_t cap, const char *path)
{
    FILE *file = fopen(path, "re");
    struct text_source source;
    size_t len = 0;
    out[0] = '\0';
    if (file == NULL) {
        return QVT_UNAVAILABLE;
    }

    /* Otherwise a copy of the secret stays in the stream's buffer. */
    (void)setvbuf(file, NULL, _IONBF, 0);
    text_source_init(&source, file);

    int c = text_source_next(&source);
    while (c == '\n') {
        c = text_source_next(&source);
    }
    while (c != EOF && c != '\n' && c != '\0' && c != TEXT_SOURCE_BROKEN && len < cap) {
        out[len++] = (char)c;
        c = text_source_next(&source);
    }

    secrets_wipe(&source, sizeof source);
    (void)fclose(file);

    if (len == 0 || len == cap || c == TEXT_SOURCE_BROKEN) {
        secrets_wipe(out, len);
        return QVT_INVALID_ARGUMENT;
    }
    out[len] = '\0';
    return QVT_OK;
}

const char *secret_file_doubt(const char *password)
{
    size_t len = strlen(password);
    if (trim_blanks(qvt_slice_text(password)).len < len) {
        return "begins or ends with a blank";
    }
    if (len >= 2 && (password[0] == '"' || password[0] == '\'') && password[len - 1] == password[0]) {
        return "is in quotes";
    }
    return password[0] == '#' ? "begins with #, as a comment does" : NULL;
}

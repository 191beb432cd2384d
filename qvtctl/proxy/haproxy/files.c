#include "qvtctl/proxy/haproxy/files.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/cli/replace_file.h"
#include "qvtctl/proxy/haproxy/placeholders.h"
#include "qvtctl/proxy/haproxy/templates/embedded.h"

enum { INCLUDE_BYTES_MAX = 1 << 20 };

static const char EMPTY_MAP[] = "# This file stays empty. `qvtctl route haproxy` fills the map in HAProxy's memory.\n";

static bool read_own_lines(struct buf *lines, const char *path)
{
    if (buf_reserve(lines, INCLUDE_BYTES_MAX + 1) != QVT_OK) {
        command_end_without_memory();
    }

    FILE *file = fopen(path, "re");
    if (file != NULL) {
        lines->len = fread(lines->data, 1, INCLUDE_BYTES_MAX + 1, file);
    }

    const char *fault = NULL;
    if (file == NULL || ferror(file)) {
        fault = strerror(errno);
    } else if (lines->len > INCLUDE_BYTES_MAX) {
        fault = "it is larger than 1 MiB";
    } else if (memchr(lines->data, '\0', lines->len) != NULL) {
        fault = "it is not text in UTF-8";
    }

    if (fault != NULL) {
        (void)report(EXIT_REFUSED, "--include: cannot read %s: %s", path, fault);
    } else if (lines->len >= 3 && memcmp(lines->data, "\xEF\xBB\xBF", 3) == 0) {
        buf_drop_front(lines, 3);
    }

    if (file != NULL) {
        (void)fclose(file);
    }
    return fault == NULL;
}

/* HAProxy ignores what stands between a CR and the next LF. */
static void warn_of_lone_cr(qvt_slice lines, const char *path)
{
    for (size_t i = 0; i + 1 < lines.len; i++) {
        if (lines.data[i] == '\r' && lines.data[i + 1] != '\n' && lines.data[i + 1] != '\r') {
            report_notice("warning: --include: a line of %s ends in CR alone, so HAProxy ignores the next one; "
                          "end the lines with LF",
                          path);
            return;
        }
    }
}

bool files_read_include(struct buf *lines, const struct haproxy_config *config)
{
    if (config->include != NULL && !read_own_lines(lines, config->include)) {
        return false;
    }

    warn_of_lone_cr(buf_slice(lines), config->include);
    return true;
}

bool files_print_config(FILE *out, const struct haproxy_config *config)
{
    struct buf lines = BUF_INIT;
    const bool is_read = files_read_include(&lines, config);
    if (is_read) {
        haproxy_config_print(out, config, buf_slice(&lines));
    }
    buf_deinit(&lines);
    return is_read;
}

/* The new file replaces the old one in one step. So HAProxy never reads half of it, and qvtctl follows no link. */
static bool write_file(const char *path, qvt_slice text)
{
    const bool is_written = replace_file(path, &(struct new_file){.body = text, .mode = 0644, .ignores_umask = true});
    if (!is_written) {
        report_notice("warning: cannot write %s: %s; HAProxy does not start without it", path, strerror(errno));
    }
    return is_written;
}

bool files_write(const struct haproxy_config *config)
{
    const struct haproxy_names names = haproxy_names_of(config->backend);
    char map[PATH_MAX], lua[PATH_MAX];
    snprintf(map, sizeof map, "%s/%s.map", config->folder, names.file);
    snprintf(lua, sizeof lua, "%s/%s.lua", config->folder, names.file);

    struct template_values values = {.first = NULL};
    struct buf code = BUF_INIT;
    placeholders_for_actions(&values, config);
    template_expand(&code, qvt_slice_make(haproxy_actions, haproxy_actions_len), &values);
    template_values_deinit(&values);

    const bool is_written = write_file(map, qvt_slice_text(EMPTY_MAP)) && write_file(lua, buf_slice(&code));
    buf_deinit(&code);
    return is_written;
}

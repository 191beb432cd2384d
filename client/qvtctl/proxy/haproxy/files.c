#include "client/qvtctl/proxy/haproxy/files.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/qvtctl/cli/output/report.h"
#include "client/qvtctl/proxy/haproxy/pin_cookie.h"

enum { INCLUDE_BYTES_MAX = 1 << 20 };

static const char EMPTY_MAP[] = "# This file stays empty. `qvtctl route haproxy` fills the map in HAProxy's memory.\n";

/* HAProxy may end an action without notice if the client gives up. So waiting requests are counted by their
 * deadlines. */
static const char ACTIONS[] =
    "local waiting = {} -- for each second: how many requests wait until then\n"
    "\n"
    "-- Waiting requests may take half of the frontend's maxconn, or of the global one if that is 0.\n"
    "local function has_room(maxconn)\n"
    "  local count, now = 0, core.now().sec\n"
    "  for deadline, requests in pairs(waiting) do\n"
    "    if deadline < now then waiting[deadline] = nil else count = count + requests end\n"
    "  end\n"
    "  return count < (maxconn > 0 and maxconn or core.get_info().Maxconn) // 2\n"
    "end\n"
    "\n"
    "local function find_server(txn)\n"
    "  local key = txn:get_var('txn.qvt_slot') .. (txn:get_var('txn.qvt_hops') or '')\n"
    "  local method = txn.sf:method()\n"
    "  local reads = (method == 'GET' or method == 'HEAD') and not txn.f:req_hdr('upgrade')\n"
    "  return reads and map:lookup(key .. '" HAPROXY_READS "') or map:lookup(key) or '" HAPROXY_NO_SERVER "'\n"
    "end\n"
    "\n"
    "-- Waits 3 s for qvtctl to fill the map, and 20 s for a slot that moves.\n"
    "core.register_action(name .. '.wait', { 'http-req' }, function(txn, maxconn, without_map)\n"
    "  for _ = 1, 150 do\n"
    "    if map:lookup('" HAPROXY_DIGEST_KEY "') then break end\n"
    "    core.msleep(20)\n"
    "  end\n"
    "  local server = map:lookup('" HAPROXY_DIGEST_KEY "') and find_server(txn) or without_map\n"
    "  if server == '" HAPROXY_WAIT "' and has_room(tonumber(maxconn)) then\n"
    "    local deadline = core.now().sec + 21\n"
    "    waiting[deadline] = (waiting[deadline] or 0) + 1\n"
    "    repeat\n"
    "      core.msleep(100)\n"
    "      server = find_server(txn)\n"
    "    until server ~= '" HAPROXY_WAIT "' or core.now().sec >= deadline\n"
    "    waiting[deadline] = (waiting[deadline] or 1) - 1\n"
    "  end\n"
    "  txn:set_var('txn.qvt_server', server)\n"
    "end, 2)\n"
    "\n"
    "-- Another proxy may have learned of a silo a moment sooner. So a new pin waits up to 1 s for "
    "it.\n"
    "core.register_action(name .. '.pin', { 'http-req' }, function(txn)\n"
    "  local tag, issued = txn:get_var('txn.qvt_pin'):match('^(%x+)%.%d+%.(%d+)')\n"
    "  for _ = 1, 50 do\n"
    "    if not tag or math.abs(core.now().sec - tonumber(issued)) > 2 then return end\n"
    "    core.msleep(20)\n"
    "    local server = map:lookup(tag)\n"
    "    if server then txn:set_var('txn.qvt_pinned', server) return end\n"
    "  end\n"
    "end)\n"
    "\n";

static const char TESTER_ACTIONS[] =
    "-- Returns the token of a tester's link. The silo gets the query without it.\n"
    "local function take_link(txn)\n"
    "  local before, token, after = ('&' .. txn.sf:query()):match('^(.-)&qvt%-tester=([^&]*)(.*)')\n"
    "  if token then\n"
    "    local query = (before .. after):sub(2)\n"
    "    txn.http:req_set_uri(txn.sf:url():match('^[^?]*') .. (query == '' and '' or '?') .. query)\n"
    "  end\n"
    "  return token\n"
    "end\n"
    "\n"
    "-- With old-TOKEN, a trial asks the old build. If the target stood in, it would be compared with itself.\n"
    "local function ask_old_build(txn, token)\n"
    "  txn.http:req_set_header('qvt-tester', 'old-' .. token)\n"
    "  txn:set_var('txn.qvt_private', true)\n"
    "  txn:set_var('txn.qvt_user', '" HAPROXY_USER_TRIAL "')\n"
    "  local key = '" HAPROXY_TESTERS "' .. token\n"
    "  while map:lookup(key) do\n"
    "    if map:lookup(key) == txn:get_var('txn.qvt_server') then\n"
    "      txn:set_var('txn.qvt_server', '" HAPROXY_NO_SERVER "')\n"
    "    end\n"
    "    key = key .. '+'\n"
    "  end\n"
    "end\n"
    "\n"
    "-- A wrong token counts as none. If the proxy cannot tell whether it is wrong, the request gets no server.\n"
    "core.register_action(name .. '.tester', { 'http-req' }, function(txn, cookie)\n"
    "  local link = take_link(txn)\n"
    "  local given = link or txn.f:req_hdr('qvt-tester') or txn.sf:req_cook(cookie)\n"
    "  local for_old = given:match('^old%-(%x+)$')\n"
    "  if for_old and map:lookup('" HAPROXY_TESTERS "' .. for_old) then return ask_old_build(txn, for_old) end\n"
    "  local token = given:match('^%x+$')\n"
    "  local key = token and '" HAPROXY_TESTERS "' .. token\n"
    "  local is_tester = key and (map:lookup(key) or not map:lookup('" HAPROXY_TESTERS "'))\n"
    "  txn.http:req_set_header('qvt-tester', is_tester and token or 'off')\n"
    "  if link then txn:set_var('txn.qvt_link', is_tester and token or '') end\n"
    "  if link or is_tester then txn:set_var('txn.qvt_private', true) end\n"
    "  if is_tester then\n"
    "    txn:set_var('txn.qvt_user', '" HAPROXY_USER_TESTER "')\n"
    "    txn:set_var('txn.qvt_server', map:lookup(key .. (txn:get_var('txn.qvt_hops') or '')) or '" HAPROXY_NO_SERVER
    "')\n"
    "  end\n"
    "end, 1)\n";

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
    char draft[PATH_MAX + sizeof ".XXXXXX"];
    snprintf(draft, sizeof draft, "%s.XXXXXX", path);
    const int file = mkstemp(draft);
    const bool is_written = file >= 0 && fchmod(file, 0644) == 0 &&
                            dprintf(file, "%.*s", (int)text.len, (const char *)text.data) > 0 &&
                            rename(draft, path) == 0;

    if (!is_written) {
        report_notice("warning: cannot write %s: %s; HAProxy does not start without it", path, strerror(errno));
    }

    if (file >= 0) {
        (void)unlink(draft);
        (void)close(file);
    }
    return is_written;
}

bool files_write(const struct haproxy_config *config)
{
    const struct haproxy_names names = haproxy_names_of(config->backend);
    char map[PATH_MAX], lua[PATH_MAX];
    snprintf(map, sizeof map, "%s/%s.map", config->folder, names.file);
    snprintf(lua, sizeof lua, "%s/%s.lua", config->folder, names.file);

    struct buf code = BUF_INIT;
    if (buf_printf(&code, "local name, map = '%s', Map.new('%s', Map._str)\n%s%s%s", names.file, map, ACTIONS,
                   TESTER_ACTIONS, PIN_COOKIE_ACTIONS) != QVT_OK) {
        command_end_without_memory();
    }

    const bool is_written = write_file(map, qvt_slice_text(EMPTY_MAP)) && write_file(lua, buf_slice(&code));
    buf_deinit(&code);
    return is_written;
}

/* Each request of a user has the cookie, so HAProxy's own rules read it. Few answers set the cookie, and only a date may
 * show that they delete it, so Lua writes it.
 *
 * HAProxy's `cookie NAME prefix` cannot do this job, because its prefix is one fixed text for each server. */
#include "client/qvtctl/proxy/haproxy/pin_cookie.h"

#define PREFIX_PATTERN "[0-9a-f]{12}(?:[.][0-9]{1,20}){3}"

const char PIN_COOKIE_ACTIONS[] =
    "\n"
    "core.register_action(name .. '.join_cookies', { 'http-req' }, function(txn)\n"
    "  txn.http:req_set_header('cookie', table.concat(txn.http:req_get_headers().cookie, '; ', 0))\n"
    "end)\n"
    "\n"
    "local MONTHS = { jan = 1, feb = 2, mar = 3, apr = 4, may = 5, jun = 6,\n"
    "                 jul = 7, aug = 8, sep = 9, oct = 10, nov = 11, dec = 12 }\n"
    "\n"
    "-- Programs write dates in several formats. In each, the day comes before the year (RFC 6265, 5.1.1).\n"
    "local function is_past(date)\n"
    "  local hour, minute, second = date:match('(%d%d?):(%d%d?):(%d%d?)')\n"
    "  local day, year = date:gsub('%d+:%d+:%d+', ''):match('(%d%d?)%D+(%d%d%d?%d?)')\n"
    "  local month\n"
    "  for word in date:gmatch('(%a%a%a)%a*') do month = month or MONTHS[word] end\n"
    "  if not (hour and day and month) then return false end\n"
    "\n"
    "  year = tonumber(year)\n"
    "  if year < 70 then year = year + 2000 elseif year < 100 then year = year + 1900 end\n"
    "  local digits = ('%04d%02d%02d%02d%02d%02d'):format(year, month, day, hour, minute, second)\n"
    "  return digits <= os.date('!%Y%m%d%H%M%S')\n"
    "end\n"
    "\n"
    "local function is_deletion(value, attributes)\n"
    "  if value:match('^\"?%s*$') then return true end\n"
    "  local max_age = attributes:match(';%s*max%-age%s*=%s*(%-?%d+)')\n"
    "  if max_age then return tonumber(max_age) <= 0 end\n"
    "  return is_past(attributes:match(';%s*expires%s*=([^;]*)') or '')\n"
    "end\n"
    "\n"
    "-- Returns nil if the fallback has answered, or if a further try has added the prefix already.\n"
    "local function choose_prefix(txn)\n"
    "  if txn:get_var('txn.qvt_room') then return txn:get_var('txn.qvt_prefix') end\n"
    "\n"
    "  local pin\n"
    "  if txn:get_var('txn.qvt_new_pin') then\n"
    "    pin = txn:get_var('txn.qvt_new_pin') .. '.' .. core.now().sec\n"
    "  elseif txn:get_var('txn.qvt_pinned') == txn.sf:srv_name() then\n"
    "    pin = txn:get_var('txn.qvt_pin'):match('^%x+%.%d+%.%d+')\n"
    "  end\n"
    "  return pin and pin .. '.' .. txn:get_var('txn.qvt_slot')\n"
    "end\n"
    "\n"
    "local COOKIE_BYTES_MAX = 4096 -- browsers drop a larger cookie\n"
    "\n"
    "-- In a quoted value, the prefix goes inside the quotes.\n"
    "core.register_action(name .. '.prefix', { 'http-res' }, function(txn, cookie)\n"
    "  local prefix = choose_prefix(txn)\n"
    "  if not prefix then return end\n"
    "\n"
    "  local lines = txn.http:res_get_headers()['set-cookie']\n"
    "  txn.http:res_del_header('set-cookie')\n"
    "  for i = 0, #lines do\n"
    "    local key, equals, value, attributes = lines[i]:match('^([^=%s]*)(%s*=%s*\"?)([^;]*)(.*)')\n"
    "    local pair = key == cookie and key .. equals .. prefix .. '~' .. value\n"
    "    if pair and #pair <= COOKIE_BYTES_MAX and not is_deletion(value, attributes:lower()) then\n"
    "      lines[i] = pair .. attributes\n"
    "      if not txn:get_var('txn.qvt_user') then txn:set_var('txn.qvt_user', '" HAPROXY_USER_NEW "') end\n"
    "    end\n"
    "    txn.http:res_add_header('set-cookie', lines[i])\n"
    "  end\n"
    "end, 1)\n";

/* A browser sends a name twice if it has cookies for two paths, and the longer path comes first. HAProxy's req.cook
 * would take the last one, and misses a cookie that follows a lone quote in another value. So a pattern finds the
 * cookie. Its first group ends before the prefix, and its second group is the pin. */
void pin_cookie_print_reading(FILE *out, const struct haproxy_config *config)
{
    const struct haproxy_names names = haproxy_names_of(config->backend);
    char pattern[2 * HAPROXY_NAME_MAX];
    snprintf(pattern, sizeof pattern, "((?:^|[;,])\\s*\\Q%s\\E\\s*=\\s*\\x22?)(" PREFIX_PATTERN ")~",
             config->pin_cookie);

    fprintf(out,
            "    acl has_prefix var(txn.qvt_prefix) -m found\n"
            "    http-request lua.%s.join_cookies if { req.fhdr_cnt(cookie) gt 1 }\n"
            "    http-request set-var(txn.qvt_prefix) 'req.fhdr(cookie),regsub(\"^.*?%s.*\",\\2)' "
            "if { req.fhdr(cookie) -m reg '%s' } !again\n"
            "    http-request set-var(req.qvt_cookies) 'req.fhdr(cookie),regsub(\"%s\",\\1,g)' if has_prefix\n"
            "    http-request set-header cookie %%[var(req.qvt_cookies)] if has_prefix\n"
            "    http-request set-var(txn.qvt_pin) var(txn.qvt_prefix)\n",
            names.file, pattern, pattern, pattern);
}

void pin_cookie_print_writing(FILE *out, const struct haproxy_config *config)
{
    const struct haproxy_names names = haproxy_names_of(config->backend);
    fprintf(out, "    http-response lua.%s.prefix %s if { res.fhdr(set-cookie) -m beg -- %s }\n", names.file,
            config->pin_cookie, config->pin_cookie);
}

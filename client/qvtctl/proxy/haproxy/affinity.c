/* A pin is TAG.ROLLOUT.TIME, and in a cookie TAG.ROLLOUT.TIME.SLOT. The tag stands for a silo. TIME is the second in
 * which the user was placed, and ROLLOUT is plan.rollout at that time. The slot serves for requests without an id. The
 * client carries all of this, so proxies share no state.
 *
 * A request that a silo has refused passes these rules again, and has its pin in the header qvt-pin then. Only the pass
 * that has reached a silo writes a pin into the answer. */
#define _GNU_SOURCE /* strcasestr */
#include "client/qvtctl/proxy/haproxy/affinity.h"

#include <string.h>

#include "base/base64.h"
#include "client/qvtctl/cli/command.h"
#include "client/qvtctl/proxy/haproxy/pin_cookie.h"

#define PIN_PATTERN "^[0-9a-f]{12}[0-9.]{0,40}"
#define MARK_NEW "    http-response set-var(txn.qvt_user,ifnotset) str(" HAPROXY_USER_NEW ") if gets_pin"
#define SET_ID "    http-request set-var(txn.qvt_id,ifnotset,ifnotempty)"

/* Browsers send a cookie to all ports of a host, so the names of the proxy's cookies end with a hash of the type. */
static unsigned cookie_suffix(const struct haproxy_config *config)
{
    return (unsigned)(haproxy_hash("cookie", config->actor_type) & 0xFFFFFF);
}

/* --pin-cookie reads the proxy's own cookie too, so that the pins from an earlier --pin hold. */
static bool reads_own_pin(const struct haproxy_config *config)
{
    return config->pins_by_cookie || config->pin_cookie != NULL;
}

/* ---- requests ---- */

static void print_pin_reading(FILE *out, const struct haproxy_config *config)
{
    fputs("    acl has_pin var(txn.qvt_pin) -m found\n", out);
    if (reads_own_pin(config)) {
        fprintf(out,
                "    http-request set-var(txn.qvt_pin) req.cook(qvt-pin-%06x) unless again\n"
                "    http-request unset-var(txn.qvt_pin) unless again || { var(txn.qvt_pin) -m reg '" PIN_PATTERN
                "$' }\n",
                cookie_suffix(config));
    }
    if (config->pin_cookie != NULL) {
        pin_cookie_print_reading(out, config);
    }

    if (config->pins_by_header) {
        fprintf(out,
                "    http-request set-var(txn.qvt_pin) req.fhdr(%s,1),field(1,~) "
                "if !again { req.fhdr(%s,1) -m reg " PIN_PATTERN "~ }\n"
                "    http-request replace-header %s " PIN_PATTERN "~(.*) \\1 if !again has_pin\n",
                config->header, config->header, config->header);
    }
}

/* If a text is not valid percent-encoding, url_dec fails, and the next rule takes the text as it is. */
static void print_room_rules(FILE *out, const struct haproxy_config *config)
{
    static const char *const set = "    http-request set-var(txn.qvt_room,ifnotset,ifnotempty)";
    fputs("    acl room var(txn.qvt_room) -m found\n", out);
    if (config->path_segment > 0) {
        fprintf(out, "%s path,field(%u,/),url_dec,base64 unless has_id\n", set, config->path_segment + 1);
        fprintf(out, "%s path,field(%u,/),base64 unless has_id || room\n", set, config->path_segment + 1);
    }
    if (config->query != NULL) {
        fprintf(out, "%s urlp(%s),url_dec(1),base64 unless has_id\n", set, config->query);
        fprintf(out, "%s urlp(%s),base64 unless has_id || room\n", set, config->query);
    }

    fputs(SET_ID " var(txn.qvt_room)\n", out);
    if (config->has_pins) {
        fputs("    http-request unset-var(txn.qvt_pin) if room\n", out);
    }
}

/* `lower` turns the client's address into text. */
static void print_id_rules(FILE *out, const struct haproxy_config *config)
{
    fputs("    acl has_id var(txn.qvt_id) -m found\n", out);
    if (config->header != NULL) {
        fprintf(out, SET_ID " req.fhdr(%s,1),base64\n", config->header);
    }

    if (haproxy_config_has_rooms(config)) {
        print_room_rules(out, config);
    }
    if (config->cookie != NULL) {
        fprintf(out, SET_ID " req.cook(%s),base64\n", config->cookie);
    }
    if (config->by_client_address) {
        fputs(SET_ID " src,lower,base64\n", out);
    }

    if (config->cookie != NULL) {
        fputs("    http-request set-var(txn.qvt_new) uuid unless has_id || again\n" SET_ID " var(txn.qvt_new),base64\n",
              out);
    }
}

/* The hash is of the type, a zero byte and the id. HAProxy's texts cannot have a zero byte, so both parts are joined in
 * base64. Bytes in front make the first part a multiple of three bytes long. */
static void print_hash_rule(FILE *out, const char *actor_type)
{
    const size_t filler = 2 - strlen(actor_type) % 3;
    struct buf head = BUF_INIT, encoded = BUF_INIT;
    if (buf_printf(&head, "%.*s%s%c", (int)filler, "..", actor_type, '\0') != QVT_OK ||
        base64_encode_padded(&encoded, buf_slice(&head)) != QVT_OK) {
        command_end_without_memory();
    }

    fprintf(out,
            "    http-request set-var(txn.qvt_slot) str(%.*s),concat(,txn.qvt_id),b64dec,bytes(%zu),xxh64,"
            "and(1023) if !has_slot has_id\n",
            (int)encoded.len, (const char *)encoded.data, filler);
    buf_deinit(&head);
    buf_deinit(&encoded);
}

void affinity_print_slot_rules(FILE *out, const struct haproxy_config *config)
{
    fputs("\n    # The first id that is found decides the slot. A request without an id gets any slot.\n", out);
    if (config->has_pins) {
        print_pin_reading(out, config);
    }

    print_id_rules(out, config);
    fputs("    acl has_slot var(txn.qvt_slot) -m found\n", out);
    if (config->pin_cookie != NULL) {
        fputs("    # A login keeps its slot, even if a parallel request has given the visitor another id.\n"
              "    http-request set-var(txn.qvt_slot) var(txn.qvt_prefix),field(4,.),and(1023) if has_pin\n",
              out);
    }
    print_hash_rule(out, config->actor_type);
    if (reads_own_pin(config)) {
        fputs("    http-request set-var(txn.qvt_slot) var(txn.qvt_pin),field(4,.),and(1023) unless has_slot\n", out);
    }

    fputs("    http-request set-var(txn.qvt_slot) rand(1024) unless has_slot\n"
          "    http-request set-header qvt-slot %[var(txn.qvt_slot)]\n",
          out);
}

/* If the pinned silo refuses the second try too, the pin counts as broken, and the tries begin with the slot's first
 * server. */
static void print_pin_lookup(FILE *out, const char *map, const char *lua)
{
    fprintf(out,
            "    # A pin names a server. Some pins hold only if the request would go to the same build without them.\n"
            "    acl pinned var(txn.qvt_pinned) -m found\n"
            "    http-request set-var(txn.qvt_tag) var(txn.qvt_pin),field(1,.)\n"
            "    http-request set-var(txn.qvt_pinned) 'var(txn.qvt_tag),%s)' unless tester\n"
            "    http-request set-var(txn.qvt_pinned) 'var(txn.qvt_server),concat(" HAPROXY_BUILD "),%s),"
            "concat(/,txn.qvt_tag),%s)' if !pinned has_pin\n"
            "    http-request lua.%s.pin if !pinned has_pin !tester !again\n"
            "    http-request set-var(txn.qvt_server) var(txn.qvt_pinned)\n"
            "    http-request set-var(txn.qvt_user,ifnotset) var(txn.qvt_pin),field(2,.) if pinned\n"
            "    http-request set-var(txn.qvt_user,ifnotset) str(" HAPROXY_USER_BROKEN ") if !pinned has_pin\n"
            "    http-request set-header qvt-pin %%[var(txn.qvt_pin)] unless again\n"
            "    http-request set-header qvt-pin " HAPROXY_USER_BROKEN " if again pinned\n"
            "    http-request del-header qvt-hops if again pinned\n",
            map, map, map, lua);
}

void affinity_print_server_rules(FILE *out, const struct haproxy_config *config, const char *map)
{
    const struct haproxy_names names = haproxy_names_of(config->backend);
    fprintf(out,
            "    acl tester var(txn.qvt_user) -m str " HAPROXY_USER_TESTER "\n"
            "    http-request lua.%s.tester qvt-tester-%06x if { req.hdr(qvt-tester) -m found } || "
            "{ query -m sub qvt-tester= } || { req.cook(qvt-tester-%06x) -m len gt 0 }\n",
            names.file, cookie_suffix(config), cookie_suffix(config));
    if (config->has_pins) {
        print_pin_lookup(out, map, names.file);
    }
}

/* ---- answers ---- */

/* Prints the end of a rule that sets a cookie. The user's attributes replace the defaults with the same name. */
static void print_cookie_end(FILE *out, const struct haproxy_config *config, const char *condition)
{
    const char *own = config->cookie_attributes != NULL ? config->cookie_attributes : "";
    fprintf(out, "%s%s%s%s%s\" if %s\n", strcasestr(own, "Path=") != NULL ? "" : "; Path=/",
            strcasestr(own, "HttpOnly") != NULL ? "" : "; HttpOnly",
            strcasestr(own, "SameSite=") != NULL ? "" : "; SameSite=Lax", own[0] == '\0' ? "" : "; ", own, condition);
}

/* A silo that only repeats the request's id does not issue it. */
static void print_issue_rule(FILE *out, const char *fetch, const char *name)
{
    if (name != NULL) {
        fprintf(out,
                "    http-response set-var(txn.qvt_user,ifnotset) str(" HAPROXY_USER_ISSUED ") "
                "if { %s(%s) -m len gt 0 } !{ %s(%s),base64,strcmp(txn.qvt_id) eq 0 }\n",
                fetch, name, fetch, name);
    }
}

static void print_pin_writing(FILE *out, const struct haproxy_config *config, const char *map)
{
    fprintf(out,
            "    acl gets_pin var(txn.qvt_new_pin) -m found\n"
            "    http-response set-var(txn.qvt_new_pin) 'srv_name,%s)' unless pinned%s\n",
            map, haproxy_config_has_rooms(config) ? " || room" : "");

    if (config->pins_by_header) {
        fprintf(out,
                "    http-response replace-header %s (.+) %%[var(txn.qvt_new_pin)].%%[date]~\\1 if gets_pin\n"
                "    http-response replace-header %s (.+) %%[var(txn.qvt_pin)]~\\1 if { "
                "srv_name,strcmp(txn.qvt_pinned) eq 0 }\n" MARK_NEW " { res.fhdr(%s) -m found }\n",
                config->header, config->header, config->header);
    }
    if (config->pin_cookie != NULL) {
        pin_cookie_print_writing(out, config);
    }
}

/* Caches often strip the cookies from requests for static files. New cookies in these answers would replace the user's
 * own. A page always gets them, so that its scripts come from the same build.
 *
 * A 304 has no type, so the request must show whether it is for a page. An ETag does not mark a file, because many
 * frameworks add one to each answer. */
static void print_static_rules(FILE *out, const struct haproxy_config *config)
{
    fputs("    # A static or public answer gets no cookie of the proxy, unless it is a page or sets a cookie itself.\n",
          out);
    if (config->cookie != NULL) {
        fputs("    acl lacks_cookie var(txn.qvt_new) -m found\n", out);
    }
    if (config->pins_by_cookie) {
        fputs("    acl lacks_cookie var(txn.qvt_pinned,-) -m str -- -\n", out);
    } else if (config->pin_cookie != NULL) {
        fputs("    acl lacks_cookie var(txn.qvt_user) -m str " HAPROXY_USER_BROKEN "\n", out);
    }

    fputs("    acl page res.fhdr(content-type) -i -m beg text/html application/xhtml\n"
          "    acl sets_cookie res.fhdr(set-cookie) -m found\n"
          "    acl static status 304\n"
          "    acl static res.hdr(cache-control) -i public immutable\n"
          "    acl static res.fhdr(content-type) -i -m beg image/ audio/ video/ text/css application/wasm\n"
          "    acl static res.fhdr(content-type) -i -m sub javascript font\n"
          "    acl cacheable res.fhdr(last-modified) -m found\n"
          "    acl cacheable res.hdr(cache-control) -i -m reg ^(max-age|s-maxage)=0*[1-9]\n"
          "    acl uncached res.hdr(cache-control) -i private no-store no-cache\n"
          "    acl shared var(txn.qvt_shared) -m found\n"
          "    http-request set-var(txn.qvt_accept) req.hdr(accept,1) if lacks_cookie\n"
          "    http-response set-var(txn.qvt_shared) bool(1) unless !lacks_cookie || page || sets_cookie || "
          "!METH_GET || { status 304 } { var(txn.qvt_accept) -m str text/html } || "
          "!static !cacheable || !static uncached\n",
          out);
}

/* A visitor without an id gets a cookie, unless the silo sets it. */
static void print_id_cookie(FILE *out, const struct haproxy_config *config)
{
    fprintf(out,
            "    acl gets_id var(txn.qvt_new) -m len gt 0\n"
            "    http-response set-var(txn.qvt_new) str() if gets_id shared || gets_id { res.cook(%s) -m found }\n"
            "    http-response set-var(txn.qvt_private) bool(1) if gets_id\n"
            "    http-response add-header set-cookie \"%s=%%[var(txn.qvt_new)]",
            config->cookie, config->cookie);
    print_cookie_end(out, config, "gets_id");
}

static void print_own_pin(FILE *out, const struct haproxy_config *config, const char *value, const char *condition)
{
    fprintf(out,
            "    http-response set-var(txn.qvt_private) bool(1) if %s\n"
            "    http-response add-header set-cookie \"qvt-pin-%06x=%s",
            condition, cookie_suffix(config), value);
    print_cookie_end(out, config, condition);
}

static void print_own_cookies(FILE *out, const struct haproxy_config *config)
{
    print_static_rules(out, config);
    if (config->cookie != NULL) {
        print_id_cookie(out, config);
    }

    if (config->pins_by_cookie) {
        fputs(MARK_NEW " !shared\n", out);
        print_own_pin(out, config, "%[var(txn.qvt_new_pin)].%[date].%[var(txn.qvt_slot)]", "gets_pin !shared");
    } else if (config->pin_cookie != NULL) {
        fputs("    # A pin from an earlier --pin is emptied when it no longer holds.\n", out);
        print_own_pin(out, config, "", "gets_pin has_pin !has_prefix !again !shared");
    }
}

/* Browsers may still keep such an answer. Some CDNs obey only headers of their own. */
static void print_cache_rules(FILE *out)
{
    fputs("    # No shared cache may keep an answer that has a cookie of the proxy, or that is for a tester.\n"
          "    acl private var(txn.qvt_private) -m found\n"
          "    http-response replace-value cache-control '(?i)^(public|s-maxage=.*)$' private if private\n"
          "    http-response replace-header cache-control (.+) 'private, \\1' if private !{ res.hdr(cache-control) -i "
          "private }\n"
          "    http-response set-header cache-control private if private !{ res.hdr(cache-control) -i private }\n"
          "    http-response del-header cdn-cache-control -m end if private\n"
          "    http-response del-header surrogate-control if private\n",
          out);
}

/* `http-after-response` also marks HAProxy's own 502, 503 and 504, which are failures of the target. But a proxy that
 * knows no rollouts refuses each tester, and that says nothing about the target. */
static void print_tester_rules(FILE *out, const struct haproxy_config *config, const char *map)
{
    fprintf(out,
            "    http-response set-header cache-control no-store if tester\n"
            "    http-after-response set-header qvt-tester target if tester { 'str(" HAPROXY_TESTERS
            "),%s)' -m found }\n",
            map);
    if (config->has_pins) {
        fputs("    http-after-response set-var(txn.qvt_user) str(" HAPROXY_USER_TRIAL ") if tester !has_pin\n", out);
    }
}

void affinity_print_answer_rules(FILE *out, const struct haproxy_config *config, const char *map)
{
    fputc('\n', out);
    if (!config->has_pins) {
        print_issue_rule(out, "res.fhdr", config->header);
        print_issue_rule(out, "res.cook", config->cookie);
    }

    if (config->has_pins) {
        fputs("    http-response set-var(txn.qvt_user) var(txn.qvt_user),concat(" HAPROXY_USER_COOKIE ") "
              "if { res.fhdr(set-cookie) -m found } has_pin !tester\n",
              out);
        print_pin_writing(out, config, map);
    }
    if (config->cookie != NULL || reads_own_pin(config)) {
        print_own_cookies(out, config);
    }

    fprintf(out, "    http-response add-header set-cookie \"qvt-tester-%06x=%%[var(txn.qvt_link)]",
            cookie_suffix(config));
    print_cookie_end(out, config, "{ var(txn.qvt_link) -m found }");
    print_tester_rules(out, config, map);
    print_cache_rules(out);
}

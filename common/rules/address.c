/* Compares the addresses of silos, and finds mistakes in them.
 *
 * Both begin with the normal form of an address. address_fault then looks for what people get wrong most often, such
 * as 0.0.0.0, a URL, a port, or a variable that nobody replaced. No name is resolved, so an address without a known
 * fault may still be unreachable. */
#include "rules/address.h"

#include <arpa/inet.h>
#include <string.h>

/* Replaces the text of an IPv6 address, without its zone, by its shortest form. An IPv4 address in IPv6 becomes the
 * IPv4 address. Any other text stays. */
static size_t shorten_v6(char *text, size_t len)
{
    char copy[ADDRESS_TEXT_MAX + 1];
    char shortest[INET6_ADDRSTRLEN];
    struct in6_addr v6;
    const char *zone = memchr(text, '%', len);
    size_t host_len = zone == NULL ? len : (size_t)(zone - text);
    memcpy(copy, text, len);
    copy[host_len] = '\0';
    if (inet_pton(AF_INET6, copy, &v6) != 1) {
        return len;
    }

    if (IN6_IS_ADDR_V4MAPPED(&v6)) {
        (void)inet_ntop(AF_INET, &v6.s6_addr[12], shortest, sizeof shortest);
    } else {
        (void)inet_ntop(AF_INET6, &v6, shortest, sizeof shortest);
    }

    qvt_slice normal = qvt_slice_text(shortest);
    size_t zone_len = len - host_len;
    if (normal.len + zone_len > ADDRESS_TEXT_MAX) {
        return len;
    }
    memmove(text + normal.len, text + host_len, zone_len);
    memcpy(text, normal.data, normal.len);
    return normal.len + zone_len;
}

size_t address_normalize(qvt_slice address, char out[ADDRESS_TEXT_MAX])
{
    const uint8_t *text = address.data;
    size_t len = address.len;
    if (len > ADDRESS_TEXT_MAX) {
        return 0;
    }

    if (len > 1 && text[len - 1] == '.') {
        len--;
    }
    if (len > 2 && text[0] == '[' && text[len - 1] == ']') {
        text++;
        len -= 2;
    }

    for (size_t i = 0; i < len; i++) {
        bool is_upper = text[i] >= 'A' && text[i] <= 'Z';
        out[i] = (char)(is_upper ? text[i] + ('a' - 'A') : text[i]);
    }

    if (len > 0 && memchr(out, ':', len) != NULL) {
        return shorten_v6(out, len);
    }
    return len;
}

static bool has(qvt_slice text, const char *part)
{
    size_t len = strlen(part);
    for (; text.len >= len; text = qvt_slice_make(text.data + 1, text.len - 1)) {
        const uint8_t *found = memchr(text.data, part[0], text.len - len + 1);
        if (found == NULL) {
            return false;
        }
        text = qvt_slice_make(found, text.len - (size_t)(found - text.data));
        if (memcmp(found, part, len) == 0) {
            return true;
        }
    }
    return false;
}

/* Whether the address is like 10.0.0.5:11111, [10.0.0.5:11111] or [::1]:11111. A plain IPv6 address has no port.
 * `plain` is normalized. */
static bool has_port(qvt_slice address, qvt_slice plain)
{
    char text[ADDRESS_TEXT_MAX + 1];
    struct in6_addr v6;
    const char *zone;
    if (plain.len == 0 || !has(plain, ":")) {
        return has(address, "]:");
    }

    memcpy(text, plain.data, plain.len);
    text[plain.len] = '\0';
    zone = strchr(text, '%');
    text[zone == NULL ? plain.len : (size_t)(zone - text)] = '\0';

    const char *port = strrchr(text, ':');
    return port != NULL && port[1] != '\0' && port[1 + strspn(port + 1, "0123456789")] == '\0' &&
           inet_pton(AF_INET6, text, &v6) != 1;
}

/* Whether the address is like http://10.0.0.5. */
static bool has_scheme(qvt_slice address)
{
    size_t len = 0;
    while (len < address.len && ((address.data[len] | 0x20) >= 'a' && (address.data[len] | 0x20) <= 'z')) {
        len++;
    }
    return len > 0 && address.len - len > 3 && memcmp(address.data + len, "://", 3) == 0;
}

/* Multicast and broadcast: 224.0.0.0 and above, and ff00::/8. */
static bool is_group(qvt_slice plain)
{
    char text[ADDRESS_TEXT_MAX + 1];
    uint8_t bytes[16];
    memcpy(text, plain.data, plain.len);
    text[plain.len] = '\0';
    return (inet_pton(AF_INET, text, bytes) == 1 && bytes[0] >= 224) ||
           (inet_pton(AF_INET6, text, bytes) == 1 && bytes[0] == 0xff);
}

/* Whether the name is like .orders.svc or orders..svc. A path does not count. */
static bool has_empty_part(const char *text)
{
    const char *rest = text[0] == '.' ? text + strspn(text, ".") : text;
    return strchr(text, '/') == NULL && strstr(rest, rest == text ? ".." : ".") != NULL;
}

/* The text has only digits and dots. */
static bool has_large_part(const char *text)
{
    unsigned part = 0;
    for (; *text != '\0' && part <= 255; text++) {
        part = *text == '.' ? 0 : part * 10 + (unsigned)(*text - '0');
    }
    return part > 255;
}

/* Mistakes around an IPv4 address, such as the output of `hostname -I` or of `ip address`. NULL: none. */
static const char *find_v4_fault(const char *text)
{
    size_t len = strspn(text, "0123456789.");
    unsigned dots = 0;
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '.') {
            dots++;
        }
    }
    if (dots != 3) {
        return NULL;
    }

    if (text[len] != '\0' && strchr(" ,;", text[len]) != NULL) {
        return "is a list: give the one address that callers connect to";
    }
    if (text[len] == '/') {
        return "has the length of a network: leave out the / and what follows";
    }
    if (text[len] == '\0' && has_large_part(text)) {
        return "is not a valid IPv4 address: its numbers are at most 255";
    }
    return NULL;
}

const char *address_fault(qvt_slice address)
{
    static const char *const every[] = {"0.0.0.0", "::", "0", "*", "+"};
    char text[ADDRESS_TEXT_MAX + 1];
    qvt_slice plain = qvt_slice_make(text, address_normalize(address, text));
    text[plain.len] = '\0';

    /* Only these first characters need the comparisons below. */
    bool may_be_every = plain.len > 0 && strchr("0:*+", text[0]) != NULL;
    for (size_t i = 0; may_be_every && i < sizeof every / sizeof every[0]; i++) {
        if (qvt_slice_equal(plain, qvt_slice_text(every[i]))) {
            return "stands for every address of the machine: give the one that callers connect to";
        }
    }

    if (has(address, "$") || has(address, "{") || (address.len > 0 && address.data[0] == '%')) {
        return "has a variable that nobody replaced by its value";
    }
    if (has_scheme(address)) {
        return "is a URL: give only the host, without a scheme";
    }
    if (is_group(plain)) {
        return "is the address of a group, not of one machine";
    }
    if (has_empty_part(text)) {
        return "lacks a part of its name, as if a variable was empty";
    }
    if (has_port(address, plain)) {
        return "has a port: give the port in its own field";
    }
    return find_v4_fault(text);
}

bool address_is_same(qvt_slice one, uint32_t one_port, qvt_slice other, uint32_t other_port)
{
    char one_text[ADDRESS_TEXT_MAX];
    char other_text[ADDRESS_TEXT_MAX];
    if (one_port != other_port || one_port == 0) {
        return false;
    }
    if (qvt_slice_equal(one, other)) { /* the usual case */
        return one.len > 0 && one.len <= ADDRESS_TEXT_MAX;
    }

    size_t one_len = address_normalize(one, one_text);
    size_t other_len = address_normalize(other, other_text);
    return one_len > 0 && one_len == other_len && memcmp(one_text, other_text, one_len) == 0;
}

bool address_is_open(enum proto_silo_status status, enum proto_scheduling scheduling)
{
    return status == SILO_STATUS_ACTIVE && scheduling != SCHEDULING_DRAINING;
}

bool address_displaces(size_t open)
{
    return open == 1;
}

bool address_is_displaced(enum proto_scheduling scheduling, qvt_slice displaced_by)
{
    return scheduling == SCHEDULING_DRAINING && displaced_by.len > 0;
}

enum proto_scheduling address_scheduling_after(enum proto_scheduling operator_scheduling)
{
    return operator_scheduling == SCHEDULING_UNSPECIFIED ? SCHEDULING_SCHEDULABLE : operator_scheduling;
}

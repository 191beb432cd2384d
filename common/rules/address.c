/* Reads, writes and compares the addresses of silos.
 *
 * An address is an IPv6 address, an IPv4 address, a host name or the path of a socket. address_fault refuses all other
 * texts, and the IP addresses that belong to no single machine. It knows common mistakes only to explain a refusal. No
 * name is resolved, so an address without a fault may still be unreachable. */
#include "rules/address.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/minmax.h"

enum { ZONE_MAX = 64, FIRST_OF_IPV4 = 12, FIRST_GROUP_NET = 224, LAST_GROUP_NET = 239 };

static const char DIGITS[] = "0123456789";
static const char EVERY_ADDRESS[] = "stands for every address of the machine: give the one that callers connect to";
static const char GROUP_ADDRESS[] = "is the address of a group, not of one machine";
static const char MISSING_PART[] = "lacks a part of its name, as if a variable was empty";

static bool has_byte(qvt_slice text, char byte)
{
    return text.len > 0 && memchr(text.data, byte, text.len) != NULL;
}

static bool begins_with(qvt_slice text, const char *start)
{
    const size_t len = strlen(start);
    return text.len >= len && memcmp(text.data, start, len) == 0;
}

static bool ends_with(qvt_slice text, const char *end)
{
    const size_t len = strlen(end);
    return text.len >= len && memcmp(text.data + text.len - len, end, len) == 0;
}

static qvt_slice without_last_dot(qvt_slice text)
{
    return text.len > 1 && text.data[text.len - 1] == '.' ? qvt_slice_make(text.data, text.len - 1) : text;
}

qvt_slice address_without_brackets(qvt_slice address)
{
    if (address.len > 2 && address.data[0] == '[' && address.data[address.len - 1] == ']') {
        return qvt_slice_make(address.data + 1, address.len - 2);
    }
    return address;
}

/* ---- the forms of an address ---- */

enum name_kind {
    NAME_NONE,
    NAME_WITH_GAP, /* the text would be a name, but one of its parts is empty */
    NAME_OF_NUMBERS,
    NAME_OF_WORDS
};

/* A name has parts with dots between them. Resolvers take more than RFC 1123 allows, such as underscores, and many
 * callers convert names that are not ASCII. */
static enum name_kind classify_name(qvt_slice text)
{
    bool has_digit = false, has_letter = false, has_dash = false, has_gap = false;
    uint8_t before = '.';

    for (size_t i = 0; i < text.len; before = text.data[i++]) {
        const uint8_t byte = text.data[i];
        if (byte >= '0' && byte <= '9') {
            has_digit = true;
        } else if (byte == '.') {
            has_gap |= before == '.';
        } else if (((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z') || byte >= 0x80) {
            has_letter = true;
        } else if (byte == '-' || byte == '_') {
            has_dash = true;
        } else {
            return NAME_NONE;
        }
    }

    if (has_gap || before == '.') {
        return NAME_WITH_GAP;
    }
    if (!has_digit && !has_letter) {
        return NAME_NONE;
    }
    return has_letter || has_dash ? NAME_OF_WORDS : NAME_OF_NUMBERS;
}

struct ipv6 {
    struct in6_addr bytes;
    qvt_slice zone; /* with its %; empty: none */
};

/* Reads an IPv6 address without brackets. Its zone is the name or the number of an interface (RFC 4007 §11). */
static bool read_ipv6(struct ipv6 *out, qvt_slice text)
{
    if (!has_byte(text, ':')) {
        return false;
    }

    char host[INET6_ADDRSTRLEN];
    const uint8_t *percent = memchr(text.data, '%', text.len);
    const size_t host_len = percent == NULL ? text.len : (size_t)(percent - text.data);
    out->zone = qvt_slice_make(text.data + host_len, text.len - host_len);
    if (host_len >= sizeof host || out->zone.len > ZONE_MAX) {
        return false;
    }
    if (percent != NULL && classify_name(qvt_slice_make(percent + 1, out->zone.len - 1)) < NAME_OF_NUMBERS) {
        return false;
    }

    memcpy(host, text.data, host_len);
    host[host_len] = '\0';
    return inet_pton(AF_INET6, host, &out->bytes) == 1;
}

/* The zone keeps its case, because the names of interfaces differ by case. */
static size_t append_zone(char out[ADDRESS_TEXT_MAX], qvt_slice zone)
{
    const size_t len = strlen(out);
    memcpy(out + len, zone.data, zone.len);
    out[len + zone.len] = '\0';
    return len + zone.len;
}

/* A relative path such as a/b needs ./ or .sock, because it looks like a name with the rest of a URL. Linux's abstract
 * sockets begin with @, and gRPC has two prefixes of its own. */
bool address_is_socket_path(qvt_slice text)
{
    static const char *const starts[] = {"/", "./", "../", "@", "unix:", "unix-abstract:"};
    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++) {
        if (begins_with(text, starts[i])) {
            return text.len > strlen(starts[i]);
        }
    }
    return has_byte(text, '/') && (ends_with(text, ".sock") || ends_with(text, ".socket"));
}

/* ---- writing ---- */

qvt_slice address_to_store(qvt_slice address, char room[ADDRESS_TEXT_MAX])
{
    struct ipv6 ip;
    if (!read_ipv6(&ip, address_without_brackets(address))) {
        return address;
    }

    (void)inet_ntop(AF_INET6, &ip.bytes, room, INET6_ADDRSTRLEN);
    return qvt_slice_make(room, append_zone(room, ip.zone));
}

size_t address_normalize(qvt_slice address, char out[ADDRESS_TEXT_MAX])
{
    if (address.len > ADDRESS_TEXT_MAX) {
        return 0;
    }

    struct ipv6 ip;
    const qvt_slice text = address_without_brackets(without_last_dot(address));
    if (read_ipv6(&ip, text)) {
        if (IN6_IS_ADDR_V4MAPPED(&ip.bytes)) {
            (void)inet_ntop(AF_INET, &ip.bytes.s6_addr[FIRST_OF_IPV4], out, INET6_ADDRSTRLEN);
        } else {
            (void)inet_ntop(AF_INET6, &ip.bytes, out, INET6_ADDRSTRLEN);
        }
        return append_zone(out, ip.zone);
    }

    for (size_t i = 0; i < text.len; i++) {
        const bool is_upper = text.data[i] >= 'A' && text.data[i] <= 'Z';
        out[i] = (char)(is_upper ? text.data[i] + ('a' - 'A') : text.data[i]);
    }
    return text.len;
}

const char *address_with_port(qvt_slice address, uint32_t port, char room[ADDRESS_WITH_PORT_SIZE])
{
    const qvt_slice host = address_without_brackets(address);
    const int len = (int)min_size(host.len, ADDRESS_TEXT_MAX);
    (void)snprintf(room, ADDRESS_WITH_PORT_SIZE, has_byte(host, ':') ? "[%.*s]:%" PRIu32 : "%.*s:%" PRIu32, len,
                   len > 0 ? (const char *)host.data : "", port);
    return room;
}

/* ---- faults ---- */

/* Multicast is 224.0.0.0/4 (RFC 1112 §4). The addresses above it belong to single machines, such as the pods of GKE.
 * Only the broadcast address 255.255.255.255 does not. */
static bool is_ipv4_group(uint32_t first_number, bool is_broadcast)
{
    return (first_number >= FIRST_GROUP_NET && first_number <= LAST_GROUP_NET) || is_broadcast;
}

static const char *find_ipv6_fault(const struct in6_addr *ip)
{
    static const uint8_t zeros[4] = {0}, broadcast[4] = {255, 255, 255, 255};
    const uint8_t *ipv4 = &ip->s6_addr[FIRST_OF_IPV4];
    const bool is_ipv4 = IN6_IS_ADDR_V4MAPPED(ip);

    if (IN6_IS_ADDR_UNSPECIFIED(ip) || (is_ipv4 && memcmp(ipv4, zeros, sizeof zeros) == 0)) {
        return EVERY_ADDRESS;
    }
    if (IN6_IS_ADDR_MULTICAST(ip) ||
        (is_ipv4 && is_ipv4_group(ipv4[0], memcmp(ipv4, broadcast, sizeof broadcast) == 0))) {
        return GROUP_ADDRESS;
    }
    return NULL;
}

/* The text is a NAME_OF_NUMBERS. */
static bool has_leading_zero(qvt_slice text)
{
    for (size_t i = 0; i + 1 < text.len; i++) {
        const bool begins_number = i == 0 || text.data[i - 1] == '.';
        if (begins_number && text.data[i] == '0' && text.data[i + 1] != '.') {
            return true;
        }
    }
    return false;
}

/* The address is a NAME_OF_NUMBERS, perhaps with a dot at its end. Resolvers read short forms such as 127.1 too. One
 * number alone may be a host name, such as the id of a container. */
static const char *find_ipv4_fault(qvt_slice address)
{
    const qvt_slice text = without_last_dot(address);
    uint32_t count = 1, number = 0, first = 0, largest = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '.') {
            number = min_u32(number * 10 + (uint32_t)(text.data[i] - '0'), UINT8_MAX + 1);
            largest = max_u32(largest, number);
        } else {
            if (count == 1) {
                first = number;
            }
            number = 0;
            count++;
        }
    }

    if (largest == 0) {
        return EVERY_ADDRESS;
    }
    if (count == 1) {
        return NULL;
    }
    if (count > 4 || largest > UINT8_MAX) {
        return "is not a valid IPv4 address: it has four numbers, which are at most 255";
    }
    if (text.len < address.len) {
        return count < 4 ? MISSING_PART
                         : "ends with a dot, so callers would take it for a host name: leave the dot out";
    }
    if (has_leading_zero(text)) {
        return "has a number with a leading zero, which callers would read as octal: leave such zeros out";
    }
    return is_ipv4_group(first, qvt_slice_equal(text, qvt_slice_text("255.255.255.255"))) ? GROUP_ADDRESS : NULL;
}

static bool is_ip_address(qvt_slice text)
{
    struct ipv6 ip;
    return read_ipv6(&ip, address_without_brackets(text)) ||
           (classify_name(text) == NAME_OF_NUMBERS && has_byte(text, '.'));
}

/* Whether the text is like 10.0.0.5:11111 or [::1]:11111. It is no IPv6 address. */
static bool has_port(const char *text)
{
    const char *colon = strrchr(text, ':');
    if (colon == NULL || colon[1] == '\0' || colon[1 + strspn(colon + 1, DIGITS)] != '\0') {
        return false;
    }

    const qvt_slice host = qvt_slice_make(text, (size_t)(colon - text));
    return !has_byte(host, ':') || is_ip_address(host) || address_is_socket_path(qvt_slice_text(text));
}

/* Whether the text is like http://10.0.0.5. */
static bool has_scheme(const char *text)
{
    const size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyz");
    return len > 0 && strncmp(text + len, "://", 3) == 0;
}

/* Returns the common mistake in a text that is neither an IP address nor a host name. NULL: it has none of these. */
static const char *find_mistake(qvt_slice address)
{
    char text[ADDRESS_TEXT_MAX + 1];
    text[address_normalize(address, text)] = '\0';

    if (strcmp(text, "*") == 0 || strcmp(text, "+") == 0) {
        return EVERY_ADDRESS;
    }
    if (strpbrk(text, "${") != NULL || text[0] == '%' || text[0] == '<') {
        return "has a variable that nobody replaced by its value";
    }
    if (has_scheme(text)) {
        return "is a URL: give only the host, without a scheme";
    }
    if (strstr(text, "..") != NULL && strchr(text, '/') == NULL) {
        return MISSING_PART;
    }
    if (has_port(text)) {
        return "has a port: give the port in its own field";
    }

    /* Such as the output of `hostname -I`, or of `ip address`. */
    const size_t first_len = strcspn(text, " ,;/");
    if (text[first_len] == '\0' || !is_ip_address(qvt_slice_make(text, first_len))) {
        return NULL;
    }
    if (text[first_len] == '/') {
        return "has the length of a network: leave out the / and what follows";
    }
    return "is a list: give the one address that callers connect to";
}

const char *address_fault(qvt_slice address)
{
    switch (classify_name(without_last_dot(address))) {
    case NAME_OF_WORDS: return NULL;
    case NAME_OF_NUMBERS: return find_ipv4_fault(address);
    case NAME_WITH_GAP: return MISSING_PART;
    case NAME_NONE: break;
    }

    struct ipv6 ip;
    if (read_ipv6(&ip, address_without_brackets(address))) {
        return find_ipv6_fault(&ip.bytes);
    }

    const char *mistake = find_mistake(address);
    if (mistake != NULL || address_is_socket_path(address)) {
        return mistake;
    }
    return "is not an IPv4 address, an IPv6 address, a host name, or a socket path that begins with / or ./";
}

/* ---- two silos at one address ---- */

bool address_is_loopback(qvt_slice address)
{
    char room[ADDRESS_TEXT_MAX];
    const qvt_slice text = qvt_slice_make(room, address_normalize(address, room));
    if (classify_name(text) == NAME_OF_NUMBERS) {
        return begins_with(text, "127.");
    }

    /* RFC 6761 §6.3 reserves the names. */
    return qvt_slice_equal(text, qvt_slice_text("::1")) || qvt_slice_equal(text, qvt_slice_text("localhost")) ||
           ends_with(text, ".localhost");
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

#include "qvtctl/wrapper/own_address.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "qvtctl/cli/output/report.h"
#include "rpc/call/endpoint.h"
#include "rules/address.h"

/* An address is often gone for a moment while an interface restarts. The silo must not move to another network then. */
enum { LOSS_PATIENCE_MS = 5000 };

/* --- choosing --- */

struct choice {
    enum own_address_kind kind;
    char text[NET_ADDRESS_TEXT_MAX];
};

/* A UDP socket gets its source address when it connects, and sends nothing. */
static enum own_address_kind find_source(struct sockaddr_storage *source, const struct sockaddr_storage *tracker)
{
    socklen_t size = sizeof *source;
    const int probe = socket(tracker->ss_family, SOCK_DGRAM, 0);
    if (probe < 0) {
        return OWN_NONE;
    }

    const bool has_route = connect(probe, (const struct sockaddr *)tracker, sizeof *tracker) == 0 &&
                           getsockname(probe, (struct sockaddr *)source, &size) == 0;
    (void)close(probe);

    if (!has_route) {
        return OWN_NONE;
    }
    if (net_address_is_loopback(source)) {
        return OWN_LOOPBACK;
    }
    if (tracker->ss_family == AF_INET) {
        return OWN_IPV4;
    }
    return IN6_IS_ADDR_LINKLOCAL(&((const struct sockaddr_in6 *)source)->sin6_addr) ? OWN_LINK_LOCAL : OWN_IPV6;
}

static struct choice find_best_source(const qvt_client_options *client)
{
    struct choice best = {.kind = OWN_NONE};
    bool lacks_answer = false;

    for (size_t i = 0; i < client->endpoint_count && best.kind != OWN_IPV4; i++) {
        struct channel_endpoint endpoint;
        struct net_answer trackers;
        if (channel_endpoint_parse(&endpoint, client->endpoints[i], NULL) != QVT_OK) {
            continue;
        }

        net_lookup_briefly(&trackers, endpoint.host, endpoint.port);
        lacks_answer |= net_answer_is_missing(&trackers);
        for (size_t j = 0; j < trackers.count; j++) {
            struct sockaddr_storage source;
            const enum own_address_kind kind = find_source(&source, &trackers.addresses[j]);
            if (kind > best.kind && uv_ip_name((struct sockaddr *)&source, best.text, sizeof best.text) == 0) {
                best.kind = kind;
            }
        }
    }

    if (best.kind == OWN_LOOPBACK) {
        /* A name without an answer may be on another machine. Proxies there could not reach a loopback address. */
        return (struct choice){lacks_answer ? OWN_NONE : OWN_LOOPBACK, "127.0.0.1"};
    }
    return best;
}

static void take_choice(struct own_address *own, const struct choice *choice)
{
    memcpy(own->text, choice->text, sizeof choice->text);
    own->kind = choice->kind;
    own->choice_due_ms = 0;
    own->has_logged_fault = false;
}

bool own_address_choose(struct own_address *own)
{
    const struct choice choice = find_best_source(&own->membership->client);
    take_choice(own, &choice);
    own->first_kind = choice.kind;
    return choice.kind != OWN_NONE;
}

/* --- choosing again --- */

static bool refuses_bind(const char *address)
{
    char text[ADDRESS_WITH_PORT_SIZE];
    struct sockaddr_storage place;
    if (net_address_parse(&place, address_with_port(qvt_slice_text(address), 0, text)) != QVT_OK) {
        return false;
    }

    const int probe = socket(place.ss_family, SOCK_DGRAM, 0);
    if (probe < 0) {
        return false;
    }

    const bool is_refused = bind(probe, (const struct sockaddr *)&place, sizeof place) != 0 && errno == EADDRNOTAVAIL;
    (void)close(probe);
    return is_refused;
}

/* A sandbox may forbid the list of interfaces. A bind alone would not do, because it succeeds at an interface that is
 * down, and at every address with the setting ip_nonlocal_bind. */
static bool is_lost(const char *address)
{
    uv_interface_address_t *interfaces;
    int count;
    if (uv_interface_addresses(&interfaces, &count) != 0) {
        return refuses_bind(address);
    }

    bool is_listed = false;
    for (int i = 0; i < count && !is_listed; i++) {
        char text[NET_ADDRESS_TEXT_MAX];
        is_listed = uv_ip_name((const struct sockaddr *)&interfaces[i].address, text, sizeof text) == 0 &&
                    strcmp(text, address) == 0;
    }

    uv_free_interface_addresses(interfaces, count);
    return !is_listed;
}

static void move_silo(struct own_address *own, const struct choice *choice, const char *why)
{
    qvt_error error;
    qvt_silo *silo = own->membership->silo;
    if (silo == NULL || life_move(silo, choice->text, &error) == QVT_OK) {
        report_notice("the silo moves from %s to %s, because %s", own->text, choice->text, why);
        take_choice(own, choice);
    } else if (!own->has_logged_fault) {
        own->has_logged_fault = true;
        report_notice("warning: the silo cannot move from %s to %s: %s", own->text, choice->text, error.message);
    }
}

/* The machine would never lose a loopback or link-local address, so the silo would stay where no caller reaches it. */
static void replace_lost_address(struct own_address *own)
{
    const struct choice choice = find_best_source(&own->membership->client);
    if (choice.kind >= OWN_IPV6 && strcmp(choice.text, own->text) != 0) {
        move_silo(own, &choice, "the machine has lost that address");
    }
}

static void return_to_ipv4(struct own_address *own)
{
    const struct choice choice = find_best_source(&own->membership->client);
    own->choice_due_ms = 0;
    if (choice.kind == OWN_IPV4) {
        move_silo(own, &choice, "the machine has an IPv4 address again");
    }
}

void own_address_follow(struct own_address *own, int64_t now_ms)
{
    const bool is_gone = own->kind != OWN_LOOPBACK && is_lost(own->text);
    const bool misses_ipv4 = own->first_kind == OWN_IPV4 && own->kind != OWN_IPV4;

    if (!is_gone && !misses_ipv4) {
        own->choice_due_ms = 0;
    } else if (own->choice_due_ms == 0) {
        own->choice_due_ms = now_ms + LOSS_PATIENCE_MS;
    } else if (now_ms >= own->choice_due_ms && is_gone) {
        replace_lost_address(own);
    } else if (now_ms >= own->choice_due_ms) {
        return_to_ipv4(own);
    }
}

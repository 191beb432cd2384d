#include "qvtctl/proxy/starting.h"

/* An incarnation is the tracker's wall time at the registration, so a proxy that restarts knows the silo's age. If this
 * machine's clock is behind, the time in the roster ends the start. */
bool starting_is_new(const struct known_silo *silo, const struct roster_entry *entry, int64_t now_ms, int64_t wall_us)
{
    if (wall_us - SILO_START_MAX_US >= (int64_t)silo->incarnation) {
        return false;
    }
    if (entry == NULL) {
        return true;
    }

    /* A program that only registers again keeps its server, which still passes. */
    if (entry->health == HEALTH_PASSING) {
        return false;
    }
    if (entry->incarnation != silo->incarnation) {
        return true;
    }
    return !entry->has_passed && now_ms - entry->entered_ms < SILO_START_MAX_US / 1000;
}

static bool is_closed(const struct choice_server *server)
{
    return server->silo != NULL && server->silo->is_closed;
}

static bool passes_checks(const struct choice_server *server)
{
    return choice_standing(server) == STANDING_PASSING;
}

bool starting_needs_stand_in(const struct choice_server *servers, uint16_t count)
{
    bool has_new = false, has_passing = false;
    for (const struct choice_server *server = servers; server < servers + count; server++) {
        if (server->silo != NULL && !is_closed(server)) {
            has_new |= server->is_new;
            has_passing |= passes_checks(server) && !server->is_last_resort;
        }
    }
    return has_new && !has_passing;
}

/* A silo that gets no requests any more does not stand in, because its program may have saved its state by now. */
void starting_mark_servers(struct proxy_plan *plan, struct choice_server *servers)
{
    const bool needs_stand_in = starting_needs_stand_in(servers, plan->server_count);
    for (struct choice_server *server = servers; server < servers + plan->server_count; server++) {
        server->stands_in = needs_stand_in && is_closed(server) && server->was_routed && passes_checks(server);
        plan->has_stand_in |= server->stands_in;
    }

    const struct choice_checks checks = choice_read_checks(servers, plan->server_count);
    for (uint16_t i = 0; i < plan->server_count; i++) {
        const enum check_standing best = choice_best_standing(&checks, &servers[i]);
        servers[i].is_starting = servers[i].is_new && best == STANDING_PASSING;
        plan->servers[i].is_starting = servers[i].is_starting;
        plan->servers[i].is_taken_out = servers[i].is_failing && choice_standing(&servers[i]) > best;
        plan->lacks_checks |= servers[i].is_new && !servers[i].is_failing;
    }
}

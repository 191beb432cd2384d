#include "client/proxy/plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/command.h"

struct planning {
    struct plan *plan;
    struct hosts *hosts;
    plan_namer *name_server;
    const void *data;
    bool is_pending;
    const qvt_found_silo *silos[PLAN_SERVERS_MAX]; /* the silo behind each of plan->servers */
};

/* The index of the silo's server, which is added if it is new. PLAN_NO_SERVER: the silo's IP address is not known. */
static uint16_t server_of(struct planning *planning, const qvt_found_silo *silo)
{
    struct plan *plan = planning->plan;
    char ip[INET6_ADDRSTRLEN];
    for (uint16_t i = 0; i < plan->server_count; i++) {
        if (planning->silos[i] == silo) {
            return i;
        }
    }
    const enum host_state state = hosts_find(planning->hosts, silo, ip);
    planning->is_pending = planning->is_pending || state == HOST_PENDING;
    if (state != HOST_KNOWN) {
        return PLAN_NO_SERVER;
    }
    planning->silos[plan->server_count] = silo;
    struct plan_server *server = &plan->servers[plan->server_count];
    server->name = planning->name_server(planning->data, silo, ip);
    server->incarnation = silo->incarnation;
    snprintf(server->address, sizeof server->address, strchr(ip, ':') != NULL ? "[%s]:%u" : "%s:%u", ip, silo->port);
    return plan->server_count++;
}

static void fill_slot(struct planning *planning, const qvt_routes *routes, uint32_t number)
{
    struct plan *plan = planning->plan;
    struct plan_slot *slot = &plan->slots[number];
    const qvt_found_silo *silo;
    slot->blamed = PLAN_NO_SERVER;
    slot->move = qvt_routes_move(routes, number);
    for (size_t place = 0; slot->count < PLAN_PLACES && (silo = qvt_routes_silo(routes, number, place)) != NULL;
         place++) {
        slot->servers[slot->count] = server_of(planning, silo);
        if (slot->servers[slot->count] != PLAN_NO_SERVER) {
            slot->count++;
        }
    }
    if (slot->count == 0) {
        plan->unserved_slots++;
    } else if (!plan->servers[slot->servers[0]].has_slots) {
        plan->servers[slot->servers[0]].has_slots = true;
        plan->serving_count++;
    }
}

struct plan *plan_new(const qvt_routes *routes, struct hosts *hosts, plan_namer *name_server, const void *data)
{
    struct plan *plan = calloc(1, sizeof *plan);
    if (plan == NULL) {
        command_end_without_memory();
    }
    struct planning planning = {.plan = plan, .hosts = hosts, .name_server = name_server, .data = data};
    plan->answer = *qvt_routes_answer(routes);
    for (uint32_t slot = 0; slot < QVT_ROUTES_SLOTS; slot++) {
        fill_slot(&planning, routes, slot);
    }
    hosts_forget_unused(hosts);
    if (planning.is_pending) {
        plan_free(plan);
        return NULL;
    }
    return plan;
}

void plan_hold(struct plan *plan, uint32_t slot, bool is_held)
{
    if (plan->slots[slot].is_held != is_held) {
        plan->slots[slot].is_held = is_held;
        plan->is_translated = false;
    }
}

void plan_free(struct plan *plan)
{
    if (plan != NULL) {
        for (uint32_t i = 0; i < plan->server_count; i++) {
            free(plan->servers[i].name);
        }
        free(plan);
    }
}

#include "qvtctl/proxy/pins.h"

#include <string.h>

#include "rules/slot_hash.h"

/* The incarnation is no part of the tag, because a program keeps its logins if its silo has to register again. */
static uint64_t tag_of(const struct known_silo *silo)
{
    const struct slot_key key = slot_key_make(qvt_slice_text("pin"));
    return (slot_hash(&key, qvt_slice_text(silo->id)) ^ silo->pinned_build) >> 16;
}

/* The oldest silo comes first, so that a tester keeps a login while further silos join. */
static void add_testers_servers(struct proxy_plan *plan, const struct known_routes *known,
                                const struct choice_server *servers)
{
    for (uint64_t last = 0; plan->testers.count < PLAN_PLACES;) {
        uint16_t next = PLAN_NO_SERVER;
        for (uint16_t i = 0; i < plan->server_count && servers[i].silo != NULL; i++) {
            const struct known_silo *silo = servers[i].silo;
            if (silo->build == known->rollout.target_key && !silo->is_closed && !plan->servers[i].is_taken_out &&
                silo->incarnation > last &&
                (next == PLAN_NO_SERVER || silo->incarnation < servers[next].silo->incarnation)) {
                next = i;
            }
        }

        if (next == PLAN_NO_SERVER) {
            return;
        }
        plan->testers.servers[plan->testers.count++] = next;
        last = servers[next].silo->incarnation;
    }
}

static bool reads_all_slots(const struct known_routes *known, const struct known_silo *silo)
{
    for (size_t slot = 0; known->is_one_way && slot < QVT_ROUTES_SLOTS; slot++) {
        if (!known_silo_reads_slot(known, silo, slot)) {
            return false;
        }
    }
    return true;
}

static enum pin_rule rule_of(const struct proxy_plan *plan, const struct known_routes *known,
                             const struct known_silo *silo)
{
    if (silo->grade != GRADE_REJECTED && !known_silo_is_for_testers(known, silo) && reads_all_slots(known, silo)) {
        return PINS_HOLD;
    }

    for (const struct plan_server *other = plan->servers; other < plan->servers + plan->server_count; other++) {
        if (other->has_slots && other->build == silo->build) {
            return PINS_FOLLOW_BUILD;
        }
    }
    return plan->testers.count > 0 && known_silo_is_for_testers(known, silo) ? PINS_FOLLOW_BUILD : PINS_END;
}

/* A failed check ends the pins of a silo only if its users would get a server with a better standing. */
void pins_plan(struct proxy_plan *plan, const struct known_routes *known, const struct choice_server *servers)
{
    if (known->rollout.tester_token[0] != '\0' && !known->has_homes) {
        memcpy(plan->tester_token, known->rollout.tester_token, sizeof plan->tester_token - 1);
        add_testers_servers(plan, known, servers);
    }

    enum check_standing best = STANDING_SILENT;
    for (uint16_t i = 0; i < plan->server_count; i++) {
        if (plan->servers[i].has_slots && choice_standing(&servers[i]) < best) {
            best = choice_standing(&servers[i]);
        }
    }

    for (uint16_t i = 0; plan->has_pins && i < plan->server_count && servers[i].silo != NULL; i++) {
        plan->servers[i].tag = tag_of(servers[i].silo);
        const bool is_unfit = servers[i].is_failing || (servers[i].is_starting && !servers[i].is_inherited);
        if (is_unfit && choice_standing(&servers[i]) > best) {
            plan->servers[i].pins = PINS_END;
        } else {
            plan->servers[i].pins = rule_of(plan, known, servers[i].silo);
        }
    }
}

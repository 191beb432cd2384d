#include "qvtctl/proxy/plan.h"

#include <stdlib.h>

void plan_hold(struct proxy_plan *plan, uint32_t slot, bool is_held)
{
    if (plan->slots[slot].is_held != is_held) {
        plan->slots[slot].is_held = is_held;
        plan->is_translated = false;
    }
}

void plan_free(struct proxy_plan *plan)
{
    if (plan != NULL) {
        for (uint32_t i = 0; i < plan->server_count; i++) {
            free(plan->servers[i].name);
        }
        free(plan);
    }
}

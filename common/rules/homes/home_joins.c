#include "rules/homes/home_joins.h"

#include <stdlib.h>

#include "base/minmax.h"

/* A replacement is over if no silo has left for so long. */
#define REPLACING_US INT64_C(300000000)

/* A silo that crashes again and again must not keep a new one waiting for ever. */
#define LEASE_WAIT_US INT64_C(60000000)

struct home_member {
    uint64_t incarnation;
    int64_t joined_us;
    bool is_waiting;
};

void home_joins_deinit(struct home_joins *joins)
{
    free(joins->members);
    *joins = (struct home_joins){.members = NULL};
}

static void detect_leavers(struct home_joins *joins, const struct home_plan_input *input, int64_t now_us)
{
    joins->is_replacing = joins->is_replacing && now_us - joins->left_us < REPLACING_US;
    for (uint32_t i = 0; i < joins->count; i++) {
        const struct home_silo *silo = home_plan_find_silo(input, joins->members[i].incarnation);
        if (silo == NULL || silo->role >= HOME_LEAVES) {
            joins->is_replacing = true;
            joins->left_us = now_us;
        }
    }
}

static bool awaits_lease(const struct home_plan_input *input)
{
    for (uint32_t i = 0; i < input->silo_count; i++) {
        if (input->silos[i].role == HOME_ENDED) {
            return true;
        }
    }
    return false;
}

qvt_status home_joins_update(struct home_joins *joins, struct home_plan_input *input, int64_t wait_us, int64_t now_us,
                             int64_t *due_us)
{
    struct home_member *members = malloc((input->silo_count + 1) * sizeof *members);
    if (members == NULL) {
        return QVT_NO_MEMORY;
    }

    detect_leavers(joins, input, now_us);
    int64_t longest_us = wait_us;
    if (awaits_lease(input)) {
        longest_us = longer_of(wait_us, LEASE_WAIT_US);
    }
    uint32_t count = 0, old = 0;

    for (struct home_silo *silo = input->silos; silo < input->silos + input->silo_count; silo++) {
        while (old < joins->count && joins->members[old].incarnation < silo->incarnation) {
            old++;
        }
        const bool is_member = old < joins->count && joins->members[old].incarnation == silo->incarnation;
        if (silo->role >= HOME_LEAVES || (silo->role == HOME_KEEPS && !is_member)) {
            continue;
        }

        struct home_member *member = &members[count++];
        if (is_member) {
            *member = joins->members[old];
        } else {
            *member = (struct home_member){silo->incarnation, now_us, joins->is_replacing && wait_us > 0};
        }

        const int64_t end_us = member->joined_us + longest_us;
        silo->is_waiting = member->is_waiting = member->is_waiting && end_us > now_us;
        if (member->is_waiting && end_us < *due_us) {
            *due_us = end_us;
        }
    }

    free(joins->members);
    joins->members = members;
    joins->count = count;
    return QVT_OK;
}

bool home_joins_is_waiting(const struct home_joins *joins, uint64_t incarnation)
{
    for (uint32_t i = 0; i < joins->count; i++) {
        if (joins->members[i].incarnation == incarnation) {
            return joins->members[i].is_waiting;
        }
    }
    return false;
}

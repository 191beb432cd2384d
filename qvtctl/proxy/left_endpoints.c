#include "qvtctl/proxy/left_endpoints.h"

#include <string.h>

/* The tracker hears of a path of few users only after this many requests. Otherwise a release would warn of most
 * endpoints twice, first without their names. Test: the_tracker_gets_no_path_of_few_users. */
enum { NAMELESS_REQUESTS_MIN = 5 };

void left_endpoints_set_rollout(struct left_endpoints *left, uint64_t rollout)
{
    if (rollout != left->rollout) {
        memset(left, 0, sizeof *left);
        left->rollout = rollout;
    }
}

void left_endpoints_add(struct left_endpoints *left, const struct endpoint_name *endpoint, uint16_t slot,
                        enum hang_verdict verdict)
{
    if (verdict != HANG_FOUND && verdict != HANG_UNJUDGED) {
        return;
    }

    bool is_new;
    const size_t index = endpoint_table_use(&left->table, endpoint->text, slot, 1, &is_new);
    if (index == ENDPOINT_OTHER) {
        return;
    }

    struct left_counts *counts = &left->counts[index];
    if (is_new) {
        *counts = (struct left_counts){0};
    }
    if (verdict == HANG_FOUND) {
        counts->hung++;
    } else {
        counts->unjudged++;
    }
}

static bool may_report_name(const struct left_endpoints *left, size_t index)
{
    return endpoint_table_users(&left->table, index) >= VOTER_NAME_USERS_MIN;
}

const char *left_endpoints_find_most_hung(const struct left_endpoints *left)
{
    size_t most = 0;
    for (size_t i = 1; i < ENDPOINT_PLACES; i++) {
        if (left->counts[i].hung > left->counts[most].hung) {
            most = i;
        }
    }

    if (left->counts[most].hung == 0 || !may_report_name(left, most)) {
        return ENDPOINT_OTHER_NAME;
    }
    return endpoint_table_name(&left->table, most);
}

void left_endpoints_list_unanswered(const struct left_endpoints *left, const struct voter *voter,
                                    enum left_reader reader, struct endpoint_set *out)
{
    uint64_t nameless_requests = 0;
    for (size_t i = 0; i < ENDPOINT_PLACES; i++) {
        const char *name = endpoint_table_name(&left->table, i);
        if (left->counts[i].unjudged == 0 || voter_has_target_served(voter, name)) {
            continue;
        }

        if (reader == LEFT_FOR_LOG || may_report_name(left, i)) {
            (void)endpoint_set_add(out, name);
        } else {
            nameless_requests += left->counts[i].unjudged;
        }
    }

    if (nameless_requests >= NAMELESS_REQUESTS_MIN) {
        (void)endpoint_set_add(out, ENDPOINT_OTHER_NAME);
    }
}

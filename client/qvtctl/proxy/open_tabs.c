#include "client/qvtctl/proxy/open_tabs.h"

#include <string.h>

/* Inertia.js answers 409 if the version of a tab's assets is not its own. */
enum { STATUS_NOT_FOUND = 404, STATUS_CONFLICT = 409 };

void open_tabs_apply_plan(struct open_tabs *tabs, const struct proxy_plan *plan)
{
    if (plan->rollout != tabs->rollout) {
        memset(tabs->has_target_page, 0, sizeof tabs->has_target_page);
        tabs->rollout = plan->rollout;
    }
}

static size_t word_of(struct tab_user user)
{
    return user.id_hash / 64 % OPEN_TABS_WORDS;
}

static uint64_t bit_of(struct tab_user user)
{
    return UINT64_C(1) << user.id_hash % 64;
}

/* A control gives users back to the old build, so they may have an old tab again. */
void open_tabs_add_page(struct open_tabs *tabs, struct tab_user user, enum voted_build build)
{
    uint64_t *word = &tabs->has_target_page[user.slot][word_of(user)];
    if (build == VOTES_FOR_TARGET) {
        *word |= bit_of(user);
    } else {
        *word &= ~bit_of(user);
    }

    tabs->serves_pages = true;
}

static bool has_target_page(const struct open_tabs *tabs, struct tab_user user)
{
    const uint64_t *words = tabs->has_target_page[user.slot];
    if (!user.has_pin) {
        return (words[word_of(user)] & bit_of(user)) != 0;
    }

    for (size_t i = 0; i < OPEN_TABS_WORDS; i++) {
        if (words[i] != 0) {
            return true;
        }
    }
    return false;
}

bool open_tabs_explain(const struct open_tabs *tabs, struct tab_user user, long status)
{
    const bool is_unknown_name = status == STATUS_NOT_FOUND || status == STATUS_CONFLICT;
    return is_unknown_name && tabs->serves_pages && !has_target_page(tabs, user);
}

#include "client/qvtctl/proxy/open_tabs.h"

#include <string.h>

#include "base/text_hash.h"

/* Inertia.js answers 409 if the version of a tab's assets is not its own. */
enum { STATUS_NOT_FOUND = 404, STATUS_CONFLICT = 409 };

void open_tabs_apply_plan(struct open_tabs *tabs, const struct proxy_plan *plan)
{
    const bool has_rollout_ended = tabs->rollout != 0 && plan->rollout != tabs->rollout;
    if (has_rollout_ended) {
        memset(tabs->has_target_page, 0, sizeof tabs->has_target_page);
        memset(tabs->is_old_asset, 0, sizeof tabs->is_old_asset);
    }
    tabs->rollout = plan->rollout;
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

static bool is_asset(const char *path)
{
    const char *ending = strrchr(path, '.');
    return ending != NULL && (strcmp(ending, ".js") == 0 || strcmp(ending, ".mjs") == 0 || strcmp(ending, ".css") == 0);
}

static size_t hash_of_asset(const char *path)
{
    return text_hash(path, strlen(path)) % OPEN_TABS_ASSETS;
}

/* A build renames its scripts and style sheets. Next.js also renames the data below /_next/, and the actions that a tab
 * calls with POST. The other paths of an API keep their names, so a 404 for them is a fault in any tab. */
static bool may_refuse_old_name(const struct tab_part *part)
{
    if (part->status != STATUS_NOT_FOUND) {
        return part->status == STATUS_CONFLICT;
    }

    const bool is_built_file = part->is_for_asset || is_asset(part->path) || strstr(part->path, "/_next/") != NULL;
    return is_built_file || strcmp(part->method, "POST") == 0;
}

enum tab_verdict open_tabs_add_part(struct open_tabs *tabs, const struct tab_part *part)
{
    /* The current build keeps all its votes. Otherwise a file that both builds lack would count against the target. */
    if (part->build != VOTES_FOR_TARGET) {
        if (is_asset(part->path)) {
            tabs->is_old_asset[hash_of_asset(part->path)] = true;
        }
        return TAB_VOTES;
    }

    if (!tabs->serves_pages || !may_refuse_old_name(part)) {
        return TAB_VOTES;
    }
    if (!has_target_page(tabs, part->user)) {
        return TAB_MAY_BE_OLD;
    }

    /* A name that the current build has seen may come from a second tab of the user, which is still old. */
    if (is_asset(part->path) && !tabs->is_old_asset[hash_of_asset(part->path)]) {
        return TAB_LACKS_ASSET;
    }
    return TAB_VOTES;
}

#include "qvtctl/proxy/open_tabs.h"

#include <string.h>

#include "base/text_hash.h"

/* Inertia.js answers 409 if the version of a tab's assets is not its own. */
enum { STATUS_OK = 200, STATUS_NOT_MODIFIED = 304, STATUS_NOT_FOUND = 404, STATUS_CONFLICT = 409 };

/* A file's name needs this many bytes before its ending to hold a hash. So a 404 for v2.json or en-US.json is a vote.
 * Test: only_a_hashed_file_beside_scripts_may_be_old. */
enum { HASHED_NAME_MIN = 6 };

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

static const char *file_name_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? path : slash + 1;
}

/* Never 0, which marks a free place. */
static uint64_t hash_of_folder(const char *path)
{
    return text_hash(path, (size_t)(file_name_of(path) - path)) | UINT64_C(1) << 63;
}

static void record_asset_folder(struct open_tabs *tabs, const struct tab_part *part)
{
    const bool is_served = part->status == STATUS_OK || part->status == STATUS_NOT_MODIFIED;
    if (is_served && is_asset(part->path)) {
        const uint64_t folder = hash_of_folder(part->path);
        tabs->asset_folders[folder % OPEN_TABS_FOLDERS] = folder;
    }
}

/* Bundlers write a hash in hex or in base64, so nearly each hash has a digit or a capital. */
static bool may_have_hash(const char *file_name)
{
    const char *ending = strrchr(file_name, '.');
    if (ending == NULL || ending - file_name < HASHED_NAME_MIN) {
        return false;
    }

    const char *sign = strpbrk(file_name, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    return sign != NULL && sign < ending;
}

/* The id in /api/orders/9f3c2ab41d.json looks like a hash too. But a bundler puts its files beside the scripts. */
static bool is_hashed_file(const struct open_tabs *tabs, const char *path)
{
    const uint64_t folder = hash_of_folder(path);
    return tabs->asset_folders[folder % OPEN_TABS_FOLDERS] == folder && may_have_hash(file_name_of(path));
}

/* A build renames its scripts, style sheets and hashed files. Next.js also renames the data below /_next/, and the
 * actions that a tab calls with POST. The other paths of an API keep their names, so a 404 for them is a fault in any
 * tab. */
static bool may_refuse_old_name(const struct open_tabs *tabs, const struct tab_part *part)
{
    if (part->status != STATUS_NOT_FOUND) {
        return part->status == STATUS_CONFLICT;
    }

    const bool is_built_file = part->is_for_asset || is_asset(part->path) || strstr(part->path, "/_next/") != NULL;
    return is_built_file || is_hashed_file(tabs, part->path) || strcmp(part->method, "POST") == 0;
}

enum tab_verdict open_tabs_add_part(struct open_tabs *tabs, const struct tab_part *part)
{
    record_asset_folder(tabs, part);

    /* The current build keeps all its votes. Otherwise a file that both builds lack would count against the target. */
    if (part->build != VOTES_FOR_TARGET) {
        if (is_asset(part->path)) {
            tabs->is_old_asset[hash_of_asset(part->path)] = true;
        }
        return TAB_VOTES;
    }

    if (!tabs->serves_pages || !may_refuse_old_name(tabs, part)) {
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

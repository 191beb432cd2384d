/* Docker cannot change a volume. Compose would delete it with its data, and create it again. A release never lets
 * Compose do that (see containers_prepare_up), so this file tells the user which changes have no effect.
 *
 * The options of a volume may have a password, so the warnings show only names. */
#include <string.h>

#include "qvtctl/cli/output/report.h"
#include "qvtctl/release/compose/compose.h"

#define OWN_LABELS "com.docker." /* Docker and Compose add these labels themselves */

/* ---- settings ---- */

/* document_find cannot look for a key that has a blank. */
static const struct document_node *find_member(const struct document_node *first, const char *key)
{
    while (first != NULL && strcmp(first->key, key) != 0) {
        first = first->next;
    }
    return first;
}

static bool is_set_by_user(const struct document_node *member)
{
    return strncmp(member->key, OWN_LABELS, strlen(OWN_LABELS)) != 0;
}

/* Compares a map of the file with one of Docker. Each is given by its first member. */
static bool has_same_members(const struct compose *self, const struct document_node *wanted,
                             const struct document_node *existing)
{
    for (const struct document_node *each = wanted; each != NULL; each = each->next) {
        const struct document_node *same = find_member(existing, each->key);
        if (same == NULL || strcmp(file_unescape(self, document_text(each, "")), document_text(same, "")) != 0) {
            return false;
        }
    }

    for (const struct document_node *each = existing; each != NULL; each = each->next) {
        if (is_set_by_user(each) && find_member(wanted, each->key) == NULL) {
            return false;
        }
    }
    return true;
}

/* Returns the name without a tag, because Docker adds ":latest" to the name of a plugin. */
static qvt_slice name_driver(const char *driver)
{
    if (driver[0] == '\0') {
        return qvt_slice_text("local");
    }
    return qvt_slice_make(driver, strcspn(driver, ":"));
}

static enum outcome warn_of_settings(const struct compose *self, const struct document_node *wanted, const char *name)
{
    const struct document_node *existing;
    OUTCOME_TRY(tool_read(&self->docker, WORDS("volume", "inspect", "--format", "{{json .}}", name), &existing));

    const bool is_same =
        qvt_slice_equal(name_driver(document_text(wanted, "driver")), name_driver(document_text(existing, "Driver"))) &&
        has_same_members(self, document_first(wanted, "driver_opts"), document_first(existing, "Options")) &&
        has_same_members(self, document_first(wanted, "labels"), document_first(existing, "Labels"));
    if (!is_same) {
        report_notice("warning: the file has changed the settings of the volume %s; the release keeps that volume "
                      "with its data and its old settings, and answers no if Compose asks to recreate it",
                      name);
    }
    return OUTCOME_OK;
}

/* ---- all volumes ---- */

/* `wanted` is a member of the file's volumes, and `all` lists Docker's volumes. */
static enum outcome warn_of_volume(const struct compose *self, const struct document_node *wanted,
                                   const struct document_node *all)
{
    const char *name = document_text(wanted, "name"), *earlier_name = NULL;
    for (const struct document_node *each = document_first(all, ""); each != NULL; each = each->next) {
        if (document_has_text(each, "name", name)) {
            return warn_of_settings(self, wanted, name);
        }
        if (document_has_text(each, "project", document_text(self->file, "name")) &&
            document_has_text(each, "key", wanted->key)) {
            earlier_name = document_text(each, "name");
        }
    }

    if (earlier_name != NULL) {
        report_notice("warning: the file has changed the name of the volume %s to %s; the release keeps the old volume "
                      "with its data, but new containers get the new one, which starts empty",
                      earlier_name, name);
    }
    return OUTCOME_OK;
}

enum outcome named_volumes_warn_of_changes(const struct compose *self)
{
    static const char format[] = "- {name: {{json .Name}}, "
                                 "project: {{json (.Label \"com.docker.compose.project\")}}, "
                                 "key: {{json (.Label \"com.docker.compose.volume\")}} }";

    /* Version 1 of Compose prints no project. It reports a changed volume itself, and never recreates one. */
    const struct document_node *first = document_first(self->file, "volumes");
    if (first == NULL || document_find(self->file, "name") == NULL) {
        return OUTCOME_OK;
    }

    const struct document_node *all;
    OUTCOME_TRY(tool_read(&self->docker, WORDS("volume", "ls", "--format", format), &all));
    for (const struct document_node *each = first; each != NULL; each = each->next) {
        if (!document_has_text(each, "external", "true")) {
            OUTCOME_TRY(warn_of_volume(self, each, all));
        }
    }
    return OUTCOME_OK;
}

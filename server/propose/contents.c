#include "server/propose/contents.h"

#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/record/change_fields.h"

#define ACTION(name) QUARK__VERSION__V1__OTHER_CONTENTS__OTHER_CONTENTS_##name

/* How many sets of versions a look for the log passes: a silo with versions of its own for each of many silos would make every
 * registration slow. */
enum { SETS_MAX = 256 };

struct version_contents {
    const struct semver *semver;
    uint64_t fingerprint;
    bool has_fingerprint;
};

static bool differ(const struct version_contents *one, const struct version_contents *other)
{
    return one->has_fingerprint && other->has_fingerprint && one->fingerprint != other->fingerprint &&
           semver_compare(one->semver, other->semver) == 0;
}

/* A member that is not DEAD and that no change of the batch touches; batch: NULL for none. */
static const struct registry_silo *find_living(const struct version_set *set, const struct batch *batch,
                                               qvt_slice without)
{
    for (uint32_t i = 0; i < set->member_count; i++) {
        const struct registry_silo *member = &set->members[i]->view;
        if (member->status != PLACEMENT_DEAD && !qvt_slice_equal(member->id, without) &&
            (batch == NULL || !batch_has_overlay(batch, RECORD_SILO, member->id))) {
            return member;
        }
    }
    return NULL;
}

/* A silo other than `silo_id` with another contract at the same version; NULL: none among the first `most` sets. */
static const struct registry_silo *find_other(const struct actor_type *type, const struct version_contents *own,
                                              const struct batch *batch, qvt_slice silo_id, uint32_t most)
{
    const struct registry_silo *other = NULL;
    for (uint32_t i = 0; other == NULL && i < type->set_count && i < most; i++) {
        const struct version_entry *entry = type->sets[i].version;
        const struct version_contents its = {&entry->semver, entry->fingerprint, entry->has_fingerprint};
        other = differ(own, &its) ? find_living(type->sets[i].set, batch, silo_id) : NULL;
    }
    return other;
}

/* ---- for the log ---- */

bool registry_other_contents(const struct registry_silo *silo, struct registry_other_contents *out)
{
    const struct version_set *set = silo->set;
    if (set == NULL || set->member_count > 1 || silo->status == PLACEMENT_DEAD) {
        return false;
    }
    for (uint32_t i = 0; i < set->type_count; i++) {
        const struct actor_type *type = set->types[i].type;
        const struct version_entry *entry = set->types[i].version;
        const struct version_contents own = {&entry->semver, entry->fingerprint, entry->has_fingerprint};
        const struct registry_silo *other = find_other(type, &own, NULL, silo->id, SETS_MAX);
        if (other != NULL) {
            *out = (struct registry_other_contents){qvt_slice_make(type->name, type->name_len),
                                                    qvt_slice_make(entry->text, entry->text_len), other->id};
            return true;
        }
    }
    return false;
}

/* ---- policies that cordon or refuse ---- */

static int read_action(const struct batch *batch, qvt_slice actor_type)
{
    struct image *image = batch_image(batch, RECORD_POLICY, actor_type);
    return policy_view(image).other_contents;
}

static int action_for(const struct batch *batch, qvt_slice actor_type)
{
    int own = read_action(batch, actor_type);
    return own != ACTION(UNSPECIFIED) ? own : read_action(batch, qvt_slice_make(NULL, 0));
}

static bool silo_differs(const struct registry_silo *silo, qvt_slice actor_type, const struct version_contents *own)
{
    struct silo_versions versions = silo_versions_of(silo);
    struct silo_view_version version;
    while (silo_versions_next(&versions, &version)) {
        struct semver semver;
        const char *why;
        if (qvt_slice_equal(version.actor_type, actor_type)) {
            const struct version_contents its = {&semver, version.fingerprint, version.has_fingerprint};
            return semver_parse(&semver, version.text, &why) == QVT_OK && differ(own, &its);
        }
    }
    return false;
}

/* The same among the silos that the batch puts. */
static const struct registry_silo *find_in_batch(const struct batch *batch, qvt_slice actor_type,
                                                 const struct version_contents *own, qvt_slice silo_id)
{
    size_t cursor = 0;
    const struct overlay *overlay;
    while ((overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        if (overlay->name.kind == RECORD_SILO && overlay->image != NULL && overlay->silo.status != PLACEMENT_DEAD &&
            !qvt_slice_equal(overlay->name.key, silo_id) && silo_differs(&overlay->silo, actor_type, own)) {
            return &overlay->silo;
        }
    }
    return NULL;
}

int contents_judge(const struct batch *batch, const struct registry_silo *silo, struct registry_other_contents *out)
{
    struct silo_versions versions = silo_versions_of(silo);
    struct silo_view_version version;
    int worst = ACTION(UNSPECIFIED);
    while (worst != ACTION(REFUSE) && silo_versions_next(&versions, &version)) {
        struct semver semver;
        const char *why;
        int action = version.has_fingerprint ? action_for(batch, version.actor_type) : ACTION(UNSPECIFIED);
        if (action <= ACTION(WARN) || action <= worst || semver_parse(&semver, version.text, &why) != QVT_OK) {
            continue;
        }
        const struct version_contents own = {&semver, version.fingerprint, true};
        const struct actor_type *type = version_index_type(&batch->registry->index, version.actor_type);
        const struct registry_silo *other =
            type == NULL ? NULL : find_other(type, &own, batch, silo->id, type->set_count);
        other = other != NULL ? other : find_in_batch(batch, version.actor_type, &own, silo->id);
        if (other != NULL) {
            worst = action;
            *out = (struct registry_other_contents){version.actor_type, version.text, other->id};
        }
    }
    return worst;
}

/* Whether a policy may ask for more than a warning. */
static bool may_be_strict(const struct batch *batch)
{
    return batch->registry->strict_policies > 0 || batch->sets_policy;
}

qvt_status contents_check(struct draft *draft, const struct registry_silo *silo, char *why, size_t size)
{
    struct batch *batch = draft->batch;
    struct registry_other_contents other;
    if (!may_be_strict(batch)) {
        return QVT_OK;
    }
    struct image *image = draft->change.puts[draft->change.put_count - 1];
    const struct registry_silo now = *image_silo(image);
    bool is_known =
        silo != NULL && silo->incarnation == now.incarnation && qvt_slice_equal(silo->versions, now.versions);
    int action = is_known ? ACTION(UNSPECIFIED) : contents_judge(batch, &now, &other);
    if (action == ACTION(UNSPECIFIED)) {
        return QVT_OK;
    }
    (void)snprintf(why, size,
                   "version %.*s of actor type \"%s\" has another contract fingerprint than on silo \"%.*s\"",
                   (int)other.version.len, (const char *)other.version.data, UTF8_SHORT(other.actor_type),
                   (int)other.silo_id.len, (const char *)other.silo_id.data);
    if (action == ACTION(REFUSE)) {
        return qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "OTHER_CONTENTS", "%s", why);
    }
    if (now.scheduling != PLACEMENT_SCHEDULABLE && now.scheduling != PLACEMENT_STAGED) {
        return QVT_OK;
    }
    const struct silo_patch patch = {.fields = SILO_PATCH_SCHEDULING, .scheduling = PLACEMENT_CORDONED};
    struct registry_silo cordoned = now;
    cordoned.mark = PLACEMENT_CORDONED;
    QVT_TRY(draft_patch_silo(draft, &cordoned, &patch));
    draft_take_back(draft, draft->change.put_count - 2);
    draft->change.why = qvt_slice_text(why);
    return QVT_OK;
}

#include "server/propose/contents.h"

#include <stdio.h>

#include "base/check.h"
#include "base/utf8.h"

#define ACTION(name) QUARK__VERSION__V1__OTHER_CONTENTS__OTHER_CONTENTS_##name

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
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        struct semver semver;
        const char *why;
        if (qvt_slice_equal(version.actor_type, actor_type)) {
            const struct version_contents its = {&semver, version.fingerprint, version.has_fingerprint};
            return semver_parse(&semver, version.text, &why) == QVT_OK && contents_differ(own, &its);
        }
    }
    return false;
}

struct contents_search {
    const struct batch *batch;
    qvt_slice silo_id; /* of the silo that registers */
};

static bool is_other_and_unchanged(const void *data, const struct registry_silo *silo)
{
    const struct contents_search *search = data;
    return !qvt_slice_equal(silo->id, search->silo_id) && !batch_has_overlay(search->batch, RECORD_SILO, silo->id);
}

/* Another living silo whose contents differ, in the registry or in the batch; NULL: none. */
static const struct registry_silo *find_other_contents(const struct batch *batch, qvt_slice actor_type,
                                                       const struct version_contents *own, qvt_slice silo_id)
{
    const struct contents_search search = {batch, silo_id};
    const struct actor_type *type = version_index_type(&batch->registry->index, actor_type);
    const struct registry_silo *other =
        type == NULL ? NULL : contents_find_other(type, own, type->set_count, is_other_and_unchanged, &search);
    size_t cursor = 0;
    const struct overlay *overlay;
    while (other == NULL && (overlay = table_next(&batch->overlays, &cursor)) != NULL) {
        const struct registry_silo *silo = overlay_silo(overlay);
        if (silo_lives(silo) && !qvt_slice_equal(silo->id, silo_id) && silo_differs(silo, actor_type, own)) {
            other = silo;
        }
    }
    return other;
}

int contents_judge(const struct batch *batch, const struct registry_silo *silo, struct registry_other_contents *out)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    int worst = ACTION(UNSPECIFIED);
    while (worst != ACTION(REFUSE) && silo_view_next_version(&versions, &version)) {
        struct semver semver;
        const char *why;
        int action = version.has_fingerprint ? action_for(batch, version.actor_type) : ACTION(UNSPECIFIED);
        if (action <= ACTION(WARN) || action <= worst || semver_parse(&semver, version.text, &why) != QVT_OK) {
            continue;
        }
        const struct version_contents own = {&semver, version.fingerprint, true};
        const struct registry_silo *other = find_other_contents(batch, version.actor_type, &own, silo->id);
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

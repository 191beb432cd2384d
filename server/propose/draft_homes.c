/* A type gets its records of homes with its first silo that asks for homes, and loses them with the first one that does not.
 * The two kinds of silos never run side by side, because an actor would have two owners. */
#include <inttypes.h>

#include "base/check.h"
#include "base/utf8.h"
#include "server/propose/home_edit.h"

/* For a silo that only has to wait for the end of a lease. */
#define RETRY_DELAY_MS 1000u

typedef Quark__Version__V1__RegisterSiloRequest request_message;

/* False: the silo does not have the type. */
static bool read_homed(const struct registry_silo *silo, qvt_slice actor_type, bool *is_homed)
{
    qvt_slice versions = silo->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        if (qvt_slice_equal(version.actor_type, actor_type)) {
            *is_homed = version.homed != HOMED_NOT;
            return true;
        }
    }
    return false;
}

/* ---- silos of the other kind ---- */

/* How long the lease of a DEAD silo may still hold. */
static int64_t lease_left_us(const struct draft *draft, const struct registry_silo *silo)
{
    int64_t dead_us = draft->now_us - silo->dead_since_us;
    return dead_us < 0 || silo->is_lease_over ? 0 : (int64_t)silo->lease_ttl_ms * 1000 - dead_us;
}

/* The slots tell whether a DEAD silo with homes may still run actors, so that one passes here. other may be NULL. */
static qvt_status check_other(const struct draft *draft, const struct registry_silo *other, qvt_slice actor_type,
                              bool wants_homes)
{
    bool is_homed;
    if (other == NULL || !read_homed(other, actor_type, &is_homed) || is_homed == wants_homes) {
        return QVT_OK;
    }
    if (other->status != PLACEMENT_DEAD) {
        return qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "HOMES_MIXED",
                             "silo \"%s\" runs \"%s\" %s homes, so an actor could have two owners: stop all such silos "
                             "first, or give the type another name",
                             UTF8_SHORT(other->id), UTF8_SHORT(actor_type), is_homed ? "with" : "without");
    }
    int64_t left_us = is_homed ? 0 : lease_left_us(draft, other);
    if (left_us <= 0) {
        return QVT_OK;
    }
    (void)qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "HOMES_MIXED",
                        "silo \"%s\" ran \"%s\" without homes, and its lease may still hold: try again in %" PRId64
                        " s",
                        UTF8_SHORT(other->id), UTF8_SHORT(actor_type), left_us / 1000000 + 1);
    draft->error->retry_delay_ms = RETRY_DELAY_MS;
    return QVT_FAILED_PRECONDITION;
}

static qvt_status check_others(const struct draft *draft, qvt_slice actor_type, bool wants_homes)
{
    const struct batch *batch = draft->batch;
    const struct actor_type *type = version_index_type(&batch->registry->index, actor_type);
    for (uint32_t i = 0; type != NULL && i < type->set_count; i++) {
        const struct type_set *in = &type->sets[i];
        for (uint32_t k = 0; (in->version->homed != HOMED_NOT) != wants_homes && k < in->set->member_count; k++) {
            QVT_TRY(check_other(draft, batch_silo(batch, in->set->members[k]->view.id), actor_type, wants_homes));
        }
    }
    for (const struct overlay *overlay = batch->all; overlay != NULL; overlay = overlay->next) {
        if (overlay->name.kind == RECORD_SILO) {
            QVT_TRY(check_other(draft, batch_silo(batch, overlay->name.key), actor_type, wants_homes));
        }
    }
    return QVT_OK;
}

/* ---- the records of a type ---- */

static qvt_status end_homes(struct home_edit *edit)
{
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (edit->slots[i].holder != 0) {
            (void)qvt_error_set(edit->draft->error, QVT_FAILED_PRECONDITION, "HOMES_MIXED",
                                "a silo ran \"%s\" with homes, and its lease may still hold: try again when `qvtctl "
                                "homes` shows no holder",
                                UTF8_SHORT(edit->actor_type));
            edit->draft->error->retry_delay_ms = RETRY_DELAY_MS;
            return QVT_FAILED_PRECONDITION;
        }
    }
    return home_edit_delete(edit);
}

/* claims: NULL if there are none that count. */
static qvt_status follow_type(struct draft *draft, const struct silo_view_version *version,
                              const request_message *claims)
{
    bool wants_homes = version->homed != HOMED_NOT;
    struct home_edit *edit;
    qvt_slice key;
    QVT_TRY(batch_home_key(draft->batch, version->actor_type, 0, &key));
    bool switches = wants_homes != (batch_image(draft->batch, RECORD_HOMES, key) != NULL);
    if (switches) {
        QVT_TRY(check_others(draft, version->actor_type, wants_homes));
    } else if (!wants_homes || claims == NULL) {
        return QVT_OK;
    }
    QVT_TRY(home_edit_begin(&edit, draft, version->actor_type));
    if (!wants_homes) {
        return end_homes(edit);
    }
    if (claims != NULL) {
        (void)home_claims_merge(edit, claims);
    }
    return home_edit_put(edit);
}

/* ---- types that a living silo drops ---- */

static qvt_status check_no_slots(struct draft *draft, const struct registry_silo *silo, qvt_slice actor_type)
{
    struct home_edit *edit;
    QVT_TRY(home_edit_begin(&edit, draft, actor_type));
    for (uint32_t i = 0; i < HOME_SLOTS; i++) {
        if (edit->slots[i].holder == silo->incarnation || edit->slots[i].target == silo->incarnation) {
            return qvt_error_set(draft->error, QVT_FAILED_PRECONDITION, "HOMES_HELD",
                                 "silo \"%s\" holds slots of \"%s\", so it cannot drop the type: drain the silo first",
                                 UTF8_SHORT(silo->id), UTF8_SHORT(actor_type));
        }
    }
    return QVT_OK;
}

static qvt_status check_dropped(struct draft *draft, const struct registry_silo *before,
                                const struct registry_silo *now)
{
    qvt_slice versions = before->versions;
    struct silo_view_version version;
    bool is_homed;
    while (silo_view_next_version(&versions, &version)) {
        if (version.homed != HOMED_NOT && !read_homed(now, version.actor_type, &is_homed)) {
            QVT_TRY(check_no_slots(draft, before, version.actor_type));
        }
    }
    return QVT_OK;
}

qvt_status draft_follow_homes(struct draft *draft, const struct registry_silo *before,
                              const request_message *registration)
{
    const struct registry_silo *now = image_silo(draft->change.puts[0]);
    if (!draft->batch->has_homes && now->peer_port == 0) {
        return QVT_OK;
    }
    if (before != NULL && before->incarnation == now->incarnation &&
        !qvt_slice_equal(before->versions, now->versions)) {
        QVT_TRY(check_dropped(draft, before, now));
    }
    bool has_claims = registration != NULL && registration->n_homes > 0 && batch_homes_are_on_hold(draft->batch);
    qvt_slice versions = now->versions;
    struct silo_view_version version;
    while (silo_view_next_version(&versions, &version)) {
        QVT_TRY(follow_type(draft, &version, has_claims ? registration : NULL));
    }
    return draft_keep_terms(draft);
}

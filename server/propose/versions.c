/* Replaces the versions of a living silo. */
#include "base/check.h"
#include "server/propose/batch_state.h"
#include "server/mirror/homes.h"

typedef Quark__Version__V1__RegisterSiloVersionsRequest versions_request;

/* Only a registration sets the peer's port and the shorter lease that homes need. */
static qvt_status check_homed(const struct draft *draft, const struct registry_silo *silo, const struct map *versions)
{
    bool is_homed;
    QVT_TRY(validate_homed(versions, &draft->batch->registry->limits, "actor_type_versions", &is_homed, draft->error));
    if (is_homed && registry_silo_homed(silo) == HOMED_NOT) {
        return qvt_error_field(draft->error, "actor_type_versions",
                               "the silo has no homed type yet: register it again with the first one");
    }
    return QVT_OK;
}

static qvt_status replace_versions(struct draft *draft, const versions_request *request, const struct map *versions,
                                   struct proposal *out)
{
    struct write_meta meta = {&request->base, request->request_id, request->if_match, request->who, request->why};
    qvt_slice silo_id = qvt_slice_text(request->silo_id);
    QVT_TRY(validate_silo_id(silo_id, "silo_id", draft->error));
    if (versions->count == 0) {
        return qvt_error_field(draft->error, "actor_type_versions", "missing: at least one actor type");
    }
    QVT_TRY(validate_versions(versions, &draft->batch->registry->limits, "actor_type_versions", draft->error));
    QVT_TRY(draft_check_types(draft, versions, "actor_type_versions"));
    QVT_TRY(draft_begin(draft, &meta, RECORD_SILO, silo_id, out));
    if (draft->repeats) {
        return QVT_OK;
    }
    const struct registry_silo *silo = batch_silo(draft->batch, silo_id);
    QVT_TRY(incarnation_check(registry_incarnation(silo), silo_id, request->incarnation, true, draft->error));
    QVT_TRY(draft_match(draft, silo->etag));
    QVT_TRY(check_homed(draft, silo, versions));
    struct silo_patch patch = {.fields = SILO_PATCH_VERSIONS, .versions = *versions};
    return draft_commit_patch(draft, silo, &patch, NULL, CHANGE_SILO_VERSIONS_REGISTERED, out);
}

qvt_status propose_versions(struct draft *draft, const struct command *command, struct proposal *out)
{
    const versions_request *request = command->register_versions;
    struct map versions = {NULL, 0};
    QVT_TRY(map_collect_request(&versions, request));
    qvt_status status = replace_versions(draft, request, &versions, out);
    map_deinit(&versions);
    return status;
}

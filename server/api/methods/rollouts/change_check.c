/* CheckChange. The tracker first asks the other trackers for their callers. It then proposes the write into a batch that
 * it never stores, and lets server/control/rollouts/harms.c compare that batch with the mirror. For a rejection,
 * the answer also has a preview from that batch.
 *
 * If the other trackers cannot be asked, the check uses the callers that this tracker knows. */
#include "base/check.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/propose/rollouts/preview.h"
#include "server/control/rollouts/harms.h"
#include "server/api/find/demand.h"
#include "server/api/handlers.h"
#include "server/api/loads.h"
#include "server/api/methods/drains/stop_check.h"
#include "server/api/methods/rollouts/rollback_warnings.h"
#include "server/api/read.h"

#define CHANGE(name) QUARK__VERSION__V1__CHECK_CHANGE_REQUEST__CHANGE_##name

enum { SCHEDULED_SILOS_MAX = 1000 };

/* ---- proposing the write ---- */

struct trial {
    const struct api *api;
    struct batch *batch;
    qvt_error *error;
};

static qvt_status propose(const struct trial *trial, struct command command)
{
    const struct api_options *options = &trial->api->options;
    struct proposal proposal;
    QVT_TRY(batch_propose(trial->batch, &command, store_wall_us(options->store), options->entropy, &proposal,
                          trial->error));
    proposal_deinit(&proposal);
    return QVT_OK;
}

static qvt_status propose_scheduling(const struct trial *trial, const assumed_scheduling_message *assumed)
{
    QVT_TRY(validate_count(assumed->n_silo_ids, SCHEDULED_SILOS_MAX, "silos", "set_scheduling.silo_ids", trial->error));

    char path[] = "scheduling";
    Google__Protobuf__FieldMask mask = GOOGLE__PROTOBUF__FIELD_MASK__INIT;
    mask.paths = (char *[]){path};
    mask.n_paths = 1;

    silo_info_message silo;
    quark__version__v1__silo_info__init(&silo);
    silo.scheduling = assumed->scheduling;

    update_silo_request update;
    quark__version__v1__update_silo_request__init(&update);
    update.silo = &silo;
    update.update_mask = &mask;

    /* Each silo has a write of its own, so an unknown or dead one does not keep the others from doing harm. */
    for (size_t i = 0; i < assumed->n_silo_ids; i++) {
        update.silo_id = assumed->silo_ids[i];
        if (silo_lives(batch_silo(trial->batch, qvt_slice_text(update.silo_id)))) {
            QVT_TRY(propose(trial, (struct command){.kind = COMMAND_UPDATE_SILO, .update_silo = &update}));
        }
    }
    return QVT_OK;
}

static qvt_status propose_apply(const struct trial *trial, apply_policies_request request)
{
    request.dry_run = false;
    return propose(trial, (struct command){.kind = COMMAND_APPLY_POLICIES, .apply_policies = &request});
}

static qvt_status propose_restore(const struct trial *trial, restore_snapshot_request request)
{
    request.dry_run = false;
    return propose(trial, (struct command){.kind = COMMAND_RESTORE_SNAPSHOT, .restore_snapshot = &request});
}

static qvt_status propose_change(const struct trial *trial, const check_change_request *request)
{
    switch (request->change_case) {
    case CHANGE(SET_POLICY):
        return propose(trial, (struct command){.kind = COMMAND_SET_POLICY, .set_policy = request->set_policy});
    case CHANGE(DELETE_POLICY):
        return propose(trial, (struct command){.kind = COMMAND_DELETE_POLICY, .delete_policy = request->delete_policy});
    case CHANGE(SET_STATE_FLOOR):
        return propose(trial,
                       (struct command){.kind = COMMAND_SET_STATE_FLOOR, .set_state_floor = request->set_state_floor});
    case CHANGE(UPDATE_SILO):
        return propose(trial, (struct command){.kind = COMMAND_UPDATE_SILO, .update_silo = request->update_silo});
    case CHANGE(CONTROL_ROLLOUT):
        return propose(trial,
                       (struct command){.kind = COMMAND_CONTROL_ROLLOUT, .control_rollout = request->control_rollout});
    case CHANGE(CONTROL_BUILD):
        return propose(trial, (struct command){.kind = COMMAND_CONTROL_BUILD, .control_build = request->control_build});
    case CHANGE(APPLY_POLICIES): return propose_apply(trial, *request->apply_policies);
    case CHANGE(RESTORE_SNAPSHOT): return propose_restore(trial, *request->restore_snapshot);
    case CHANGE(SET_SCHEDULING): return propose_scheduling(trial, request->set_scheduling);
    default: return qvt_error_field(trial->error, "change", "missing: name the change to check, such as set_policy");
    }
}

/* ---- the answer ---- */

static qvt_status explain_failure(qvt_status status, qvt_error *error)
{
    if (status == QVT_OK) {
        return QVT_OK;
    }
    return qvt_error_set(error, status, NULL, "the change cannot be checked: %s", qvt_status_text(status));
}

static qvt_status compare_batch(struct harms *harms, const struct cluster *cluster, const struct batch *batch,
                                const check_change_request *request)
{
    if (request->change_case == CHANGE(CONTROL_ROLLOUT) || request->change_case == CHANGE(CONTROL_BUILD)) {
        harms_of_rejections(harms, finds_needs(cluster), batch);
        return QVT_OK;
    }
    return harms_of_changes(harms, finds_needs(cluster), batch);
}

static bool is_rejection(const check_change_request *request)
{
    return request->change_case == CHANGE(CONTROL_BUILD) && (int)request->control_build->action == BUILD_ACTION_REJECT;
}

static void encode_preview(struct read *read, const struct batch *batch, const control_build_request *rejection)
{
    const struct loads_fields fields = {CHECK_CHANGE_RESPONSE_FIELD_LOADS, CHECK_CHANGE_RESPONSE_FIELD_EFFECT};
    const struct mirror_service *service =
        mirror_service(replica_mirror(read->cluster->replica), qvt_slice_text(rejection->service));
    if (service == NULL) {
        return; /* the request repeats an earlier one, and the service has been deleted since then */
    }

    struct lineup after;
    preview_read_lineup(&after, &(struct preview){.batch = batch}, service->name);
    loads_encode_service_preview(&read->encoder, fields, read->cluster, service, &after);
    rollback_warn_of_rejection(&read->encoder, CHECK_CHANGE_RESPONSE_FIELD_WARNINGS, read->cluster, service, &after,
                               qvt_slice_text(rejection->build), true);
}

/* A cluster that nobody has created has no callers. */
static qvt_status try_change(struct harms *harms, struct read *read, const check_change_request *request,
                             qvt_error *error)
{
    if (request->change_case == CHANGE(RELEASE_SERVICE)) {
        const qvt_slice name = qvt_slice_text(request->release_service);
        QVT_TRY(validate_service(name, "release_service", error));
        return explain_failure(harms_of_release(harms, read->mirror, name), error);
    }

    const struct mirror *mirror = read->mirror;
    if (read->cluster != NULL) {
        mirror = replica_mirror(read->cluster->replica);
    }
    struct trial trial = {.api = read->api, .error = error};
    QVT_TRY(explain_failure(batch_new(&trial.batch, mirror), error));

    qvt_status status = propose_change(&trial, request);
    if (status == QVT_OK && read->cluster != NULL) {
        status = explain_failure(compare_batch(harms, read->cluster, trial.batch, request), error);
    }
    if (status == QVT_OK && read->cluster != NULL && is_rejection(request)) {
        encode_preview(read, trial.batch, request->control_build);
    }
    batch_free(trial.batch);
    return status;
}

static qvt_status check_change(struct read *read, const void *request, qvt_error *error)
{
    struct harms harms = {.count = 0};
    QVT_TRY(try_change(&harms, read, request, error));

    struct encoder *encoder = &read->encoder;
    for (const struct harm *harm = harms.list; harm < harms.list + harms.count; harm++) {
        const size_t offset = encode_begin(encoder);
        encode_uint(encoder, HARM_FIELD_KIND, harm->kind);
        encode_text(encoder, HARM_FIELD_TEXT, harm->text);
        encode_bytes(encoder, HARM_FIELD_SUBJECT, harm->subject);
        encode_end(encoder, CHECK_CHANGE_RESPONSE_FIELD_HARMS, offset);
    }
    return QVT_OK;
}

static void serve_check(struct api *api, qvt_rpc_unary *unary, const void *message, bool knows_all_callers)
{
    const check_change_request *request = message;
    (void)knows_all_callers;
    read_serve(api, unary, &READ_PLAN(request, check_change));
}

API_HANDLER(handle_check_change, CheckChange)
{
    stop_ask_others(self, unary, request->cluster, request, serve_check);
}

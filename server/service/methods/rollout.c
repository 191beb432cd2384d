#include "server/service/handlers.h"

#include "base/check.h"
#include "base/wire.h"
#include "server/service/page.h"
#include "server/service/methods/rollout_warnings.h"

/* Of RolloutProgress and GetRolloutResponse (proto/quark/version/v1/version_tracker.proto). */
enum {
    ANSWER_PROGRESS = 5,
    ANSWER_WARNINGS = 6,
    PROGRESS_WAITS_FOR = 1,
    PROGRESS_STEP_LEFT = 2,
    PROGRESS_TARGET_SILOS = 3,
    PROGRESS_TARGET_SILOS_NEEDED = 4,
    PROGRESS_COMPARISONS = 5,
    PROGRESS_STALLED = 6,
    PROGRESS_CALLED_BASIS_POINTS = 7
};

/* ---- reads ---- */

static void encode_packed(struct encoder *encoder, uint32_t field, const ProtobufCMessage *message)
{
    size_t mark = encode_begin(encoder);
    encode_note(encoder, buf_reserve(encoder->out, protobuf_c_message_get_packed_size(message)));
    if (encoder->status == QVT_OK) {
        encoder->out->len += protobuf_c_message_pack(message, encoder->out->data + encoder->out->len);
    }
    encode_end(encoder, field, mark);
}

/* The suspicion, or else what stopped the rollout in this step; NULL: nothing speaks against the type. */
static const comparison_message *find_finding(const rollout_message *rollout, const rollout_type_message *type)
{
    const comparison_message *decision = rollout->decision;
    bool is_decided = decision != NULL && strcmp(decision->actor_type, type->actor_type) == 0;
    return type->suspicion != NULL ? type->suspicion : is_decided ? decision : NULL;
}

static void encode_calls(struct encoder *encoder, const rollout_message *rollout,
                         const struct rollout_evidence *evidence)
{
    double target = 0, all = 0;
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const struct rollout_type_evidence *type = &evidence->types[i];
        const comparison_message *finding = find_finding(rollout, rollout->actor_types[i]);
        struct comparison shown = type->verdict.step;
        struct rollout_comparison room;
        shown.verdict = finding != NULL ? (enum comparison_verdict)finding->verdict : shown.verdict;
        encode_packed(encoder, PROGRESS_COMPARISONS,
                      &rollout_comparison_make(&room, rollout->actor_types[i], &shown)->base);
        target += (double)comparison_count(&type->calls.target);
        all += (double)comparison_count(&type->calls.target) + (double)comparison_count(&type->calls.current);
    }
    if (all > 0) {
        encode_note(encoder, wire_put_varint(encoder->out, PROGRESS_CALLED_BASIS_POINTS,
                                             (uint64_t)(target / all * ROLLOUT_BASIS_POINTS_ALL + 0.5)));
    }
}

static void encode_progress(struct encoder *encoder, const rollout_message *rollout,
                            const struct rollout_status *status)
{
    const struct rollout_view *view = &status->view;
    char words[ROLLOUT_WORDS_MAX];
    size_t mark = encode_begin(encoder);
    rollout_describe_wait(words, rollout, view);
    encode_bytes(encoder, PROGRESS_WAITS_FOR, qvt_slice_text(words));
    encode_time_us(encoder, PROGRESS_STEP_LEFT, view->question.left_us > 0 ? view->question.left_us : 0);
    encode_uint(encoder, PROGRESS_TARGET_SILOS, view->plan.silos);
    encode_uint(encoder, PROGRESS_TARGET_SILOS_NEEDED, view->plan.needed);
    encode_uint(encoder, PROGRESS_STALLED, status->is_stalled);
    encode_calls(encoder, rollout, view->evidence);
    encode_end(encoder, ANSWER_PROGRESS, mark);
}

static qvt_status add_progress(struct read *read, const rollout_message *rollout)
{
    struct rollout_status status;
    qvt_status result = rollouts_status(upgrade_rollouts(read->cluster->upgrade), rollout, &status);
    if (result == QVT_OK) {
        encode_progress(&read->encoder, rollout, &status);
    }
    rollout_view_deinit(&status.view);
    return result == QVT_NOT_FOUND ? QVT_OK : result;
}

static qvt_status get_rollout(struct read *read, const void *message, qvt_error *error)
{
    const Quark__Version__V1__GetRolloutRequest *request = message;
    qvt_slice actor_type = qvt_slice_text(request->actor_type);
    QVT_TRY(validate_actor_type(actor_type, "actor_type", error));
    struct image *image = registry_last_rollout(read->registry, actor_type);
    if (image == NULL) {
        return rollout_refuse_unknown(request->actor_type, error);
    }
    encode_message(&read->encoder, ANSWER_BODY, image_value(image));
    if (rollout_is_open(rollout_state_of(image))) {
        encode_note(&read->encoder, add_progress(read, image_message(image)));
    }
    rollout_warn_of_silos(&read->encoder, ANSWER_WARNINGS, read->registry, image_message(image));
    return QVT_OK;
}

static qvt_status list_rollouts(struct read *read, const void *message, qvt_error *error)
{
    const Quark__Version__V1__ListRolloutsRequest *request = message;
    struct page page;
    uint64_t fingerprint = page_fingerprint(read, request->open_only ? 5 : 3);
    QVT_TRY(page_begin(&page, read, request->page_size, request->page_token, fingerprint, error));
    struct image *image = registry_record_after(read->registry, RECORD_ROLLOUT, page.after);
    for (; image != NULL && image_kind(image) == RECORD_ROLLOUT;
         image = registry_record_after(read->registry, RECORD_ROLLOUT, image_key(image))) {
        if (request->open_only && !rollout_is_open(rollout_state_of(image))) {
            continue;
        }
        size_t mark = encode_begin(&read->encoder);
        encode_message(&read->encoder, ANSWER_BODY, image_value(image));
        if (!page_takes(&page, mark, image_key(image))) {
            break;
        }
    }
    return QVT_OK;
}

SERVICE_HANDLER(handle_get_rollout, GetRollout)
{
    read_serve(self, unary, &READ_PLAN(request, get_rollout));
}

SERVICE_HANDLER(handle_list_rollouts, ListRollouts)
{
    read_serve(self, unary, &READ_PLAN(request, list_rollouts));
}

/* ---- writes ---- */

SERVICE_HANDLER(handle_start_rollout, StartRollout)
{
    const struct command command = {.kind = COMMAND_START_ROLLOUT, .start_rollout = request};
    qvt_error error;
    if (rollout_check_homes(self, request, &error) != QVT_OK) {
        answer_fail(unary, &error);
        return;
    }
    write_serve(self, unary, request->cluster, request->request_id, &command);
}

SERVICE_HANDLER(handle_control_rollout, ControlRollout)
{
    const struct command command = {.kind = COMMAND_CONTROL_ROLLOUT, .control_rollout = request};
    write_serve(self, unary, request->cluster, request->request_id, &command);
}

/* ---- readiness ---- */

static qvt_status check_ready_before(struct read *read, const void *message, qvt_error *error)
{
    const Quark__Version__V1__CheckSiloReadyRequest *request = message;
    const struct registry_silo *silo = registry_silo(read->registry, qvt_slice_text(request->silo_id));
    return silo == NULL ? QVT_OK : registry_check_rolled_back(read->registry, silo, error);
}

/* What the mirror knows is enough for a silo that was ready before, so its probes succeed also while the store is out of reach. */
static bool was_ready(const struct service *service, const Quark__Version__V1__CheckSiloReadyRequest *request)
{
    struct cluster *cluster = NULL;
    const char *name;
    if (cluster_look_up(service, request->cluster, &name, &cluster, NULL) != QVT_OK || cluster == NULL ||
        replica_ready(cluster->replica, NULL) != QVT_OK) {
        return false;
    }
    const struct registry_silo *silo =
        registry_silo(replica_registry(cluster->replica), qvt_slice_text(request->silo_id));
    return silo != NULL && registry_silo_was_ready(silo);
}

SERVICE_HANDLER(handle_check_silo_ready, CheckSiloReady)
{
    const struct command command = {.kind = COMMAND_NOTE_READY, .note_ready = request};
    if (was_ready(self, request)) {
        read_serve(self, unary,
                   &(struct read_plan){.cluster = request->cluster, .request = request, .answer = check_ready_before});
    } else {
        write_serve(self, unary, request->cluster, "", &command);
    }
}

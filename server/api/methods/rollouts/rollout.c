/* The methods about rollouts: start, control, get and list.
 *
 * GetRollout sends the stored record. For an open rollout it adds what this tracker measures. rollout_wait.c says what
 * the rollout waits for, and audit.c adds the timeline. StartRollout gets the other trackers' counts of calls before it
 * submits its command, and a rollback gets their callers. rollout_warnings.c adds the warnings to the answers.
 *
 * GetRollout fails if there is no such rollout. server/propose makes all refusals of writes. */
#include <inttypes.h>

#include "base/advice.h"
#include "base/check.h"
#include "base/minmax.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "rules/guard/hang_advice.h"
#include "server/mirror/rollouts/view.h"
#include "server/propose/rollouts/rollout_action.h"
#include "server/api/find/demand.h"
#include "server/api/handlers.h"
#include "server/api/loads.h"
#include "server/api/methods/audit.h"
#include "server/api/methods/rollouts/rollback_warnings.h"
#include "server/api/methods/rollouts/rollout_wait.h"
#include "server/api/methods/rollouts/rollout_warnings.h"
#include "server/api/methods/drains/stop_check.h"
#include "server/api/page.h"
#include "server/api/problems/problems.h"
#include "server/api/write.h"
#include "server/control/rollouts/cut_off.h"
#include "server/mirror/homes/homes.h"

/* ---- reads ---- */

static void encode_packed(struct encoder *encoder, uint32_t field, const ProtobufCMessage *message)
{
    size_t offset = encode_begin(encoder);
    encode_record_status(encoder, buf_reserve(encoder->out, protobuf_c_message_get_packed_size(message)));
    if (encoder->status == QVT_OK) {
        encoder->out->len += protobuf_c_message_pack(message, encoder->out->data + encoder->out->len);
    }
    encode_end(encoder, field, offset);
}

/* The suspicion, or else what stopped the rollout in this step; NULL: nothing speaks against the type. */
static const comparison_message *find_finding(const rollout_message *rollout, const rollout_type_message *type)
{
    const comparison_message *suspicion = rollout_suspicion_of(rollout, type);
    if (suspicion != NULL) {
        return suspicion;
    }

    const comparison_message *decision = rollout->decision;
    bool is_decided = decision != NULL && strcmp(decision->actor_type, type->actor_type) == 0;
    return is_decided ? decision : NULL;
}

static void encode_share(struct encoder *encoder, uint32_t field, uint64_t target, uint64_t current)
{
    if (target + current > 0) {
        encode_varint(encoder, field,
                      (uint64_t)((double)target / (double)(target + current) * ROLLOUT_BASIS_POINTS_ALL + 0.5));
    }
}

static void encode_calls(struct encoder *encoder, const rollout_message *rollout,
                         const struct rollout_evidence *evidence)
{
    struct comparison_sides sum = {.target = {.ok = 0}};
    bool has_pins = false;
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const struct rollout_type_evidence *type = &evidence->types[i];
        const comparison_message *finding = find_finding(rollout, rollout->actor_types[i]);
        struct comparison shown = type->verdict.step;
        struct rollout_comparison room;
        if (finding != NULL) {
            shown.verdict = (enum comparison_verdict)finding->verdict;
        }
        comparison_message *message = rollout_comparison_make(&room, rollout->actor_types[i], &shown);
        message->votes = finding != NULL ? finding->votes : NULL;
        encode_packed(encoder, ROLLOUT_PROGRESS_FIELD_COMPARISONS, &message->base);

        comparison_join_sides(&sum, &type->calls);
        has_pins |= type->verdict.has_pins;
    }

    encode_share(encoder, ROLLOUT_PROGRESS_FIELD_CALLED_BASIS_POINTS,
                 comparison_count(&sum.target) + sum.target.left_out,
                 comparison_count(&sum.current) + sum.current.left_out);
    if (has_pins) {
        encode_uint(encoder, ROLLOUT_PROGRESS_FIELD_PINS, true);
        encode_share(encoder, ROLLOUT_PROGRESS_FIELD_NEWCOMER_BASIS_POINTS, comparison_count_placed(&sum.target),
                     comparison_count_placed(&sum.current));
    }
}

static void encode_testers(struct read *read, const rollout_message *rollout)
{
    struct encoder *encoder = &read->encoder;
    bool is_shown = rollout->steps[rollout->step]->basis_points == 0, has_only_homes = true;
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        const char *actor_type = rollout->actor_types[i]->actor_type;
        is_shown |= proxies_next(controller_proxies(read->cluster->controller), actor_type, &(size_t){0}) != NULL;
        has_only_homes &= mirror_type_has_homes(read->mirror, qvt_slice_text(actor_type));
    }
    if (!is_shown || rollout->tester_token[0] == '\0') {
        return;
    }

    if (has_only_homes) {
        encode_text(encoder, ROLLOUT_PROGRESS_FIELD_NO_TESTERS_REASON, "all actor types of the service have homes");
        return;
    }
    if (rollout_bars_target((enum proto_rollout_state)rollout->state, rollout->decision != NULL)) {
        encode_text(encoder, ROLLOUT_PROGRESS_FIELD_NO_TESTERS_REASON,
                    "the target must get no requests during this freeze");
        return;
    }

    char text[64];
    (void)utf8_format(text, sizeof text, "/?qvt-tester=%s", rollout->tester_token);
    encode_text(encoder, ROLLOUT_PROGRESS_FIELD_TESTER_LINK, text);
    (void)utf8_format(text, sizeof text, "qvt-tester: %s", rollout->tester_token);
    encode_text(encoder, ROLLOUT_PROGRESS_FIELD_TESTER_HEADER, text);
}

static void encode_unanswered_endpoints(struct read *read, const rollout_message *rollout)
{
    const struct proxies *proxies = controller_proxies(read->cluster->controller);
    struct endpoint_set unanswered = {.count = 0};
    for (size_t i = 0; i < rollout->n_actor_types; i++) {
        proxies_list_unanswered(proxies, rollout->actor_types[i]->actor_type, rollout->number, &unanswered);
    }

    for (size_t i = 0; i < unanswered.count; i++) {
        encode_text(&read->encoder, ROLLOUT_PROGRESS_FIELD_UNANSWERED_ENDPOINTS, unanswered.names[i].text);
    }
}

static void encode_progress(struct read *read, const rollout_message *rollout, const struct rollout_status *status)
{
    const struct rollout_view *view = &status->view;
    struct encoder *encoder = &read->encoder;
    size_t offset = encode_begin(encoder);
    rollout_wait_encode(encoder, read->mirror, rollout, view);
    encode_time_us(encoder, ROLLOUT_PROGRESS_FIELD_STEP_LEFT, longer_of(view->input.left_us, 0));
    encode_uint(encoder, ROLLOUT_PROGRESS_FIELD_TARGET_SILOS, view->plan.silos);
    encode_uint(encoder, ROLLOUT_PROGRESS_FIELD_TARGET_SILOS_NEEDED, view->plan.needed);
    encode_uint(encoder, ROLLOUT_PROGRESS_FIELD_STALLED, status->is_stalled);

    encode_testers(read, rollout);
    encode_unanswered_endpoints(read, rollout);
    encode_calls(encoder, rollout, view->evidence);
    for (size_t i = 0; i < view->evidence->votes.count; i++) {
        encode_packed(encoder, ROLLOUT_PROGRESS_FIELD_ENDPOINTS, &view->evidence->votes.endpoints[i]->base);
    }
    encode_end(encoder, GET_ROLLOUT_RESPONSE_FIELD_PROGRESS, offset);
}

static void warn_of_missing_version(struct read *read, const rollout_message *rollout, qvt_slice actor_type)
{
    const struct demand_caller *caller =
        cut_off_find_caller(replica_mirror(read->cluster->replica), finds_demand(read->cluster), actor_type);
    const struct advice versions = {"versions", .arguments = {actor_type}};
    struct encoder *encoder = &read->encoder;

    size_t offset = encode_begin(encoder);
    encode_record_status(
        encoder,
        buf_printf(encoder->out,
                   "build %s lacks the actor type \"%s\", which %s still uses, so the rollout does not complete",
                   build_name(rollout->target_build), UTF8_SHORT(actor_type),
                   caller == NULL || caller->who.name.len == 0 ? "a caller" : UTF8_SHORT(caller->who.name)));
    advice_append_within(encoder, "; ", &versions, read->cluster_name, " lists the callers");
    encode_end(encoder, GET_ROLLOUT_RESPONSE_FIELD_WARNINGS, offset);
}

static qvt_status add_progress(struct read *read, const rollout_message *rollout)
{
    struct rollout_status status;
    qvt_status result = rollouts_status(controller_rollouts(read->cluster->controller), rollout, &status);
    if (result == QVT_OK) {
        encode_progress(read, rollout, &status);
    }
    if (result == QVT_OK && status.view.input.lacks_type) {
        warn_of_missing_version(read, rollout, status.view.evidence->lacked_type);
    }

    rollout_view_deinit(&status.view);
    return result == QVT_NOT_FOUND ? QVT_OK : result;
}

/* Whether the rollout matches the owner, the number and the target that the request names. If the request has a number,
 * the name may be that of the service or of any of its types. */
static bool is_asked_for(const rollout_message *rollout, const get_rollout_request *request, struct owner owner)
{
    const rollout_type_message *named = rollout_find_type(rollout, qvt_slice_text(request->actor_type));
    const bool matches_owner = owner.name.len == 0 || rollout_has_owner(rollout, owner) ||
                               rollout_has_owner(rollout, owner_service(owner.name)) ||
                               (named != NULL && request->number != 0);
    return matches_owner && (request->number == 0 || request->number == rollout->number) &&
           (request->version[0] == '\0' || rollout_target_is(rollout, named != NULL ? named : rollout->actor_types[0],
                                                             qvt_slice_text(request->version)));
}

static qvt_status refuse_missing_rollout(const get_rollout_request *request, struct owner owner, qvt_error *error)
{
    if (request->number != 0) {
        bool is_plain = request->actor_type[0] == '\0' && request->version[0] == '\0';
        return qvt_error_set(error, QVT_NOT_FOUND, "ROLLOUT_NOT_FOUND", "there is no rollout %" PRIu64 "%s",
                             request->number, is_plain ? "" : " with this actor type and version");
    }
    if (request->version[0] != '\0') {
        return qvt_error_set(error, QVT_NOT_FOUND, "ROLLOUT_NOT_FOUND", "%s \"%s\" has no rollout to %s %s",
                             owner.kind->noun, UTF8_SHORT(owner.name), owner.kind->build_noun,
                             UTF8_SHORT_TEXT(request->version));
    }
    return owner_refuse_no_rollout(owner, error);
}

/* The newest rollout that matches everything that the request names. */
static qvt_status find_rollout(const struct mirror *mirror, const get_rollout_request *request, struct image **out,
                               qvt_error *error)
{
    struct owner owner = owner_type(qvt_slice_text(request->actor_type));
    if (request->number == 0 || request->actor_type[0] != '\0') {
        QVT_TRY(validate_actor_type(qvt_slice_text(request->actor_type), "actor_type", error));
    }

    const struct image *numbered = mirror_rollout(mirror, request->number);
    if (request->number == 0) {
        QVT_TRY(mirror_resolve_owner(mirror, owner.name, &owner, error));
    }
    QVT_TRY(owner_check_build_name(numbered != NULL ? rollout_owner(image_message(numbered), 0) : owner,
                                   request->version, "version", error));

    struct image *image = mirror_first_of_kind(mirror, RECORD_KIND_ROLLOUT);
    for (; image != NULL; image = mirror_next_of_kind(mirror, image)) {
        if (is_asked_for(image_message(image), request, owner)) {
            *out = image;
        }
    }
    if (*out == NULL) {
        return refuse_missing_rollout(request, owner, error);
    }
    return QVT_OK;
}

static qvt_status get_rollout(struct read *read, const void *message, qvt_error *error)
{
    const get_rollout_request *request = message;
    struct image *image = NULL;
    QVT_TRY(find_rollout(read->mirror, request, &image, error));

    encode_message(&read->encoder, ANSWER_BODY, image_value(image));
    const struct loads_fields fields = {GET_ROLLOUT_RESPONSE_FIELD_LOADS, GET_ROLLOUT_RESPONSE_FIELD_EFFECT};
    loads_encode(&read->encoder, fields, read->cluster, image_message(image), NULL);

    rollout_warn_of_silos(&read->encoder, GET_ROLLOUT_RESPONSE_FIELD_WARNINGS, read->cluster, image_message(image));
    struct problems problems = problems_as_warnings(read->cluster, &read->encoder, GET_ROLLOUT_RESPONSE_FIELD_WARNINGS);
    problems_of_held(&problems, image_message(image), true);
    if (rollout_is_open(rollout_state_of(image))) {
        encode_record_status(&read->encoder, add_progress(read, image_message(image)));
        rollout_warn_of_interfaces(&read->encoder, GET_ROLLOUT_RESPONSE_FIELD_WARNINGS, read->mirror,
                                   image_message(image));
    }
    rollout_warn_of_notes(&read->encoder, GET_ROLLOUT_RESPONSE_FIELD_WARNINGS, read->mirror, image_message(image));

    char advice[HANG_ADVICE_MAX];
    hang_advice_describe(advice, image_message(image), read->cluster_name, "");
    encode_text(&read->encoder, GET_ROLLOUT_RESPONSE_FIELD_ADVICE, advice);

    if (request->timeline) {
        audit_encode_timeline(read, GET_ROLLOUT_RESPONSE_FIELD_TIMELINE, image);
    }
    return QVT_OK;
}

static qvt_status list_rollouts(struct read *read, const void *message, qvt_error *error)
{
    const list_rollouts_request *request = message;
    struct page page;
    uint64_t fingerprint = page_fingerprint(read, request->open_only ? PAGE_OPEN_ROLLOUTS : PAGE_ROLLOUTS);
    QVT_TRY(page_begin(&page, read, request->page_size, request->page_token, fingerprint, error));

    struct image *image = mirror_record_after(read->mirror, RECORD_KIND_ROLLOUT, page.after);
    for (; image != NULL && image_kind(image) == RECORD_KIND_ROLLOUT;
         image = mirror_record_after(read->mirror, RECORD_KIND_ROLLOUT, image_key(image))) {
        if (request->open_only && !rollout_is_open(rollout_state_of(image))) {
            continue;
        }

        size_t offset = encode_begin(&read->encoder);
        encode_message(&read->encoder, ANSWER_BODY, image_value(image));
        if (!page_keep_entry(&page, offset, image_key(image))) {
            break;
        }
    }
    return QVT_OK;
}

API_HANDLER(handle_get_rollout, GetRollout)
{
    read_serve(self, unary, &READ_PLAN(request, get_rollout));
}

API_HANDLER(handle_list_rollouts, ListRollouts)
{
    read_serve(self, unary, &READ_PLAN(request, list_rollouts));
}

/* ---- writes ---- */

static void answer_start(struct encoder *encoder, const struct cluster *cluster, const struct command *command,
                         const struct image *rollout)
{
    if (rollout != NULL) {
        encode_message(encoder, ANSWER_BODY, image_value(rollout));
    }
    rollout_warn_of_start(encoder, START_ROLLOUT_RESPONSE_FIELD_WARNINGS, replica_mirror(cluster->replica),
                          finds_demand(cluster), command->start_rollout->rollout,
                          rollout == NULL ? NULL : image_message(rollout));
}

API_HANDLER(handle_start_rollout, StartRollout)
{
    const struct command command = {.kind = COMMAND_START_ROLLOUT, .start_rollout = request};
    write_serve(self, unary,
                &WRITE_PLAN(request, .command = command, .answer = answer_start, .needs_baseline = true,
                            .unchanged_field = START_ROLLOUT_RESPONSE_FIELD_UNCHANGED));
}

/* Changes a copy of the rollout as server/propose/rollouts/rollout.c would, as far as the shares depend on it. Returns
 * whether the action would change anything. The action was not refused. */
static bool apply_to_copy(rollout_message *copy, comparison_message *finding, int action, bool is_gradual)
{
    enum proto_rollout_state state = (enum proto_rollout_state)copy->state;
    if (action == ROLLOUT_ACTION_ROLL_BACK) {
        state = ROLLOUT_STATE_ROLLED_BACK;
        copy->undone = false;
        copy->absolute = !is_gradual;
    } else if (action == ROLLOUT_ACTION_ADVANCE) {
        state = copy->step + 1 == copy->n_steps ? ROLLOUT_STATE_COMPLETED : ROLLOUT_STATE_RUNNING;
        if (state == ROLLOUT_STATE_RUNNING) {
            copy->step++;
        }
    } else if (state == ROLLOUT_STATE_RUNNING || state == ROLLOUT_STATE_PAUSED) {
        const bool rolls_back = (int)copy->on_bad_version == BAD_VERSION_ACTION_ROLL_BACK;
        state = rolls_back ? ROLLOUT_STATE_ROLLED_BACK : ROLLOUT_STATE_FROZEN;
        copy->decision = finding;
    } else {
        return false;
    }

    copy->state = (Quark__Version__V1__RolloutState)state;
    return true;
}

static void warn_of_second_rollback(struct encoder *encoder, const char *cluster, const rollout_message *rollout)
{
    const struct rollout_words words = rollout_words(rollout, NULL);
    const struct advice services = {"services", .arguments = {qvt_slice_text(words.owner)}};

    size_t offset = encode_begin(encoder);
    encode_record_status(encoder, buf_printf(encoder->out, "nothing changed, because %s %s was rolled back already",
                                             words.noun, words.target));
    if (rollout_has_service(rollout)) {
        advice_append_within(encoder, "; to leave another build, find it with ", &services, cluster,
                             ", and give it to \"rollout reject\"");
    }
    encode_end(encoder, CONTROL_ROLLOUT_RESPONSE_FIELD_WARNINGS, offset);
}

static void answer_control(struct encoder *encoder, const struct cluster *cluster, const struct command *command,
                           const struct image *image)
{
    const struct loads_fields fields = {CONTROL_ROLLOUT_RESPONSE_FIELD_LOADS, CONTROL_ROLLOUT_RESPONSE_FIELD_EFFECT};
    const int asked = (int)command->control_rollout->action, action = rollout_real_action(asked);
    if (image == NULL) {
        return;
    }

    const rollout_message *rollout = image_message(image);
    rollout_message after = *rollout;
    comparison_message finding;
    quark__version__v1__comparison__init(&finding);
    const bool is_preview = action != asked;
    bool changes = false;
    if (is_preview) {
        changes = apply_to_copy(&after, &finding, action, command->control_rollout->gradually);
    }

    encode_message(encoder, ANSWER_BODY, image_value(image));
    rollout_warn_of_control(encoder, CONTROL_ROLLOUT_RESPONSE_FIELD_WARNINGS, replica_mirror(cluster->replica), &after,
                            action, command->control_notes->ends_freeze);
    if ((int)after.state == ROLLOUT_STATE_ROLLED_BACK) {
        rollback_warn(encoder, CONTROL_ROLLOUT_RESPONSE_FIELD_WARNINGS, cluster, rollout, is_preview);
    }
    if (is_preview) {
        encode_uint(encoder, CONTROL_ROLLOUT_RESPONSE_FIELD_STATE_AFTER, after.state);
        loads_encode(encoder, fields, cluster, rollout, changes ? &after : rollout);
        return;
    }

    if (action == ROLLOUT_ACTION_ROLL_BACK && command->control_notes->changes_nothing) {
        warn_of_second_rollback(encoder, cluster->name, rollout);
    }
    rollout_warn_of_silos(encoder, CONTROL_ROLLOUT_RESPONSE_FIELD_WARNINGS, cluster, rollout);
    if (action == ROLLOUT_ACTION_ROLL_BACK || action == ROLLOUT_ACTION_ADVANCE || action == ROLLOUT_ACTION_FREEZE) {
        loads_encode(encoder, fields, cluster, rollout, NULL);
    }
}

/* A rollback is never refused, so it goes on even if the other trackers could not be asked. */
static void serve_control(struct api *api, qvt_rpc_unary *unary, const void *asked, bool knows_all_callers)
{
    const control_rollout_request *request = asked;
    (void)knows_all_callers;

    struct command command = {.kind = COMMAND_CONTROL_ROLLOUT, .control_rollout = request};
    command.control_notes = qvt_rpc_unary_alloc(unary, sizeof *command.control_notes);
    if (command.control_notes == NULL) {
        answer_fail_without_memory(unary);
        return;
    }

    *command.control_notes = (struct control_notes){false, false};
    write_serve(api, unary, &WRITE_PLAN(request, .command = command, .answer = answer_control));
}

API_HANDLER(handle_control_rollout, ControlRollout)
{
    if (rollout_real_action((int)request->action) == ROLLOUT_ACTION_ROLL_BACK) {
        stop_ask_others(self, unary, request->cluster, request, serve_control);
    } else {
        serve_control(self, unary, request, true);
    }
}

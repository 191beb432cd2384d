#include "client/codec/record_decode.h"

#include "base/check.h"
#include "nanopb/google/protobuf/timestamp.pb.h"
#include "nanopb/quark/version/v1/change.pb.h"
#include "rules/placement_rules.h"

static int64_t microseconds(const google_protobuf_Timestamp *time)
{
    bool fits = time->seconds > INT64_MIN / 1000000 && time->seconds < INT64_MAX / 1000000;
    return fits ? time->seconds * 1000000 + time->nanos / 1000 : 0;
}

static struct arena *arena_of(const pb_istream_t *stream)
{
    return ((const struct decode_source *)stream->state)->arena;
}

static bool read_label(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    qvt_label label = {"", ""};
    quark_version_v1_SiloInfo_LabelsEntry entry = quark_version_v1_SiloInfo_LabelsEntry_init_zero;
    (void)field;
    entry.key = decode_text(&label.name);
    entry.value = decode_text(&label.value);
    return pb_decode(stream, quark_version_v1_SiloInfo_LabelsEntry_fields, &entry) &&
           decode_push(stream, *arg, &label, sizeof label);
}

void silo_reader_prepare(struct silo_reader *reader, quark_version_v1_SiloInfo *silo, qvt_silo_info *out)
{
    *reader = (struct silo_reader){{.count = 0}, {.count = 0}};
    *out = (qvt_silo_info){.silo_id = "",
                           .address = "",
                           .region_id = "",
                           .zone_id = "",
                           .build_id = "",
                           .etag = "",
                           .peer_certificate = ""};
    silo->silo_id = decode_text(&out->silo_id);
    silo->address = decode_text(&out->address);
    silo->region_id = decode_text(&out->region_id);
    silo->zone_id = decode_text(&out->zone_id);
    silo->shard_group_id = decode_text(&out->shard_group_id);
    silo->build_id = decode_text(&out->build_id);
    silo->etag = decode_text(&out->etag);
    silo->peer_certificate = decode_text(&out->peer_certificate);
    silo->labels = decode_each(read_label, &reader->labels);
    silo->actor_type_versions = decode_version_map(&reader->versions);
}

qvt_status silo_reader_finish(const struct silo_reader *reader, const quark_version_v1_SiloInfo *silo,
                              struct arena *arena, qvt_silo_info *out)
{
    void *labels;
    out->incarnation = silo->incarnation;
    out->port = silo->port;
    out->peer_port = silo->peer_port;
    out->status = (qvt_silo_status)decode_enum((int)silo->status, QVT_SILO_STATUS_DEAD);
    out->scheduling = (qvt_scheduling)decode_enum((int)silo->scheduling, QVT_SCHEDULING_DRAINING);
    out->suspect = silo->suspect;
    out->unhealthy = silo->unhealthy;
    out->lease_ttl_ms = decode_duration_ms(&silo->lease_ttl);
    out->deploy_epoch = silo->deploy_epoch;
    out->registered_at_us = microseconds(&silo->registered_at);
    out->mod_revision = silo->mod_revision;
    QVT_TRY(decode_list_flatten(&reader->labels, arena, sizeof(qvt_label), &labels));
    out->labels = labels;
    out->label_count = reader->labels.count;
    return decode_versions_finish(&reader->versions, arena, &out->versions, &out->version_count);
}

static bool decode_silo(pb_istream_t *stream, qvt_silo_info *out)
{
    struct silo_reader reader;
    quark_version_v1_SiloInfo silo = quark_version_v1_SiloInfo_init_zero;
    silo_reader_prepare(&reader, &silo, out);
    return pb_decode(stream, quark_version_v1_SiloInfo_fields, &silo) &&
           (silo_reader_finish(&reader, &silo, arena_of(stream), out) == QVT_OK || decode_out_of_memory(stream));
}

static bool decode_policy(pb_istream_t *stream, qvt_policy *out)
{
    quark_version_v1_Policy policy = quark_version_v1_Policy_init_zero;
    *out = (qvt_policy){.actor_type = "", .range = "", .ramp_target_version = "", .etag = ""};
    policy.actor_type = decode_text(&out->actor_type);
    policy.range = decode_text(&out->range);
    policy.ramp.target_version = decode_text(&out->ramp_target_version);
    policy.ramp.typed_target_version = decode_text(&out->ramp_target_version);
    policy.etag = decode_text(&out->etag);
    if (!pb_decode(stream, quark_version_v1_Policy_fields, &policy)) {
        return false;
    }
    out->mode = (qvt_compatibility)decode_enum((int)policy.mode, PLACEMENT_MODE_LAST);
    out->selector = (qvt_selector)decode_enum((int)policy.selector, PLACEMENT_SELECTOR_LAST);
    out->has_ramp = policy.has_ramp;
    out->ramp_basis_points = policy.ramp.basis_points;
    out->min_ready = policy.has_min_ready ? policy.min_ready : PLACEMENT_MIN_READY_DEFAULT;
    out->has_no_older = policy.has_no_older;
    out->no_older = policy.no_older;
    out->mod_revision = policy.mod_revision;
    return true;
}

static bool decode_setting(pb_istream_t *stream, qvt_setting *out)
{
    quark_version_v1_Setting setting = quark_version_v1_Setting_init_zero;
    *out = (qvt_setting){.name = "", .text = "", .etag = ""};
    setting.name = decode_text(&out->name);
    setting.text = decode_text(&out->text);
    setting.etag = decode_text(&out->etag);
    if (!pb_decode(stream, quark_version_v1_Setting_fields, &setting)) {
        return false;
    }
    out->number = setting.number;
    out->mod_revision = setting.mod_revision;
    return true;
}

static bool decode_state(pb_istream_t *stream, struct told_state *out)
{
    struct decode_list rolled_back = {.count = 0};
    void *array;
    *out = (struct told_state){.current_version = "", .target_version = ""};
    quark_version_v1_ActorTypeState state = quark_version_v1_ActorTypeState_init_zero;
    state.current_version = decode_text(&out->current_version);
    state.target_version = decode_text(&out->target_version);
    state.rolled_back_versions = decode_texts(&rolled_back);
    if (!pb_decode(stream, quark_version_v1_ActorTypeState_fields, &state)) {
        return false;
    }
    if (decode_list_flatten(&rolled_back, arena_of(stream), sizeof(qvt_slice), &array) != QVT_OK) {
        return decode_out_of_memory(stream);
    }
    out->rolled_back = array;
    out->rolled_back_count = rolled_back.count;
    out->rollout = state.rollout;
    out->basis_points = state.basis_points;
    out->state_floor = state.state_floor;
    return true;
}

static bool decode_homes(pb_istream_t *stream, struct told_state *out)
{
    const qvt_slice block = qvt_slice_make(((const struct decode_source *)stream->state)->next, stream->bytes_left);
    struct home_slot *slots = decode_alloc(stream, HOME_BLOCK_SLOTS * sizeof *slots);
    *out = (struct told_state){.slots = slots};
    return slots != NULL && home_block_read(block, slots) && pb_read(stream, NULL, block.len);
}

struct record_reader {
    qvt_record *record;
    struct told_state state;
    bool has_state;
};

static bool read_value(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    struct record_reader *reader = *arg;
    qvt_record *record = reader->record;
    record->silo = NULL;
    record->policy = NULL;
    record->setting = NULL;
    if (field->tag == quark_version_v1_Record_silo_tag) {
        qvt_silo_info *silo = decode_alloc(stream, sizeof *silo);
        record->silo = silo;
        return silo != NULL && decode_silo(stream, silo);
    }
    if (field->tag == quark_version_v1_Record_policy_tag) {
        qvt_policy *policy = decode_alloc(stream, sizeof *policy);
        record->policy = policy;
        return policy != NULL && decode_policy(stream, policy);
    }
    if (field->tag == quark_version_v1_Record_setting_tag) {
        qvt_setting *setting = decode_alloc(stream, sizeof *setting);
        record->setting = setting;
        return setting != NULL && decode_setting(stream, setting);
    }
    if (field->tag == quark_version_v1_Record_homes_tag) {
        reader->has_state = true;
        return decode_homes(stream, &reader->state);
    }
    reader->has_state = field->tag == quark_version_v1_Record_actor_type_tag;
    return !reader->has_state || decode_state(stream, &reader->state);
}

bool decode_record(pb_istream_t *stream, qvt_record *out, struct decode_list *states)
{
    struct record_reader reader = {.record = out};
    quark_version_v1_Record record = quark_version_v1_Record_init_zero;
    *out = (qvt_record){.key = ""};
    record.key = decode_text(&out->key);
    record.cb_value = decode_each(read_value, &reader);
    if (!pb_decode(stream, quark_version_v1_Record_fields, &record)) {
        return false;
    }
    out->kind = (qvt_record_kind)decode_enum((int)record.kind, QVT_RECORD_HOMES);
    qvt_slice actor_type = qvt_slice_text(out->key);
    if (reader.state.slots != NULL && !home_key_read(actor_type, &actor_type, &reader.state.block)) {
        return false;
    }
    reader.state.actor_type = (const char *)actor_type.data;
    return !reader.has_state || decode_push(stream, states, &reader.state, sizeof reader.state);
}

bool decode_record_key(pb_istream_t *stream, qvt_record_key *out)
{
    quark_version_v1_RecordKey key = quark_version_v1_RecordKey_init_zero;
    *out = (qvt_record_key){.key = ""};
    key.key = decode_text(&out->key);
    if (!pb_decode(stream, quark_version_v1_RecordKey_fields, &key)) {
        return false;
    }
    out->kind = (qvt_record_kind)decode_enum((int)key.kind, QVT_RECORD_HOMES);
    return true;
}

struct put_reader {
    struct decode_list puts;
    struct decode_list *states;
};

static bool read_put(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    struct put_reader *reader = *arg;
    qvt_record record;
    (void)field;
    return decode_record(stream, &record, reader->states) && decode_push(stream, &reader->puts, &record, sizeof record);
}

static bool read_delete(pb_istream_t *stream, const pb_field_t *field, void **arg)
{
    qvt_record_key key;
    (void)field;
    return decode_record_key(stream, &key) && decode_push(stream, *arg, &key, sizeof key);
}

bool decode_change(pb_istream_t *stream, qvt_change *out, struct decode_list *states)
{
    struct put_reader reader = {.states = states};
    struct decode_list deletes = {.count = 0};
    const char *store_id = "";
    void *put_array, *delete_array;
    quark_version_v1_Change change = quark_version_v1_Change_init_zero;
    *out = (qvt_change){.who = "", .why = "", .request_id = ""};
    change.position.store_id = decode_text(&store_id);
    change.who = decode_text(&out->who);
    change.why = decode_text(&out->why);
    change.request_id = decode_text(&out->request_id);
    change.puts = decode_each(read_put, &reader);
    change.deletes = decode_each(read_delete, &deletes);
    if (!pb_decode(stream, quark_version_v1_Change_fields, &change)) {
        return false;
    }
    if (decode_list_flatten(&reader.puts, arena_of(stream), sizeof(qvt_record), &put_array) != QVT_OK ||
        decode_list_flatten(&deletes, arena_of(stream), sizeof(qvt_record_key), &delete_array) != QVT_OK) {
        return decode_out_of_memory(stream);
    }
    decode_position(&change.position, store_id, &out->position);
    out->previous_token = change.previous_token;
    out->event = (qvt_change_event)decode_enum((int)change.event, QVT_CHANGE_DECISIONS_PUT_BACK);
    out->time_us = microseconds(&change.time);
    out->puts = put_array;
    out->put_count = reader.puts.count;
    out->deletes = delete_array;
    out->delete_count = deletes.count;
    out->ack_wanted = change.ack_wanted;
    return true;
}

/* GetTraffic: the calls of an actor type or of a rollout over time. It fails for a bad request, and if there is no such
 * rollout. */
#include <inttypes.h>
#include <string.h>

#include "base/check.h"
#include "base/minmax.h"
#include "base/wire.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "rules/rollouts/build_name.h"
#include "server/api/handlers.h"
#include "server/api/read.h"
#include "server/mirror/rollouts/service.h"

enum { VERSIONS_MAX = 20 }; /* in one answer */

static void encode_period(struct encoder *encoder, const struct traffic *traffic, struct traffic_period period,
                          int64_t interval_us, bool is_incomplete)
{
    int64_t to_wall_us = traffic_to_wall_us(traffic);
    encode_time_us(encoder, GET_TRAFFIC_RESPONSE_FIELD_START, period.start_us + to_wall_us);
    encode_time_us(encoder, GET_TRAFFIC_RESPONSE_FIELD_END, period.end_us + to_wall_us);
    encode_time_us(encoder, GET_TRAFFIC_RESPONSE_FIELD_INTERVAL, interval_us);
    encode_uint(encoder, GET_TRAFFIC_RESPONSE_FIELD_INCOMPLETE, is_incomplete);
}

static void encode_series(struct encoder *encoder, const char *version, const struct series *series, int64_t end_us)
{
    size_t offset = encode_begin(encoder);
    encode_bytes(encoder, TRAFFIC_SERIES_FIELD_VERSION, qvt_slice_text(version));

    const struct series_point *point = series->points;
    for (int64_t left_us = end_us - series->start_us; left_us > 0; left_us -= series->interval_us, point++) {
        double seconds = (double)shorter_of(left_us, series->interval_us) / 1e6;
        size_t point_offset = encode_begin(encoder);
        encode_number(encoder, TRAFFIC_POINT_FIELD_CALLS_PER_SECOND, (double)point->calls / seconds);
        encode_number(encoder, TRAFFIC_POINT_FIELD_FAILED_PERCENT,
                      point->calls > 0 ? 100 * (double)point->failed / (double)point->calls : 0);
        encode_number(encoder, TRAFFIC_POINT_FIELD_MEDIAN_MS, series_latency_ms(point, 0.5));
        encode_number(encoder, TRAFFIC_POINT_FIELD_P99_MS, series_latency_ms(point, 0.99));
        encode_end(encoder, TRAFFIC_SERIES_FIELD_POINTS, point_offset);
    }
    encode_end(encoder, GET_TRAFFIC_RESPONSE_FIELD_SERIES, offset);
}

/* ---- an actor type ---- */

/* The highest versions of the type that were called after since_us, the highest first. Returns how many there are in
 * all. */
static size_t find_versions(const struct traffic *traffic, const char *actor_type, int64_t since_us,
                            const struct traffic_entry *out[VERSIONS_MAX + 1])
{
    const struct traffic_entry *version;
    size_t count = 0;
    for (size_t cursor = 0; (version = traffic_next(traffic, &cursor)) != NULL;) {
        if (version->called_us >= since_us && strcmp(version->names->actor_type, actor_type) == 0) {
            const qvt_slice text = qvt_slice_text(version->names->version);
            size_t place = min_size(count, VERSIONS_MAX);
            for (; place > 0 && version_order(text, out[place - 1]->names->version) > 0; place--) {
                out[place] = out[place - 1];
            }
            out[place] = version;
            count++;
        }
    }
    return count;
}

/* A build has the name that its service gives it. If the service has forgotten one of two builds with one name, that
 * build is named with digits of its key. */
static const char *name_series(char room[BUILD_NAME_SIZE], const struct mirror *mirror,
                               const struct traffic_entry *entry)
{
    const struct traffic_counter *names = entry->names;
    if (entry->build_key == 0) {
        return names->version;
    }

    const struct mirror_service *service = mirror_service(mirror, qvt_slice_text(names->service));
    const build_message *build = service == NULL ? NULL : service_find_build(service->message, entry->build_key);
    if (build != NULL) {
        return build_name(build);
    }
    if (names->entries == 1) {
        return names->build;
    }

    build_name_with_key(room, qvt_slice_text(names->build), entry->build_key, BUILD_KEY_DIGITS_MIN);
    return room;
}

static void encode_type(struct encoder *encoder, const struct mirror *mirror, const struct traffic *traffic,
                        const char *actor_type)
{
    const struct traffic_period period = traffic_recent(traffic);
    const struct traffic_entry *versions[VERSIONS_MAX + 1];
    size_t count = find_versions(traffic, actor_type, period.start_us, versions);
    encode_period(encoder, traffic, period, SERIES_INTERVAL_US,
                  count > VERSIONS_MAX || traffic->lost_us >= period.start_us);

    for (size_t i = 0; i < count && i < VERSIONS_MAX; i++) {
        char room[BUILD_NAME_SIZE];
        struct series series;
        series_init(&series, period.start_us);
        series_join(&series, &versions[i]->recent, period.start_us, period.end_us);
        encode_series(encoder, name_series(room, mirror, versions[i]), &series, period.end_us);
    }
}

/* ---- a rollout ---- */

static enum recording_kind recording_kind_of(int period)
{
    switch (period) {
    case TRAFFIC_PERIOD_STOP: return RECORDING_STOP;
    case TRAFFIC_PERIOD_RECENT: return RECORDING_RECENT;
    default: return RECORDING_WHOLE;
    }
}

static qvt_status encode_rollout(struct read *read, const get_traffic_request *request, qvt_error *error)
{
    const struct image *image = mirror_rollout(read->mirror, request->rollout);
    const rollout_message *rollout = image == NULL ? NULL : image_message(image);
    bool has_type = request->actor_type[0] != '\0';
    const rollout_type_message *type = NULL;
    if (rollout != NULL && has_type) {
        type = rollout_find_type(rollout, qvt_slice_text(request->actor_type));
    }
    if (rollout == NULL || (has_type && type == NULL)) {
        return qvt_error_set(error, QVT_NOT_FOUND, "ROLLOUT_NOT_FOUND", "there is no rollout %" PRIu64 "%s",
                             request->rollout, rollout == NULL ? "" : " with this actor type");
    }

    const struct recordings *recordings = controller_recordings(read->cluster->controller);
    enum recording_kind kind = recording_kind_of((int)request->period);
    struct recorded_calls calls;
    if (recordings_read(recordings, rollout, type, kind, &calls)) {
        struct encoder *encoder = &read->encoder;
        encode_period(encoder, recordings->traffic, calls.period, calls.target.interval_us, calls.is_incomplete);
        const struct rollout_words words = rollout_words(rollout, type);
        encode_series(encoder, words.target, &calls.target, calls.period.end_us);
        encode_series(encoder, words.from, &calls.current, calls.period.end_us);
    }
    return QVT_OK;
}

static qvt_status get_traffic(struct read *read, const void *message, qvt_error *error)
{
    const get_traffic_request *request = message;
    int period = (int)request->period;
    if (request->rollout == 0 || request->actor_type[0] != '\0') {
        QVT_TRY(validate_actor_type(qvt_slice_text(request->actor_type), "actor_type", error));
    }
    if (period < TRAFFIC_PERIOD_UNSPECIFIED || period > TRAFFIC_PERIOD_STOP) {
        return qvt_error_field(error, "period", "%d is not a valid period", period);
    }

    if (request->rollout != 0) {
        return encode_rollout(read, request, error);
    }

    if (period == TRAFFIC_PERIOD_STOP) {
        return qvt_error_field(error, "period", "STOP needs the number of a rollout");
    }
    if (read->cluster != NULL) {
        encode_type(&read->encoder, read->mirror, &controller_calls(read->cluster->controller)->traffic,
                    request->actor_type);
    }
    return QVT_OK;
}

API_HANDLER(handle_get_traffic, GetTraffic)
{
    read_serve(self, unary, &READ_PLAN(request, get_traffic));
}

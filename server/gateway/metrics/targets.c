/* Calls ListSilos for one page in each turn, and writes a group of targets for each silo. Prometheus replaces its whole
 * list with the answer, so an error on any page fails the request. */
#include "server/gateway/metrics/targets.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "json/writer.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "quark/version/v1/version_tracker.methods.h"
#include "rules/address.h"
#include "rules/error_field.h"
#include "rules/validate.h"
#include "server/record/silo_view.h"

/* Lives in the request's memory. */
struct targets {
    qvt_rpc_unary unary; /* carries the calls of ListSilos; must be the first member */
    struct request *request;
    list_silos_request list;
    uint32_t port; /* 0: each silo's own port */
    qvt_error error;
    struct buf body;
    struct json_writer writer;
    struct buf text;   /* the last result of as_text */
    struct buf labels; /* an array of struct silo_label, for the silo that is being written */
};

/* What the targets need of a SiloInfo. */
struct listed_silo {
    qvt_slice id, address, zone, service, build_id, displaced_by;
    uint64_t port, scheduling;
    bool is_suspect, is_unhealthy;
};

struct silo_label {
    qvt_slice key, value;
};

/* ---- one silo ---- */

/* Returns a copy with a NUL, which is valid until the next call. */
static char *as_text(struct targets *targets, const char *prefix, qvt_slice text)
{
    static char empty[] = "";
    buf_clear(&targets->text);
    if (buf_printf(&targets->text, "%s%.*s%c", prefix, (int)text.len, text.len > 0 ? (const char *)text.data : "",
                   '\0') != QVT_OK) {
        json_writer_fail(&targets->writer, QVT_NO_MEMORY);
        return empty;
    }
    return (char *)targets->text.data;
}

/* Prometheus allows only letters, digits and `_` in the name of a label. */
static char name_character(uint8_t byte)
{
    return (char)(isalnum(byte) ? byte : '_');
}

static void write_label(struct targets *targets, const char *prefix, qvt_slice name, qvt_slice value)
{
    if (value.len == 0) {
        return;
    }

    char *key = as_text(targets, prefix, name);
    for (char *at = key; *at != '\0'; at++) {
        *at = name_character((uint8_t)*at);
    }
    json_writer_key_string(&targets->writer, key);
    json_writer_string(&targets->writer, as_text(targets, "", value));
}

/* The version of the type that the request names. Without one, the version that all types of the silo have, or none. */
static qvt_slice find_version(qvt_slice info, qvt_slice actor_type)
{
    qvt_slice found = qvt_slice_make(NULL, 0);
    struct silo_view_version version;
    while (silo_view_next_version(&info, &version)) {
        if (actor_type.len > 0 && !qvt_slice_equal(actor_type, version.actor_type)) {
            continue;
        }
        if (found.len > 0 && !qvt_slice_equal(found, version.text)) {
            return qvt_slice_make(NULL, 0);
        }
        found = version.text;
    }
    return found;
}

/* If a service's build has no id, it is known by its version. */
static qvt_slice name_build(const struct listed_silo *silo, qvt_slice version)
{
    if (silo->build_id.len == 0 && silo->service.len > 0) {
        return version;
    }
    return silo->build_id;
}

/* A suspect silo is not called unhealthy, because its health score is old. */
static const char *name_health(const struct listed_silo *silo)
{
    if (silo->is_suspect) {
        return "suspect";
    }
    return silo->is_unhealthy ? "unhealthy" : "healthy";
}

/* Returns "" for a value that only a newer tracker knows. */
static const char *name_scheduling(const struct listed_silo *silo)
{
    const ProtobufCEnumValue *value =
        protobuf_c_enum_descriptor_get_value(&quark__version__v1__scheduling__descriptor, (int)silo->scheduling);
    return value == NULL ? "" : value->name + strlen("SCHEDULING_");
}

/* Compares the names that two keys get in Prometheus. */
static int compare_names(qvt_slice a, qvt_slice b)
{
    for (size_t i = 0; i < a.len && i < b.len; i++) {
        const int order = name_character(a.data[i]) - name_character(b.data[i]);
        if (order != 0) {
            return order;
        }
    }
    return (a.len > b.len) - (a.len < b.len);
}

/* Sorts by name. Among labels with one name, the winner comes first: it has a value, and the key that sorts last. So
 * a_b wins over a.b and a-b. */
static int compare_labels(const void *one, const void *other)
{
    const struct silo_label *a = one, *b = other;
    const int by_name = compare_names(a->key, b->key);
    if (by_name != 0) {
        return by_name;
    }

    const int by_value = (a->value.len == 0) - (b->value.len == 0);
    return by_value != 0 ? by_value : qvt_slice_compare(b->key, a->key);
}

/* Fills targets->labels in the order of compare_labels, and returns their number. */
static size_t sort_own_labels(struct targets *targets, qvt_slice info)
{
    struct wire_field field;
    buf_clear(&targets->labels);
    while (wire_next(&info, &field)) {
        if (field.number != SILO_INFO_FIELD_LABELS) {
            continue;
        }

        struct silo_label label;
        wire_read_entry(field.bytes, &label.key, &label.value);
        if (buf_append(&targets->labels, &label, sizeof label) != QVT_OK) {
            json_writer_fail(&targets->writer, QVT_NO_MEMORY);
        }
    }

    const size_t count = targets->labels.len / sizeof(struct silo_label);
    if (count > 1) {
        qsort(targets->labels.data, count, sizeof(struct silo_label), compare_labels);
    }
    return count;
}

/* Prometheus treats an empty label as a missing one, so a second label says that the silo has the key. */
static void write_own_labels(struct targets *targets, qvt_slice info)
{
    const size_t count = sort_own_labels(targets, info);
    const struct silo_label *labels = (const void *)targets->labels.data;
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || compare_names(labels[i - 1].key, labels[i].key) != 0) {
            write_label(targets, "__meta_qvt_label_", labels[i].key, labels[i].value);
            write_label(targets, "__meta_qvt_labelpresent_", labels[i].key, qvt_slice_text("true"));
        }
    }
}

static void write_labels(struct targets *targets, const struct listed_silo *silo, qvt_slice info)
{
    const qvt_slice version = find_version(info, qvt_slice_text(targets->list.actor_type));

    json_writer_begin_object(&targets->writer);
    write_label(targets, "", qvt_slice_text("silo"), silo->id);
    write_label(targets, "", qvt_slice_text("zone"), silo->zone);
    write_label(targets, "", qvt_slice_text("version"), version);

    /* Prometheus drops these labels unless the user relabels them, so they change no series by themselves. */
    write_label(targets, "__meta_qvt_", qvt_slice_text("service"), silo->service);
    write_label(targets, "__meta_qvt_", qvt_slice_text("build"), name_build(silo, version));
    write_label(targets, "__meta_qvt_", qvt_slice_text("health"), qvt_slice_text(name_health(silo)));
    write_label(targets, "__meta_qvt_", qvt_slice_text("scheduling"), qvt_slice_text(name_scheduling(silo)));
    write_own_labels(targets, info);
    json_writer_end_object(&targets->writer);
}

static struct listed_silo read_silo(qvt_slice info)
{
    struct listed_silo silo = {.port = 0};
    struct wire_field field;
    while (wire_next(&info, &field)) {
        switch (field.number) {
        case SILO_INFO_FIELD_SILO_ID: silo.id = field.bytes; break;
        case SILO_INFO_FIELD_ADDRESS: silo.address = field.bytes; break;
        case SILO_INFO_FIELD_PORT: silo.port = field.value; break;
        case SILO_INFO_FIELD_SCHEDULING: silo.scheduling = field.value; break;
        case SILO_INFO_FIELD_SUSPECT: silo.is_suspect = field.value != 0; break;
        case SILO_INFO_FIELD_UNHEALTHY: silo.is_unhealthy = field.value != 0; break;
        case SILO_INFO_FIELD_ZONE_ID: silo.zone = field.bytes; break;
        case SILO_INFO_FIELD_SERVICE: silo.service = field.bytes; break;
        case SILO_INFO_FIELD_BUILD_ID: silo.build_id = field.bytes; break;
        case SILO_INFO_FIELD_DISPLACED_BY: silo.displaced_by = field.bytes; break;
        default: break;
        }
    }
    return silo;
}

/* A restored silo has no address until it registers. Another silo answers at the address of a displaced one.
 * Prometheus cannot scrape a socket path. */
static void write_silo(struct targets *targets, qvt_slice info)
{
    struct json_writer *writer = &targets->writer;
    const struct listed_silo silo = read_silo(info);
    char room[ADDRESS_TEXT_MAX], target[ADDRESS_WITH_PORT_SIZE];
    const qvt_slice host = qvt_slice_make(room, address_normalize(silo.address, room));
    if (host.len == 0 || silo.displaced_by.len > 0 || address_is_socket_path(silo.address)) {
        return;
    }

    (void)address_with_port(host, targets->port != 0 ? targets->port : (uint32_t)silo.port, target);

    json_writer_begin_object(writer);
    json_writer_name(writer, "\"targets\"");
    json_writer_begin_array(writer);
    json_writer_string(writer, target);
    json_writer_end_array(writer);
    json_writer_name(writer, "\"labels\"");
    write_labels(targets, &silo, info);
    json_writer_end_object(writer);
}

/* ---- the pages ---- */

static void *alloc(qvt_rpc_unary *unary, size_t size)
{
    return arena_alloc(&((struct targets *)unary)->request->memory, size);
}

static qvt_status keep_text(struct targets *targets, qvt_slice text, char **out)
{
    *out = arena_copy_text(&targets->request->memory, text);
    return *out == NULL ? QVT_NO_MEMORY : QVT_OK;
}

static void on_failed(qvt_rpc_unary *unary, const qvt_error *error)
{
    struct targets *targets = (struct targets *)unary;
    buf_deinit(&targets->body);
    buf_deinit(&targets->text);
    buf_deinit(&targets->labels);
    request_fail(targets->request, error);
}

static void begin_again(struct request *request)
{
    targets_continue(request->targets);
}

/* The API sends its answer in parts only over gRPC. */
static void on_page(qvt_rpc_unary *unary, const qvt_slice *parts, size_t part_count)
{
    struct targets *targets = (struct targets *)unary;
    struct request *request = targets->request;
    qvt_slice rest = parts[0], token = qvt_slice_make(NULL, 0);
    struct wire_field field;
    QVT_ASSERT(part_count == 1);

    /* The targets of a page take about as much as the page. */
    if (targets->body.len > 0) {
        answer_memory_set_writing(request, targets->body.cap + rest.len);
    } else if (answer_memory_reserve(request, rest.len, begin_again)) {
        json_writer_begin_array(&targets->writer);
    } else {
        return;
    }

    while (wire_next(&rest, &field)) {
        if (field.number == LIST_SILOS_RESPONSE_FIELD_SILOS) {
            write_silo(targets, field.bytes);
        } else if (field.number == LIST_SILOS_RESPONSE_FIELD_NEXT_PAGE_TOKEN) {
            token = field.bytes;
        }
    }

    if (token.len > 0 && keep_text(targets, token, &targets->list.page_token) != QVT_OK) {
        json_writer_fail(&targets->writer, QVT_NO_MEMORY);
    }
    if (token.len > 0 && targets->writer.status == QVT_OK) {
        work_queue_add(&request->gateway->long_answers, &request->answer_item, WORK_QUEUE_BYTES_A_TURN);
        return;
    }

    json_writer_end_array(&targets->writer);
    buf_deinit(&targets->text);
    buf_deinit(&targets->labels);
    request_answer(request, targets->writer.status, MHD_HTTP_OK, "application/json", &targets->body);
}

void targets_continue(struct targets *targets)
{
    const struct gateway *gateway = targets->request->gateway;
    const qvt_rpc_method *method =
        &quark_version_v1_version_tracker_methods[QUARK_VERSION_V1_VERSION_TRACKER_LIST_SILOS];
    struct api *api = gateway->options.api;

    qvt_status status;
    if (gateway->refusing) {
        status = api_refuse_stopping(&targets->error);
    } else {
        status = api_handlers()->admit(api, &targets->unary, method, &targets->list.base, &targets->error);
    }

    if (status == QVT_OK) {
        api_handlers()->list_silos(api, &targets->unary, &targets->list);
    } else {
        on_failed(&targets->unary, &targets->error);
    }
}

/* ---- the request ---- */

static qvt_status read_port(struct targets *targets, const char *text)
{
    const size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > 5 || text[digits] != '\0') {
        return qvt_error_field(&targets->error, "port", "port \"%s\": a port is 1 to 65535", UTF8_SHORT_TEXT(text));
    }
    targets->port = (uint32_t)strtoul(text, NULL, 10);
    return validate_port(targets->port, "port", &targets->error);
}

static qvt_status set_parameter(const char *name, const char *value, void *data)
{
    struct targets *targets = data;
    if (strcmp(name, "port") == 0) {
        return read_port(targets, value);
    }
    if (strcmp(name, "cluster") == 0) {
        return keep_text(targets, qvt_slice_text(value), &targets->list.cluster);
    }
    if (strcmp(name, "actorType") == 0 || strcmp(name, "actor_type") == 0) {
        return keep_text(targets, qvt_slice_text(value), &targets->list.actor_type);
    }
    return qvt_error_set(&targets->error, QVT_INVALID_ARGUMENT, NULL,
                         "unknown parameter \"%s\": this page takes cluster, actorType and port",
                         UTF8_SHORT_TEXT(name));
}

void targets_serve(struct request *request)
{
    static const qvt_rpc_unary_carrier CARRIER = {on_page, on_failed, alloc, "http"};
    static Quark__Version__V1__SiloStatus LIVING[] = {QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_JOINING,
                                                      QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_ACTIVE,
                                                      QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_SHUTTING_DOWN};

    struct targets *targets = arena_alloc(&request->memory, sizeof *targets);
    if (targets == NULL) {
        request_refuse(request, 0, QVT_NO_MEMORY, NULL, "out of memory for the answer");
        return;
    }

    *targets = (struct targets){.unary = {.carrier = &CARRIER, .caller = request->unary.caller}, .request = request};
    quark__version__v1__list_silos_request__init(&targets->list);
    targets->list.statuses = LIVING;
    targets->list.n_statuses = sizeof LIVING / sizeof LIVING[0];

    qvt_error_clear(&targets->error);
    qvt_status status = QVT_OK;
    if (request->query != NULL) {
        status = json_query_walk(request->query, set_parameter, targets);
    }
    if (status != QVT_OK && targets->error.status == QVT_OK) {
        (void)qvt_error_set(&targets->error, status, NULL, "the query is not percent-encoded UTF-8 without NUL");
    }
    if (status != QVT_OK) {
        request_fail(request, &targets->error);
        return;
    }

    request->targets = targets;
    json_writer_init(&targets->writer, &targets->body);
    targets_continue(targets);
}

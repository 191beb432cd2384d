#include "qvtctl/local/needs.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/text_hash.h"
#include "base/utf8.h"
#include "client/lib/cache/relay.h"
#include "qvtctl/cli/session.h"
#include "rules/placement_request.h"

/* libqvt leaves a tracker that is silent for half of this time. Only one inquiry runs at a time. */
enum { INQUIRY_MS = 2000 };

/* ---- checking a service ---- */

static qvt_status read_mode(qvt_compatibility *out, qvt_slice text, qvt_error *error)
{
    static const char *const names[] = {
        [QVT_COMPATIBILITY_POLICY] = "",     [QVT_COMPATIBILITY_STRICT] = "strict",
        [QVT_COMPATIBILITY_PATCH] = "patch", [QVT_COMPATIBILITY_MINOR] = "minor",
        [QVT_COMPATIBILITY_MAJOR] = "major", [QVT_COMPATIBILITY_BACKWARD] = "backward",
    };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcasecmp((const char *)text.data, names[i]) == 0) {
            *out = (qvt_compatibility)i;
            return QVT_OK;
        }
    }
    return qvt_error_field(error, "mode", "mode \"%s\": a mode is strict, patch, minor, major or backward",
                           UTF8_SHORT(text));
}

static qvt_status check_service(qvt_compatibility *mode, const struct line_service *service, qvt_error *error)
{
    const qvt_slice *fields = service->fields;
    for (size_t i = 0; i < SERVICE_FIELDS; i++) {
        if (memchr(fields[i].data, '\0', fields[i].len) != NULL) {
            return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL, "an argument of the service has a zero byte");
        }
    }
    QVT_TRY(read_mode(mode, fields[SERVICE_MODE], error));

    struct parsed_query unused;
    const struct placement_rules rules = placement_rules_in_force(NULL, NULL);
    const struct placement_request request = {.actor_type = fields[SERVICE_NAME],
                                              .version = fields[SERVICE_VERSION],
                                              .mode = (int)*mode,
                                              .labels = fields[SERVICE_LABELS],
                                              .zone_id = fields[SERVICE_ZONE]};
    return placement_request_read(&unused, &request, &rules, NULL, error);
}

/* ---- the table ---- */

static uint64_t hash_of(const struct line_service *service)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < SERVICE_FIELDS; i++) {
        hash = text_mix(hash, text_hash((const char *)service->fields[i].data, service->fields[i].len));
    }
    return hash;
}

static bool is_need_of(const void *item, const void *key)
{
    const struct need *need = item;
    const struct line_service *service = key;
    for (size_t i = 0; i < SERVICE_FIELDS; i++) {
        if (!qvt_slice_equal(need->service.fields[i], service->fields[i])) {
            return false;
        }
    }
    return true;
}

static const char *text_of(const struct need *need, size_t field)
{
    return (const char *)need->service.fields[field].data;
}

/* NULL: out of memory. */
static struct need *new_need(const struct line_service *service, qvt_compatibility mode, const char *caller)
{
    size_t size = sizeof(struct need);
    for (size_t i = 0; i < SERVICE_FIELDS; i++) {
        size += service->fields[i].len + 1;
    }
    struct need *need = calloc(1, size);
    if (need == NULL) {
        return NULL;
    }

    char *room = need->texts;
    for (size_t i = 0; i < SERVICE_FIELDS; i++) {
        const qvt_slice field = service->fields[i];
        need->service.fields[i] = qvt_slice_make(memcpy(room, field.data, field.len), field.len);
        room += field.len + 1;
    }

    need->request = (qvt_find_request)QVT_FIND_REQUEST_INIT;
    need->request.actor_type = text_of(need, SERVICE_NAME);
    need->request.version = text_of(need, SERVICE_VERSION);
    need->request.mode = mode;
    need->request.labels = text_of(need, SERVICE_LABELS);
    need->request.preferred_zone_id = text_of(need, SERVICE_ZONE);
    need->request.caller = caller;
    return need;
}

static qvt_status add_need(struct need **out, struct needs *needs, const struct line_service *service, qvt_error *error)
{
    qvt_compatibility mode = QVT_COMPATIBILITY_POLICY;
    QVT_TRY(check_service(&mode, service, error));
    if (needs->table.count == NEEDS_MAX) {
        return qvt_error_set(error, QVT_RESOURCE_EXHAUSTED, NULL,
                             "a program may name %d different services, versions and labels, and this one has more",
                             NEEDS_MAX);
    }
    if (needs->client == NULL) {
        QVT_TRY(qvt_client_new(&needs->client, needs->options, error));
    }

    struct need *need = new_need(service, mode, needs->caller);
    if (need == NULL || table_reserve(&needs->table, 1) != QVT_OK ||
        relay_declare(needs->client, &need->request) != QVT_OK) {
        free(need);
        return qvt_error_set(error, QVT_NO_MEMORY, NULL, "qvtctl has no memory for the service");
    }

    table_add(&needs->table, hash_of(service), need);
    *out = need;
    return QVT_OK;
}

struct need *needs_get(struct needs *needs, const struct line_service *service, qvt_error *error)
{
    struct need *need = table_find(&needs->table, hash_of(service), is_need_of, service);
    if (need == NULL && add_need(&need, needs, service, error) != QVT_OK) {
        return NULL;
    }
    return need;
}

static void drop_result(void *data, qvt_find_result *result, const qvt_error *error)
{
    (void)data;
    (void)error;
    qvt_find_result_free(result);
}

void needs_inquire(struct needs *needs, const struct need *need)
{
    const int64_t now_ms = session_now_ms();
    if (now_ms < needs->inquiry_due_ms) {
        return;
    }

    qvt_find_request request = need->request;
    qvt_call_options call = QVT_CALL_OPTIONS_INIT;
    request.linearizable = true; /* the snapshot must not answer */
    request.limit = 1;
    call.timeout_ms = INQUIRY_MS;

    needs->inquiry_due_ms = now_ms + INQUIRY_MS;
    (void)!qvt_client_find_async(needs->client, &request, &call, drop_result, NULL);
}

void needs_deinit(struct needs *needs)
{
    qvt_client_free(needs->client);
    table_release_all(&needs->table, free);
}

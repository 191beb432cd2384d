#include "client/cli/snapshot_before.h"

#include <time.h>

#include "base/check.h"
#include "client/cli/request.h"

typedef Quark__Version__V1__Snapshot snapshot_message;

/* A new record, without a value. */
static Quark__Version__V1__Record *add_record(struct session *session, snapshot_message *snapshot,
                                              Quark__Version__V1__RecordKind kind, char *key)
{
    struct arena *memory = &session->memory;
    void *items = snapshot->records;
    Quark__Version__V1__SnapshotRecord *item =
        (void *)place_message(memory, &quark__version__v1__snapshot_record__descriptor);
    item->record = (void *)place_message(memory, &quark__version__v1__record__descriptor);
    item->record->kind = kind;
    item->record->key = key;
    *(void **)place_append(memory, &items, &snapshot->n_records, sizeof(void *)) = item;
    snapshot->records = items;
    return item->record;
}

static qvt_status add_policies(struct session *session, snapshot_message *snapshot, qvt_error *error)
{
    Quark__Version__V1__ListPoliciesRequest request;
    const Quark__Version__V1__ListPoliciesResponse *page;
    quark__version__v1__list_policies_request__init(&request);
    request.cluster = snapshot->cluster;
    request.linearizable = true;
    do {
        ProtobufCMessage *answer;
        QVT_TRY(session_call(session, METHOD(LIST_POLICIES), &request.base,
                             &quark__version__v1__list_policies_response__descriptor, &answer, error));
        page = (const void *)answer;
        for (size_t i = 0; i < page->n_policies; i++) {
            Quark__Version__V1__Record *record = add_record(
                session, snapshot, QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_POLICY, page->policies[i]->actor_type);
            record->value_case = QUARK__VERSION__V1__RECORD__VALUE_POLICY;
            record->policy = page->policies[i];
        }
        snapshot->position = page->position;
        request.page_token = page->next_page_token;
    } while (page->next_page_token[0] != '\0');
    return QVT_OK;
}

/* What GetSnapshot says of a silo, if operators set something. */
static void add_silo(struct session *session, snapshot_message *snapshot, const Quark__Version__V1__SiloInfo *silo)
{
    bool drains = silo->scheduling == QUARK__VERSION__V1__SCHEDULING__SCHEDULING_DRAINING;
    bool is_dead = silo->status == QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_DEAD;
    if (silo->scheduling <= QUARK__VERSION__V1__SCHEDULING__SCHEDULING_SCHEDULABLE || (drains && is_dead)) {
        return;
    }
    Quark__Version__V1__Record *record =
        add_record(session, snapshot, QUARK__VERSION__V1__RECORD_KIND__RECORD_KIND_SILO, silo->silo_id);
    record->value_case = QUARK__VERSION__V1__RECORD__VALUE_SILO;
    record->silo = (void *)place_message(&session->memory, &quark__version__v1__silo_info__descriptor);
    record->silo->silo_id = silo->silo_id;
    record->silo->incarnation = silo->incarnation;
    record->silo->scheduling = silo->scheduling;
    record->silo->scheduling_after_drain = silo->scheduling_after_drain;
}

static qvt_status add_silos(struct session *session, snapshot_message *snapshot, qvt_error *error)
{
    Quark__Version__V1__ListSilosRequest request;
    const Quark__Version__V1__ListSilosResponse *page;
    quark__version__v1__list_silos_request__init(&request);
    request.cluster = snapshot->cluster;
    request.linearizable = true;
    do {
        ProtobufCMessage *answer;
        QVT_TRY(session_call(session, METHOD(LIST_SILOS), &request.base,
                             &quark__version__v1__list_silos_response__descriptor, &answer, error));
        page = (const void *)answer;
        for (size_t i = 0; i < page->n_silos; i++) {
            add_silo(session, snapshot, page->silos[i]);
        }
        request.page_token = page->next_page_token;
    } while (page->next_page_token[0] != '\0');
    return QVT_OK;
}

qvt_status snapshot_before(struct session *session, char *cluster, snapshot_message **out, qvt_error *error)
{
    snapshot_message *snapshot = (void *)place_message(&session->memory, &quark__version__v1__snapshot__descriptor);
    snapshot->cluster = cluster;
    snapshot->time = (void *)place_message(&session->memory, &google__protobuf__timestamp__descriptor);
    snapshot->time->seconds = (int64_t)time(NULL);
    QVT_TRY(add_silos(session, snapshot, error));
    *out = snapshot;
    return add_policies(session, snapshot, error);
}

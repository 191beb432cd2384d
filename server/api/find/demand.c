#include "server/api/find/demand.h"

#include "base/utf8.h"
#include "base/wire.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "server/identity/authorizer.h"

#define COUNT_EVERY_US INT64_C(5000000)

/* Longer names of callers are cut. */
enum { CALLER_BYTES_MAX = 256 };

/* `name` is the caller's name from the request. If it is empty, the name of the credential counts. */
static void count_question(const struct cluster *cluster, uint64_t caller, const struct demand_question *question,
                           qvt_slice name, uint64_t finds)
{
    const struct api *api = cluster->api;
    if (name.len == 0 && api->options.authorizer != NULL) {
        name = qvt_slice_text(authorizer_name(api->options.authorizer, caller));
    }

    struct demand *demand = controller_demand(cluster->controller);
    name.len = utf8_cut(name, CALLER_BYTES_MAX);
    demand_record(demand, replica_registry(cluster->replica), question, name, finds, demand_now_us(demand));
}

void finds_count(struct cluster *cluster, uint64_t caller,
                 const Quark__Version__V1__FindCompatibleSilosRequest *request)
{
    if (cluster == NULL) {
        return;
    }

    const struct demand_question question = {
        .actor_type = qvt_slice_text(request->actor_type),
        .version = qvt_slice_text(request->version),
        .range = qvt_slice_text(request->range),
        .mode = (enum proto_compatibility_mode)request->mode,
        .has_fingerprint = request->_contract_fingerprint_case !=
                           QUARK__VERSION__V1__FIND_COMPATIBLE_SILOS_REQUEST___CONTRACT_FINGERPRINT__NOT_SET,
        .fingerprint = request->contract_fingerprint,
        .has_no_older =
            request->_no_older_case != QUARK__VERSION__V1__FIND_COMPATIBLE_SILOS_REQUEST___NO_OLDER__NOT_SET,
        .no_older = request->no_older,
    };
    count_question(cluster, caller, &question, qvt_slice_text(request->caller), 1);
}

void finds_count_reported(struct cluster *cluster, uint64_t caller, const Quark__Version__V1__DemandCount *reported)
{
    const struct demand_question question = {
        .actor_type = qvt_slice_text(reported->actor_type),
        .version = qvt_slice_text(reported->version),
        .range = qvt_slice_text(reported->range),
        .mode = (enum proto_compatibility_mode)reported->mode,
        .has_fingerprint =
            reported->_contract_fingerprint_case != QUARK__VERSION__V1__DEMAND_COUNT___CONTRACT_FINGERPRINT__NOT_SET,
        .fingerprint = reported->contract_fingerprint,
        .has_no_older = reported->_no_older_case != QUARK__VERSION__V1__DEMAND_COUNT___NO_OLDER__NOT_SET,
        .no_older = reported->no_older,
    };

    /* Finds can hold up a drain, so those of a proxy count only for its own types. */
    struct authorizer *authorizer = cluster->api->options.authorizer;
    if (authorizer == NULL ||
        authorizer_admit_routes(authorizer, caller, "Watch", cluster->name, question.actor_type, NULL) == QVT_OK) {
        count_question(cluster, caller, &question, qvt_slice_text(reported->caller), reported->finds);
    }
}

static void read_field(struct demand_question *question, qvt_slice *name, const struct wire_field *field)
{
    switch (field->number) {
    case FIND_COMPATIBLE_SILOS_REQUEST_FIELD_ACTOR_TYPE: question->actor_type = field->bytes; break;
    case FIND_COMPATIBLE_SILOS_REQUEST_FIELD_VERSION: question->version = field->bytes; break;
    case FIND_COMPATIBLE_SILOS_REQUEST_FIELD_RANGE: question->range = field->bytes; break;
    case FIND_COMPATIBLE_SILOS_REQUEST_FIELD_CONTRACT_FINGERPRINT:
        question->has_fingerprint = true;
        question->fingerprint = field->value;
        break;
    case FIND_COMPATIBLE_SILOS_REQUEST_FIELD_MODE: question->mode = (enum proto_compatibility_mode)field->value; break;
    case FIND_COMPATIBLE_SILOS_REQUEST_FIELD_CALLER: *name = field->bytes; break;
    case FIND_COMPATIBLE_SILOS_REQUEST_FIELD_NO_OLDER:
        question->has_no_older = true;
        question->no_older = field->value != 0;
        break;
    default: break;
    }
}

/* The request was decoded when it was first answered, so its fields are sound. */
void finds_on_served(void *data, const struct cluster *cluster, uint64_t caller, qvt_slice request, uint64_t served)
{
    struct demand_question question = {.mode = COMPATIBILITY_MODE_UNSPECIFIED};
    qvt_slice name = qvt_slice_make(NULL, 0);
    struct wire_field field;
    (void)data;

    while (wire_next(&request, &field)) {
        read_field(&question, &name, &field);
    }

    count_question(cluster, caller, &question, name, served);
}

void finds_turn(struct api *api, int64_t now_us)
{
    if (api->finds_counted_us + COUNT_EVERY_US <= now_us) {
        api->finds_counted_us = now_us;
        answer_cache_count(&api->cache);
    }
}

int64_t finds_deadline_us(const struct api *api)
{
    return api->cache.bytes > 0 ? api->finds_counted_us + COUNT_EVERY_US : INT64_MAX;
}

struct demand *finds_demand(const struct cluster *cluster)
{
    answer_cache_count(&cluster->api->cache);
    return controller_demand(cluster->controller);
}

#include "server/service/handlers.h"

#include "server/service/read.h"
#include "server/service/methods/rollout_warnings.h"

/* Fields of GetClusterStatusResponse and StatusCount. */
enum {
    STATUS_SILOS = 4,
    STATUS_SUSPECT = 5,
    STATUS_UNHEALTHY = 6,
    STATUS_ACTOR_TYPES = 7,
    STATUS_POLICIES = 8,
    STATUS_EXPIRY_PAUSED = 9,
    STATUS_EXPIRY_PAUSE = 10,
    STATUS_EXPIRY_PAUSE_LEFT = 11,
    STATUS_WARNINGS = 12,
    COUNT_STATUS = 1,
    COUNT_SILOS = 2
};

static void encode_rest(struct read *read)
{
    struct replica_rest rest = {.reason = REPLICA_REST_NONE};
    if (read->cluster != NULL) {
        rest = replica_rest(read->cluster->replica);
    }
    encode_uint(&read->encoder, STATUS_EXPIRY_PAUSE, rest.reason);
    if (rest.left_us > 0) {
        encode_time_us(&read->encoder, STATUS_EXPIRY_PAUSE_LEFT, rest.left_us);
    }
}

static qvt_status get_status(struct read *read, const void *message, qvt_error *error)
{
    struct encoder *encoder = &read->encoder;
    const struct registry_counts *counts = registry_counts(read->registry);
    (void)message;
    (void)error;
    for (uint32_t status = PLACEMENT_JOINING; status <= PLACEMENT_DEAD; status++) {
        size_t mark = encode_begin(encoder);
        encode_uint(encoder, COUNT_STATUS, status);
        encode_uint(encoder, COUNT_SILOS, counts->silos_by_status[status]);
        encode_end(encoder, STATUS_SILOS, mark);
    }
    encode_uint(encoder, STATUS_SUSPECT, counts->suspect);
    encode_uint(encoder, STATUS_UNHEALTHY, counts->unhealthy);
    encode_uint(encoder, STATUS_ACTOR_TYPES, counts->actor_types);
    encode_uint(encoder, STATUS_POLICIES, counts->policies);
    encode_uint(encoder, STATUS_EXPIRY_PAUSED, counts->expiry_paused);
    encode_rest(read);
    rollout_warn_of_types(encoder, STATUS_WARNINGS, read->registry);
    return QVT_OK;
}

SERVICE_HANDLER(handle_get_cluster_status, GetClusterStatus)
{
    read_serve(self, unary, &READ_PLAN(request, get_status));
}

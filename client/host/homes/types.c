/* Reads and checks what the application says of its homed types. */
#include "base/check.h"
#include "client/host/homes/homes.h"
#include "client/host/modules.h"
#include "client/core/options.h"

static const char *fault_of(const qvt_homed_type *type, const struct version_set *versions)
{
    if (type->without_lease != QVT_WITHOUT_LEASE_STOP && type->without_lease != QVT_WITHOUT_LEASE_CONTINUE) {
        return "needs QVT_WITHOUT_LEASE_STOP or QVT_WITHOUT_LEASE_CONTINUE; there is no default";
    }
    if (type->restore == NULL || type->handle == NULL || type->save == NULL || type->end == NULL) {
        return "needs all four functions: restore, handle, save and end";
    }
    if (version_find(versions->versions, versions->count, type->actor_type) == NULL) {
        return "has no version in this silo; declare it, or add it to qvt_silo_options.versions";
    }
    return NULL;
}

static qvt_status copy_types(struct homes *homes, const qvt_homed_type *types, size_t count,
                             const struct version_set *versions, qvt_error *error)
{
    qvt_homed_type *copies = count == 0 ? NULL : arena_alloc(&homes->arena, count * sizeof *copies);
    if (count > 0 && copies == NULL) {
        return QVT_NO_MEMORY;
    }
    homes->options.types = copies;
    homes->options.type_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (types == NULL || types[i].actor_type == NULL) {
            return qvt_error_field(error, "types", "homed type number %zu has no name", i);
        }
        const bool is_twice = homed_type_find(&homes->options, types[i].actor_type) != NULL;
        const char *fault = is_twice ? "is given twice" : fault_of(&types[i], versions);
        if (fault != NULL) {
            return qvt_error_field(error, "types", "the homed type \"%s\" %s", types[i].actor_type, fault);
        }
        copies[i] = types[i];
        const char **const name = &copies[i].actor_type;
        QVT_TRY(copy_texts(&homes->arena, &name, 1));
        homes->options.type_count++;
    }
    return QVT_OK;
}

static qvt_status copy_declared_types(struct homes *homes, const struct version_set *versions, qvt_error *error)
{
    struct buf declared = BUF_INIT;
    qvt_status status = modules_collect_homed(&declared);
    if (status == QVT_OK) {
        status = copy_types(homes, (void *)declared.data, declared.len / sizeof(qvt_homed_type), versions, error);
    }
    buf_deinit(&declared);
    return status;
}

qvt_status homes_read_options(struct homes *homes, const qvt_homes_options *given, const struct version_set *versions,
                              qvt_error *error)
{
    qvt_homes_options *options = &homes->options;
    *options = (qvt_homes_options)QVT_HOMES_OPTIONS_INIT;
    QVT_TRY(options_read(options, sizeof *options, given, "qvt_homes_options", error));
    if (options->max_waiting == 0) {
        return qvt_error_field(error, "max_waiting", "max_waiting is 0; an actor needs room for a message");
    }
    if (options->call_timeout_ms == 0) {
        return qvt_error_field(error, "call_timeout_ms", "call_timeout_ms is 0; a call needs time to end");
    }
    if (options->peer_port > UINT16_MAX) {
        return qvt_error_field(error, "peer_port", "peer_port is %u; a port is at most 65535", options->peer_port);
    }
    const qvt_status status = options->type_count > 0
                                  ? copy_types(homes, options->types, options->type_count, versions, error)
                                  : copy_declared_types(homes, versions, error);
    return status == QVT_NO_MEMORY ? qvt_error_set(error, status, NULL, "no memory for the homed types") : status;
}

#include <stdlib.h>

#include "rpc/call/server_private.h"

/* FNV-1a. Nobody can choose the keys, because the table holds only our own methods. */
static struct server_method **bucket_of(struct server_methods *methods, qvt_slice path)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < path.len; i++) {
        hash = (hash ^ path.data[i]) * UINT64_C(0x100000001b3);
    }
    return &methods->buckets[hash % SERVER_METHOD_BUCKETS];
}

void server_methods_deinit(struct server_methods *methods)
{
    for (size_t i = 0; i < SERVER_METHOD_BUCKETS; i++) {
        while (methods->buckets[i] != NULL) {
            struct server_method *method = methods->buckets[i];
            methods->buckets[i] = method->next;
            free(method);
        }
    }
}

const struct server_method *server_methods_find(struct server_methods *methods, qvt_slice path)
{
    if (methods->last != NULL && qvt_slice_equal(methods->last->path, path)) {
        return methods->last;
    }
    const struct server_method *method = *bucket_of(methods, path);
    while (method != NULL && !qvt_slice_equal(method->path, path)) {
        method = method->next;
    }
    methods->last = method != NULL ? method : methods->last;
    return method;
}

qvt_status server_methods_add(struct server_methods *methods, const qvt_rpc_method *method,
                              const qvt_rpc_handler *handler, void *data)
{
    qvt_slice path = qvt_slice_text(method->path);
    if (server_methods_find(methods, path) != NULL) {
        return QVT_ALREADY_EXISTS;
    }
    struct server_method *added = malloc(sizeof(*added));
    if (added == NULL) {
        return QVT_NO_MEMORY;
    }
    struct server_method **bucket = bucket_of(methods, path);
    *added = (struct server_method){*bucket, method, *handler, data, path};
    *bucket = added;
    return QVT_OK;
}

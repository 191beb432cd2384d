/* The actor types that the program and its shared libraries declare (qvt/actor_type.h).
 *
 * Each module adds its declarations from a constructor, and removes them from a destructor. Both notify the listeners.
 * qvt_declared_types_new collects the declarations of all modules, sorts them and drops duplicates. It fails with
 * ALREADY_EXISTS if two declarations of one type differ in more than the build. */
#include "client/lib/host/modules.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "qvt/actor_type.h"
#include "qvt/homes.h"
#include "base/buf.h"
#include "base/check.h"
#include "client/lib/codec/silo_copy.h"
#include "client/lib/core/error_log.h"

typedef const qvt_actor_declaration *const *entry_list;

/* One program or shared library. */
struct module {
    struct module *next;
    entry_list first, last;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards what follows */
static struct module *modules;
static struct buf homed; /* an array of qvt_homed_type */
static struct list listeners = {&listeners, &listeners};

struct qvt_declared_types {
    struct version_set *set;
};

static void lock_all(void)
{
    pthread_mutex_lock(&lock);
}

static void unlock_all(void)
{
    pthread_mutex_unlock(&lock);
}

/* A child that is forked while another thread holds the lock would wait for that thread for ever. */
__attribute__((constructor)) static void on_load(void)
{
    (void)pthread_atfork(lock_all, unlock_all, unlock_all);
}

static struct module **find(entry_list first)
{
    struct module **link = &modules;
    while (*link != NULL && (*link)->first != first) {
        link = &(*link)->next;
    }
    return link;
}

static void notify_listeners(void)
{
    struct list *next;
    for (struct list *node = listeners.next; node != &listeners; node = next) {
        struct module_listener *listener = LIST_ENTRY(node, struct module_listener, node);
        next = node->next;
        listener->on_change(listener);
    }
}

/* Each declaration of a module calls this, and only the first call adds the module. A constructor cannot return an
 * error, so the process aborts if memory is out. */
void qvt_module_add(entry_list first, entry_list last)
{
    if (first == NULL || first == last) {
        return;
    }

    pthread_mutex_lock(&lock);
    struct module **end = find(first);
    if (*end == NULL) {
        struct module *module = malloc(sizeof *module);
        QVT_ASSERT(module != NULL);
        *module = (struct module){NULL, first, last};
        *end = module;
        notify_listeners();
    }
    pthread_mutex_unlock(&lock);
}

void qvt_module_del(entry_list first)
{
    pthread_mutex_lock(&lock);
    struct module **link = find(first);
    if (*link != NULL) {
        struct module *module = *link;
        *link = module->next;
        free(module);
        notify_listeners();
    }
    pthread_mutex_unlock(&lock);
}

void qvt_module_add_homed(const qvt_homed_type *type)
{
    pthread_mutex_lock(&lock);
    QVT_ASSERT(buf_append(&homed, type, sizeof *type) == QVT_OK);
    pthread_mutex_unlock(&lock);
}

void qvt_module_del_homed(const qvt_homed_type *type)
{
    pthread_mutex_lock(&lock);
    qvt_homed_type *types = (void *)homed.data;
    for (size_t i = homed.len / sizeof *type; i-- > 0;) {
        if (types[i].actor_type == type->actor_type) {
            homed.len -= sizeof *type;
            types[i] = types[homed.len / sizeof *type];
        }
    }

    if (homed.len == 0) {
        buf_deinit(&homed);
    }
    pthread_mutex_unlock(&lock);
}

qvt_status modules_collect_homed(struct buf *out)
{
    pthread_mutex_lock(&lock);
    const qvt_status status = buf_append_slice(out, buf_slice(&homed));
    pthread_mutex_unlock(&lock);
    return status;
}

void modules_listen(struct module_listener *listener)
{
    pthread_mutex_lock(&lock);
    list_push_back(&listeners, &listener->node);
    pthread_mutex_unlock(&lock);
}

void modules_forget(struct module_listener *listener)
{
    pthread_mutex_lock(&lock);
    list_remove(&listener->node);
    pthread_mutex_unlock(&lock);
}

static qvt_actor_version as_version(const qvt_actor_declaration *declared)
{
    return (qvt_actor_version){
        .actor_type = declared->actor_type,
        .version = declared->version,
        .assembly_name = declared->assembly_name,
        .build_id = declared->build_id,
        .has_contract_fingerprint = declared->contract_fingerprint != 0,
        .contract_fingerprint = declared->contract_fingerprint,
        .has_state_schema = declared->has_state_schema != 0,
        .reads_min = declared->reads_min,
        .reads_max = declared->reads_max,
        .writes = declared->writes,
    };
}

/* Linkers and compilers leave the entries in no particular order, and may leave gaps of zeros between them. */
static qvt_status collect(struct buf *out)
{
    for (const struct module *module = modules; module != NULL; module = module->next) {
        for (entry_list entry = module->first; entry != module->last; entry++) {
            if (*entry != NULL) {
                const qvt_actor_version version = as_version(*entry);
                QVT_TRY(buf_append(out, &version, sizeof version));
            }
        }
    }
    return QVT_OK;
}

static int by_type(const void *left, const void *right)
{
    const qvt_actor_version *a = left, *b = right;
    return strcmp(a->actor_type, b->actor_type);
}

/* Ignores the build id. */
static bool is_same(const qvt_actor_version *a, const qvt_actor_version *b)
{
    qvt_actor_version same_build = *b;
    same_build.build_id = a->build_id;
    return version_equal(a, &same_build);
}

/* Sorts the versions, and drops duplicates. */
static qvt_status merge(qvt_actor_version *versions, size_t *count, qvt_error *error)
{
    size_t kept = 0;
    qsort(versions, *count, sizeof *versions, by_type);
    for (size_t i = 0; i < *count; i++) {
        const qvt_actor_version *before = kept > 0 ? &versions[kept - 1] : NULL;
        if (before == NULL || strcmp(before->actor_type, versions[i].actor_type) != 0) {
            versions[kept++] = versions[i];
        } else if (!is_same(before, &versions[i])) {
            return qvt_error_set(error, QVT_ALREADY_EXISTS, "DECLARED_TWICE",
                                 "actor type \"%s\" is declared at %s by %s and at %s by %s", before->actor_type,
                                 before->version, before->assembly_name != NULL ? before->assembly_name : "one module",
                                 versions[i].version,
                                 versions[i].assembly_name != NULL ? versions[i].assembly_name : "another");
        }
    }

    *count = kept;
    return QVT_OK;
}

/* Needs the lock, because the texts belong to modules that may be unloaded. */
static qvt_status copy_declared_types(struct version_set **out, qvt_error *error)
{
    struct buf collected = BUF_INIT;
    qvt_status status = collect(&collected);
    qvt_actor_version *versions = (qvt_actor_version *)(void *)collected.data;
    size_t count = collected.len / sizeof *versions;

    if (status == QVT_OK && count > 0) {
        status = merge(versions, &count, error);
    }
    if (status == QVT_OK) {
        status = version_set_new(out, versions, count);
    }

    buf_deinit(&collected);
    return status;
}

static qvt_status new_declared_types(qvt_declared_types **out, qvt_error *error)
{
    qvt_declared_types *types = malloc(sizeof *types);
    pthread_mutex_lock(&lock);
    qvt_status status = QVT_NO_MEMORY;
    if (types != NULL) {
        status = copy_declared_types(&types->set, error);
    }
    pthread_mutex_unlock(&lock);
    if (status == QVT_OK) {
        *out = types;
        return QVT_OK;
    }

    free(types);
    if (status == QVT_NO_MEMORY) {
        return qvt_error_set(error, status, NULL, "no memory for the declared actor types");
    }
    return status;
}

qvt_status qvt_declared_types_new(qvt_declared_types **out, qvt_error *error)
{
    qvt_error why;
    qvt_error_clear(&why);

    const qvt_status status = new_declared_types(out, &why);
    return pass_or_log_error(NULL, "actor types not collected", status, &why, error);
}

size_t qvt_declared_types_count(const qvt_declared_types *types)
{
    return types->set->count;
}

const qvt_actor_version *qvt_declared_types_versions(const qvt_declared_types *types)
{
    return types->set->versions;
}

void qvt_declared_types_free(qvt_declared_types *types)
{
    if (types != NULL) {
        version_set_free(types->set);
        free(types);
    }
}

#include "server/record/maps.h"

#include <stdlib.h>

#include "base/check.h"

static qvt_status allocate(struct map *map, size_t count)
{
    map->entries = count == 0 ? NULL : malloc(count * sizeof *map->entries);
    map->count = map->entries == NULL ? 0 : count;
    return map->count == count ? QVT_OK : QVT_NO_MEMORY;
}

static int compare_entries(const void *a, const void *b)
{
    const struct map_entry *left = a;
    const struct map_entry *right = b;
    int order = qvt_slice_compare(left->key, right->key);
    return order != 0 ? order : (left->position < right->position ? -1 : 1);
}

static bool is_sorted(const struct map *map)
{
    for (size_t i = 1; i < map->count; i++) {
        if (qvt_slice_compare(map->entries[i - 1].key, map->entries[i].key) >= 0) {
            return false;
        }
    }
    return true;
}

static void sort(struct map *map)
{
    size_t kept = 0;
    if (is_sorted(map)) {
        return;
    }
    qsort(map->entries, map->count, sizeof *map->entries, compare_entries);
    for (size_t i = 0; i < map->count; i++) {
        if (i + 1 == map->count || !qvt_slice_equal(map->entries[i].key, map->entries[i + 1].key)) {
            map->entries[kept++] = map->entries[i];
        }
    }
    map->count = kept;
}

qvt_status map_collect_labels(struct map *out, const Quark__Version__V1__SiloInfo *silo)
{
    QVT_TRY(allocate(out, silo->n_labels));
    for (size_t i = 0; i < out->count; i++) {
        qvt_slice text = qvt_slice_text(silo->labels[i]->value);
        out->entries[i] = (struct map_entry){qvt_slice_text(silo->labels[i]->key), text, NULL, i};
    }
    sort(out);
    return QVT_OK;
}

static void set_version(struct map *map, size_t i, const char *key,
                        const Quark__Version__V1__AssemblyVersionInfo *version)
{
    map->entries[i] = (struct map_entry){qvt_slice_text(key), {NULL, 0}, version, i};
}

qvt_status map_collect_versions(struct map *out, const Quark__Version__V1__SiloInfo *silo)
{
    QVT_TRY(allocate(out, silo->n_actor_type_versions));
    for (size_t i = 0; i < out->count; i++) {
        set_version(out, i, silo->actor_type_versions[i]->key, silo->actor_type_versions[i]->value);
    }
    sort(out);
    return QVT_OK;
}

qvt_status map_collect_request(struct map *out, const Quark__Version__V1__RegisterSiloVersionsRequest *request)
{
    QVT_TRY(allocate(out, request->n_actor_type_versions));
    for (size_t i = 0; i < out->count; i++) {
        set_version(out, i, request->actor_type_versions[i]->key, request->actor_type_versions[i]->value);
    }
    sort(out);
    return QVT_OK;
}

void map_deinit(struct map *map)
{
    free(map->entries);
    *map = (struct map){NULL, 0};
}

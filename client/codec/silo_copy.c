#include "client/codec/silo_copy.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

qvt_status copy_texts(struct arena *arena, const char **const texts[], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (*texts[i] != NULL) {
            size_t size = strlen(*texts[i]) + 1;
            char *copy = arena_alloc(arena, size);
            if (copy == NULL) {
                return QVT_NO_MEMORY;
            }
            *texts[i] = memcpy(copy, *texts[i], size);
        }
    }
    return QVT_OK;
}

qvt_status copy_labels(struct arena *arena, const qvt_label **labels, size_t count)
{
    qvt_label *copies = arena_alloc(arena, count * sizeof *copies);
    if (copies == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        copies[i] = (*labels)[i];
        const char **const texts[] = {&copies[i].name, &copies[i].value};
        QVT_TRY(copy_texts(arena, texts, 2));
    }
    *labels = copies;
    return QVT_OK;
}

qvt_status copy_versions(struct arena *arena, const qvt_actor_version **versions, size_t count)
{
    qvt_actor_version *copies = arena_alloc(arena, count * sizeof *copies);
    if (copies == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < count; i++) {
        qvt_actor_version *copy = &copies[i];
        *copy = (*versions)[i];
        const char **const texts[] = {&copy->actor_type, &copy->version, &copy->assembly_name, &copy->build_id};
        QVT_TRY(copy_texts(arena, texts, 4));
    }
    *versions = copies;
    return QVT_OK;
}

qvt_status version_set_new(struct version_set **out, const qvt_actor_version *versions, size_t count)
{
    struct version_set *set = malloc(sizeof *set);
    if (set == NULL) {
        return QVT_NO_MEMORY;
    }
    *set = (struct version_set){.versions = versions, .count = count};
    arena_init(&set->arena, SIZE_MAX / 2);
    if (copy_versions(&set->arena, &set->versions, count) != QVT_OK) {
        version_set_free(set);
        return QVT_NO_MEMORY;
    }
    *out = set;
    return QVT_OK;
}

void version_set_free(struct version_set *set)
{
    if (set != NULL) {
        arena_deinit(&set->arena);
        free(set);
    }
}

static qvt_status copy_silo(struct silo_copy *silo, const qvt_silo_options *from)
{
    qvt_silo_options *to = &silo->options;
    const char **const texts[] = {&to->silo_id, &to->address,        &to->region_id,
                                  &to->zone_id, &to->shard_group_id, &to->build_id};
    *to = *from;
    to->versions = NULL;
    to->version_count = 0;
    QVT_TRY(copy_texts(&silo->arena, texts, sizeof texts / sizeof texts[0]));
    QVT_TRY(copy_labels(&silo->arena, &to->labels, to->label_count));
    return version_set_new(&silo->versions, from->versions, from->version_count);
}

qvt_status silo_copy_new(struct silo_copy **out, const qvt_silo_options *options)
{
    struct silo_copy *silo = calloc(1, sizeof *silo);
    if (silo == NULL) {
        return QVT_NO_MEMORY;
    }
    arena_init(&silo->arena, SIZE_MAX / 2);
    if (copy_silo(silo, options) != QVT_OK) {
        silo_copy_free(silo);
        return QVT_NO_MEMORY;
    }
    *out = silo;
    return QVT_OK;
}

void silo_copy_free(struct silo_copy *silo)
{
    if (silo != NULL) {
        version_set_free(silo->versions);
        arena_deinit(&silo->arena);
        free(silo);
    }
}

const qvt_actor_version *version_find(const qvt_actor_version *versions, size_t count, const char *actor_type)
{
    for (size_t i = count; i-- > 0;) {
        if (versions[i].actor_type != NULL && strcmp(versions[i].actor_type, actor_type) == 0) {
            return &versions[i];
        }
    }
    return NULL;
}

const qvt_homed_type *homed_type_find(const qvt_homes_options *homes, const char *actor_type)
{
    for (size_t i = 0; homes != NULL && actor_type != NULL && i < homes->type_count; i++) {
        if (strcmp(homes->types[i].actor_type, actor_type) == 0) {
            return &homes->types[i];
        }
    }
    return NULL;
}

static bool is_same_text(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

bool version_equal(const qvt_actor_version *a, const qvt_actor_version *b)
{
    return is_same_text(a->actor_type, b->actor_type) && is_same_text(a->version, b->version) &&
           is_same_text(a->assembly_name, b->assembly_name) && is_same_text(a->build_id, b->build_id) &&
           a->has_contract_fingerprint == b->has_contract_fingerprint &&
           a->contract_fingerprint == b->contract_fingerprint && a->has_state_schema == b->has_state_schema &&
           a->reads_min == b->reads_min && a->reads_max == b->reads_max && a->writes == b->writes;
}

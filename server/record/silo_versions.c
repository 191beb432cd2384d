#include "server/record/silo_versions.h"

#include <string.h>

#include "base/check.h"
#include "rules/semver.h"
#include "server/mirror/version_set.h"

struct silo_versions silo_versions_of(const struct registry_silo *silo)
{
    return (struct silo_versions){
        .set = silo->set, .given = silo->given, .count = silo->type_count, .encoded = silo->versions};
}

struct silo_versions silo_versions_in(const struct image *image)
{
    const struct registry_silo *silo = image_silo(image);
    return silo != NULL ? silo_versions_of(silo) : (struct silo_versions){.encoded = image_value(image)};
}

static struct silo_view_version in_index(const struct set_type *own)
{
    const struct version_entry *entry = own->version;
    return (struct silo_view_version){
        .actor_type = qvt_slice_make(own->type->name, own->type->name_len),
        .text = entry->shown.text,
        .plain = entry->shown.plain,
        .fingerprint = entry->fingerprint,
        .schema = entry->schema,
        .has_fingerprint = entry->has_fingerprint,
        .has_schema = entry->has_schema,
        .homed = entry->homed,
    };
}

bool silo_versions_next(struct silo_versions *versions, struct silo_view_version *out)
{
    if (versions->set == NULL && versions->given == NULL) {
        return silo_view_next_version(&versions->encoded, out);
    }
    if (versions->next == versions->count) {
        return false;
    }
    uint32_t i = versions->next++;
    *out = versions->set != NULL ? in_index(&versions->set->types[i]) : versions->given[i];
    return true;
}

static qvt_slice copy_text(char **room, qvt_slice text)
{
    char *copy = *room;
    if (text.len > 0) {
        memcpy(copy, text.data, text.len);
    }
    *room += text.len;
    return qvt_slice_make(copy, text.len);
}

static qvt_status copy_version(struct silo_view_version *out, const struct map_entry *entry, struct arena *memory)
{
    const Quark__Version__V1__AssemblyVersionInfo *asked = entry->version;
    const Quark__Version__V1__StateSchema *schema = asked->state_schema;
    struct semver_texts texts;
    semver_texts(&texts, qvt_slice_text(asked->version), qvt_slice_text(asked->typed_version));
    char *room = arena_alloc(memory, entry->key.len + texts.plain.len + texts.typed.len);
    if (room == NULL) {
        return QVT_NO_MEMORY;
    }
    *out = (struct silo_view_version){.has_schema = schema != NULL, .homed = (uint8_t)asked->homed};
    out->actor_type = copy_text(&room, entry->key);
    out->plain = copy_text(&room, texts.plain);
    out->text = texts.typed.len == 0 ? out->plain : copy_text(&room, texts.typed);
    if (asked->_contract_fingerprint_case ==
        QUARK__VERSION__V1__ASSEMBLY_VERSION_INFO___CONTRACT_FINGERPRINT_CONTRACT_FINGERPRINT) {
        out->fingerprint = asked->contract_fingerprint;
        out->has_fingerprint = true;
    }
    if (schema != NULL) {
        out->schema = state_schema_make(schema->reads_min, schema->reads_max, schema->writes);
    }
    return QVT_OK;
}

void silo_versions_keep(struct registry_silo *view, const struct registry_silo *before)
{
    view->given = before->given;
    view->set = before->set;
}

qvt_status silo_versions_copy(struct registry_silo *view, const struct map *asked, struct arena *memory)
{
    struct silo_view_version *given = arena_alloc(memory, asked->count * sizeof *given);
    if (given == NULL) {
        return QVT_NO_MEMORY;
    }
    for (size_t i = 0; i < asked->count; i++) {
        QVT_TRY(copy_version(&given[i], &asked->entries[i], memory));
    }
    view->given = given;
    return QVT_OK;
}

bool silo_versions_are_same(const struct registry_silo *a, const struct registry_silo *b)
{
    struct silo_versions left = silo_versions_of(a), right = silo_versions_of(b);
    struct silo_view_version one, other;
    bool are_same = a->type_count == b->type_count;
    while (are_same && silo_versions_next(&left, &one)) {
        are_same = silo_versions_next(&right, &other) && qvt_slice_equal(one.actor_type, other.actor_type) &&
                   qvt_slice_equal(one.plain, other.plain);
    }
    return are_same;
}

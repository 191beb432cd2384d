#include "rules/watch_names.h"

#include <stdlib.h>

#include "base/check.h"
#include "rules/validate.h"

enum { NAMES_MAX = 4096, PREFIX_MAX = 4096 };

static qvt_status check_name(enum watch_name_kind kind, qvt_slice name, qvt_error *error)
{
    static const char *const fields[] = {"actor_types", "silo_ids", "actor_type_prefixes", "silo_id_prefixes"};
    if (kind == WATCH_TYPES) {
        return validate_actor_type(name, fields[kind], error);
    }
    if (kind == WATCH_SILOS) {
        return validate_silo_id(name, fields[kind], error);
    }
    if (name.len > PREFIX_MAX) {
        return qvt_error_field(error, fields[kind], "%s: a prefix has at most %d bytes", fields[kind], PREFIX_MAX);
    }
    return QVT_OK;
}

qvt_status watch_names_check(const struct watch_names names[WATCH_NAME_KINDS], qvt_error *error)
{
    size_t count = 0;
    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        for (size_t i = 0; i < names[kind].count; i++) {
            QVT_TRY(check_name((enum watch_name_kind)kind, names[kind].entries[i], error));
        }
        count += names[kind].count;
    }

    if (count > NAMES_MAX) {
        return qvt_error_set(error, QVT_INVALID_ARGUMENT, NULL,
                             "a watch names at most %d actor types, silos and prefixes", NAMES_MAX);
    }
    return QVT_OK;
}

static int compare_names(const void *a, const void *b)
{
    return qvt_slice_compare(*(const qvt_slice *)a, *(const qvt_slice *)b);
}

void watch_names_sort(struct watch_names *names)
{
    size_t kept = 0;
    if (names->count > 1) {
        qsort(names->entries, names->count, sizeof(qvt_slice), compare_names);
    }

    for (size_t i = 0; i < names->count; i++) {
        if (i == 0 || !qvt_slice_equal(names->entries[i], names->entries[kept - 1])) {
            names->entries[kept++] = names->entries[i];
        }
    }
    names->count = kept;
}

bool watch_names_nothing(const struct watch_names names[WATCH_NAME_KINDS])
{
    return names[0].count + names[1].count + names[2].count + names[3].count == 0;
}

static bool matches(const struct watch_names *names, const struct watch_names *prefixes, qvt_slice text)
{
    if (names->count > 0 && bsearch(&text, names->entries, names->count, sizeof(qvt_slice), compare_names) != NULL) {
        return true;
    }
    for (size_t i = 0; i < prefixes->count; i++) {
        if (qvt_slice_starts_with(text, prefixes->entries[i])) {
            return true;
        }
    }
    return false;
}

bool watch_names_type(const struct watch_names names[WATCH_NAME_KINDS], qvt_slice actor_type)
{
    return matches(&names[WATCH_TYPES], &names[WATCH_TYPE_PREFIXES], actor_type);
}

bool watch_names_silo(const struct watch_names names[WATCH_NAME_KINDS], qvt_slice silo_id)
{
    return matches(&names[WATCH_SILOS], &names[WATCH_SILO_PREFIXES], silo_id);
}

enum watch_report watch_names_report(const struct watch_names names[WATCH_NAME_KINDS], const struct watch_silo *silo)
{
    bool is_named = watch_names_nothing(names) || watch_names_silo(names, silo->id);
    if (silo->exists && (is_named || silo->has_type)) {
        return WATCH_REPORTS_PUT;
    }
    return silo->had_type || (is_named && !silo->exists) ? WATCH_REPORTS_DELETE : WATCH_REPORTS_NOTHING;
}

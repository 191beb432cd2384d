#include "server/mirror/rollouts/service_names.h"

/* The name without the digits of the key, as build_plain_name. */
static qvt_slice service_build_plain_name(const struct build *build)
{
    if (build->record != NULL) {
        return qvt_slice_text(build_plain_name(build->record));
    }
    if (build->name.len > 0) {
        return build->name;
    }
    return silo_main_version(build->sample);
}

qvt_slice service_build_name(const struct build *build)
{
    return build->record != NULL ? qvt_slice_text(build_name(build->record)) : service_build_plain_name(build);
}

bool service_build_is_called(const struct build *build, qvt_slice name)
{
    if (build->record != NULL) {
        return build_record_is_called(build->record, name);
    }
    return build_is_called(build->key, build->name, silo_main_version(build->sample), name);
}

const struct build *service_find_called(const struct lineup *lineup, qvt_slice name)
{
    const struct build *found = NULL;
    for (const struct build *build = lineup->builds; build < lineup->builds + lineup->count; build++) {
        if (service_build_is_called(build, name) && (found == NULL || build->started_us > found->started_us)) {
            found = build;
        }
    }
    return found;
}

uint32_t service_count_called(const struct lineup *lineup, qvt_slice name)
{
    uint32_t count = 0;
    for (const struct build *build = lineup->builds; build < lineup->builds + lineup->count; build++) {
        if (service_build_is_called(build, name)) {
            count++;
        }
    }
    return count;
}

bool service_make_unique_name(char out[BUILD_NAME_SIZE], const struct lineup *lineup, const struct build *build)
{
    const qvt_slice plain = service_build_plain_name(build);
    if (service_count_called(lineup, plain) < 2) {
        return false;
    }

    build_name_with_key(out, plain, build->key, BUILD_KEY_DIGITS_MIN);
    if (service_count_called(lineup, qvt_slice_text(out)) > 1) {
        build_name_with_key(out, plain, build->key, BUILD_KEY_DIGITS_MAX);
    }
    return true;
}

qvt_slice service_own_name(char room[BUILD_NAME_SIZE], const struct lineup *lineup, const struct build *build)
{
    return service_make_unique_name(room, lineup, build) ? qvt_slice_text(room) : service_build_plain_name(build);
}

#include "qvtctl/cli/output/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/utf8.h"
#include "protobuf-c/quark/version/v1/policy.aliases.h"
#include "quark/version/v1/policy.fields.h"
#include "quark/version/v1/version_tracker.fields.h"
#include "rules/empty_reason.h"

const char *show_enum(const ProtobufCEnumDescriptor *type, int value, char *room)
{
    const ProtobufCEnumValue *found = protobuf_c_enum_descriptor_get_value(type, value);
    if (found == NULL) {
        snprintf(room, 12, "%d", value);
        return room;
    }
    /* SILO_STATUS_UNSPECIFIED shows what all names of the type begin with. */
    const char *prefix_end = strstr(type->values[0].name, "UNSPECIFIED");
    return found->name + (prefix_end != NULL ? prefix_end - type->values[0].name : 0);
}

const char *show_silo_status(int status, char *room)
{
    return show_enum(&quark__version__v1__silo_status__descriptor, status, room);
}

const char *show_scheduling(int scheduling, char *room)
{
    return show_enum(&quark__version__v1__scheduling__descriptor, scheduling, room);
}

const char *show_no_older(const policy_message *policy)
{
    return policy->no_older ? ",no-older" : "";
}

const char *show_mode(const policy_message *policy, char *room)
{
    int mode = (int)policy->mode;
    if (mode == COMPATIBILITY_MODE_UNSPECIFIED && policy->range[0] == '\0' && policy->actor_type[0] != '\0') {
        return SHOW_DEFAULT;
    }
    if (mode == COMPATIBILITY_MODE_UNSPECIFIED) {
        mode = policy->range[0] != '\0' ? COMPATIBILITY_MODE_RANGE : COMPATIBILITY_MODE_STRICT;
    }
    return show_enum(&quark__version__v1__compatibility_mode__descriptor, mode, room);
}

const char *show_selector(const policy_message *policy, char *room)
{
    int selector = (int)policy->selector;
    if (selector == SELECTOR_UNSPECIFIED && policy->actor_type[0] != '\0') {
        return SHOW_DEFAULT;
    }
    if (selector == SELECTOR_UNSPECIFIED) {
        selector = SELECTOR_ALL;
    }
    return show_enum(&quark__version__v1__selector__descriptor, selector, room);
}

const char *show_version(const char *typed, const char *version)
{
    return typed[0] != '\0' ? typed : version;
}

const char *show_type_version(const assembly_version_info_message *info)
{
    return info == NULL ? "" : show_version(info->typed_version, info->version);
}

const char *show_address(const char *address, uint32_t port, char *room)
{
    if (address[0] == '\0') {
        return ""; /* a restored silo that has not registered yet */
    }
    return address_with_port(qvt_slice_text(address), port, room);
}

const char *show_milliseconds(uint64_t milliseconds, char *room)
{
    if (milliseconds % 1000 == 0) {
        snprintf(room, 24, "%llus", (unsigned long long)(milliseconds / 1000));
    } else {
        snprintf(room, 24, "%.1fs", (double)milliseconds / 1000);
    }
    return room;
}

const char *show_duration(const Google__Protobuf__Duration *duration, char *room)
{
    return show_milliseconds((uint64_t)duration->seconds * 1000 + (uint64_t)(duration->nanos / 1000000), room);
}

const char *show_time(const Google__Protobuf__Timestamp *time, char *room)
{
    struct tm parts;
    time_t seconds = time != NULL ? (time_t)time->seconds : 0;
    size_t len = 0;
    if (time != NULL && gmtime_r(&seconds, &parts) != NULL) {
        len = strftime(room, SHOW_TIME_MAX, "%Y-%m-%dT%H:%M:%SZ", &parts);
    }
    room[len] = '\0';
    return room;
}

const char *show_labels(char *const *labels, size_t count, char room[SHOW_LABELS_MAX])
{
    room[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        (void)utf8_append(room, SHOW_LABELS_MAX, "%s%s", i == 0 ? " with " : ",", labels[i]);
    }
    return room;
}

#define CALLERS_SHOWN 5

static void append_caller(char *text, size_t size, const caller_message *caller)
{
    char labels[SHOW_LABELS_MAX];
    const char *name = caller->name[0] != '\0' ? caller->name : "unnamed";
    (void)utf8_append(text, size, "%s%s (%" PRIu64, UTF8_SHORT_TEXT(name),
                      show_labels(caller->labels, caller->n_labels, labels), caller->finds);
    if ((int)caller->unserved != EMPTY_REASON_UNSPECIFIED) {
        (void)utf8_append(text, size, ", gets no silo: %s",
                          empty_reason_describe((enum proto_empty_reason)caller->unserved));
    }
    (void)utf8_append(text, size, ")");
}

static void append_time(char *text, size_t size, const Google__Protobuf__Timestamp *time)
{
    char absolute[SHOW_TIME_MAX], age[TABLE_AGE_MAX];
    if (table_columns() == TABLE_PLAIN) {
        (void)utf8_append(text, size, " at %s", show_time(time, absolute));
    } else {
        (void)table_format_age(age, time);
        (void)utf8_append(text, size, " %s ago", age);
    }
}

void show_callers(struct text_table *table, caller_message *const *callers, size_t count, bool shows_times)
{
    char text[CALLERS_SHOWN * (sizeof(struct utf8_short) + SHOW_LABELS_MAX + 160)] = "";
    for (size_t i = 0; i < count && i < CALLERS_SHOWN; i++) {
        (void)utf8_append(text, sizeof text, "%s", i > 0 ? ", " : "");
        append_caller(text, sizeof text, callers[i]);
        if (shows_times && callers[i]->last_asked_at != NULL) {
            append_time(text, sizeof text, callers[i]->last_asked_at);
        }
    }

    if (count > CALLERS_SHOWN) {
        (void)utf8_append(text, sizeof text, " and %zu more", count - CALLERS_SHOWN);
    }
    table_add_text(table, text);
}

void show_add_warnings(struct text_table *table, char *const *warnings, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        table_add_text(table, "warning");
        table_add_styled(table, STYLE_WARNING, "%s", warnings[i]);
    }
}

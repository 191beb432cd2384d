#include "client/cli/output/show.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/utf8.h"
#include "protobuf-c/quark/version/v1/policy.pb-c.h"
#include "quark/version/v1/policy.fields.h"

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

const char *show_no_older(const Quark__Version__V1__Policy *policy)
{
    return policy->no_older ? ",no-older" : "";
}

const char *show_mode(const Quark__Version__V1__Policy *policy, char *room)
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

const char *show_selector(const Quark__Version__V1__Policy *policy, char *room)
{
    int selector = (int)policy->selector;
    if (selector == SELECTOR_UNSPECIFIED && policy->actor_type[0] != '\0') {
        return SHOW_DEFAULT;
    }
    selector = selector != SELECTOR_UNSPECIFIED ? selector : SELECTOR_ALL;
    return show_enum(&quark__version__v1__selector__descriptor, selector, room);
}

static enum style style_of(const Quark__Version__V1__SiloInfo *silo)
{
    switch (silo->status) {
    case QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_DEAD: return STYLE_BAD;
    case QUARK__VERSION__V1__SILO_STATUS__SILO_STATUS_ACTIVE:
        return silo->suspect || silo->unhealthy || silo->shares_address_with[0] != '\0' ? STYLE_WARNING : STYLE_GOOD;
    default: return STYLE_WARNING;
    }
}

void show_status_cell(struct table *table, const Quark__Version__V1__SiloInfo *silo, const char *between)
{
    char room[12];
    bool shares = silo->shares_address_with[0] != '\0';
    table_add_styled(table, style_of(silo), "%s%s%s%s%s%s%s", show_silo_status((int)silo->status, room),
                     silo->suspect ? between : "", silo->suspect ? "suspect" : "", silo->unhealthy ? between : "",
                     silo->unhealthy ? "unhealthy" : "", shares ? between : "", shares ? "address-shared" : "");
}

void show_scheduling_cell(struct table *table, const Quark__Version__V1__SiloInfo *silo)
{
    char room[12];
    bool is_usual = silo->scheduling == QUARK__VERSION__V1__SCHEDULING__SCHEDULING_SCHEDULABLE;
    table_add_styled(table, is_usual ? STYLE_PLAIN : STYLE_WARNING, "%s", show_scheduling((int)silo->scheduling, room));
}

const char *show_version(const char *typed, const char *version)
{
    return typed[0] != '\0' ? typed : version;
}

const char *show_type_version(const Quark__Version__V1__AssemblyVersionInfo *info)
{
    return info == NULL ? "" : show_version(info->typed_version, info->version);
}

void show_versions(struct table *table, const Quark__Version__V1__SiloInfo *silo)
{
    char *text;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    if (out == NULL) {
        command_end_without_memory();
    }
    for (size_t i = 0; i < silo->n_actor_type_versions; i++) {
        const Quark__Version__V1__SiloInfo__ActorTypeVersionsEntry *entry = silo->actor_type_versions[i];
        fprintf(out, "%s%s=%s", i > 0 ? "," : "", entry->key, show_type_version(entry->value));
    }
    if (fclose(out) != 0) {
        command_end_without_memory();
    }
    table_add(table, text);
    free(text);
}

const char *show_address(const char *address, uint32_t port, char *room)
{
    bool is_v6 = strchr(address, ':') != NULL && address[0] != '['; /* some silos write the brackets themselves */
    if (address[0] == '\0') {
        return ""; /* a restored silo that has not registered yet */
    }
    snprintf(room, SHOW_ADDRESS_MAX, "%s%s%s:%u", is_v6 ? "[" : "", address, is_v6 ? "]" : "", (unsigned)port);
    return room;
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
    bool is_known = time != NULL && gmtime_r(&seconds, &parts) != NULL;
    room[is_known ? strftime(room, SHOW_TIME_MAX, "%Y-%m-%dT%H:%M:%SZ", &parts) : 0] = '\0';
    return room;
}

#define CALLERS_SHOWN 5

void show_callers(struct table *table, Quark__Version__V1__Caller *const *callers, size_t count)
{
    char text[CALLERS_SHOWN * (sizeof(struct utf8_short) + 80)] = "";
    char room[12];
    size_t len = 0;
    for (size_t i = 0; i < count && i < CALLERS_SHOWN; i++) {
        const char *name = callers[i]->name[0] != '\0' ? callers[i]->name : "unnamed";
        bool is_served = callers[i]->unserved == QUARK__VERSION__V1__EMPTY_REASON__EMPTY_REASON_UNSPECIFIED;
        int added = snprintf(
            text + len, sizeof text - len, "%s%s (%" PRIu64 "%s%s)", i > 0 ? ", " : "", UTF8_SHORT_TEXT(name),
            callers[i]->finds, is_served ? "" : ", gets no silo: ",
            is_served ? "" : show_enum(&quark__version__v1__empty_reason__descriptor, (int)callers[i]->unserved, room));
        len += (size_t)added;
    }
    if (count > CALLERS_SHOWN) {
        (void)snprintf(text + len, sizeof text - len, " and %zu more", count - CALLERS_SHOWN);
    }
    table_add(table, text);
}

void show_add_warnings(struct table *table, char *const *warnings, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        table_add(table, "warning");
        table_add_styled(table, STYLE_WARNING, "%s", warnings[i]);
    }
}

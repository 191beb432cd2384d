/* The tables against the contract. No case names a field that has no rules, so each new row is tested by itself. */
#include "client/lib/codec/field_tables.h"

#include <semaphore.h>
#include <stdio.h>
#include <string.h>

#include <CUnit/CUnit.h>
#include <pb_common.h>

#include "qvt/qvt.h"
#include "nanopb/quark/version/v1/version_tracker.pb.h"
#include "tests/support/suite.h"

static const struct bind_row *row_for(const struct bind_table *table, uint32_t number)
{
    for (size_t i = 0; i < table->row_count; i++) {
        if (table->rows[i].number == number) {
            return &table->rows[i];
        }
    }
    return NULL;
}

static bool has_type(const pb_field_iter_t *field, unsigned type, size_t size)
{
    return PB_LTYPE(field->type) == type && field->data_size == size;
}

static bool kind_fits(enum bind_kind kind, const pb_field_iter_t *field)
{
    if (PB_HTYPE(field->type) == PB_HTYPE_REPEATED) {
        return kind == BIND_SKIPPED || ((kind == BIND_LIST || kind == BIND_MAP) && field->submsg_desc != NULL);
    }
    switch (kind) {
    case BIND_SKIPPED: return true;
    case BIND_TEXT:
    case BIND_NULLABLE_TEXT:
    case BIND_OPTIONAL_TEXT:
    case BIND_VERSION:
    case BIND_TYPED_VERSION: return PB_LTYPE(field->type) == PB_LTYPE_STRING;
    case BIND_BOOL: return PB_LTYPE(field->type) == PB_LTYPE_BOOL;
    case BIND_INT32: return has_type(field, PB_LTYPE_VARINT, 4);
    case BIND_INT64: return has_type(field, PB_LTYPE_VARINT, 8);
    case BIND_ENUM:
    case BIND_UINT32: return has_type(field, PB_LTYPE_UVARINT, 4);
    case BIND_UINT64: return has_type(field, PB_LTYPE_UVARINT, 8);
    case BIND_FIXED64:
    case BIND_DOUBLE: return has_type(field, PB_LTYPE_FIXED64, 8);
    case BIND_DURATION_MS: return field->submsg_desc == google_protobuf_Duration_fields;
    case BIND_TIME_US: return field->submsg_desc == google_protobuf_Timestamp_fields;
    case BIND_MESSAGE: return field->submsg_desc != NULL;
    case BIND_LIST:
    case BIND_MAP: break;
    }
    return false;
}

static void expect_rows(const char *name, const struct bind_table *table, const pb_msgdesc_t *message)
{
    pb_field_iter_t field;
    EXPECT_EQUAL(table->row_count, message->field_count);
    CU_ASSERT_FATAL(pb_field_iter_begin(&field, message, NULL));
    do {
        const struct bind_row *row = row_for(table, field.tag);
        if (row == NULL || !kind_fits(row->kind, &field)) {
            printf("\nfield %u of %s has %s in client/lib/codec/field_tables.c\n", (unsigned)field.tag, name,
                   row == NULL ? "no row" : "the wrong kind");
            CU_FAIL("the table does not fit the contract");
        } else if (row->nested != NULL) {
            char inner[128];
            snprintf(inner, sizeof inner, "field %u of %.100s", (unsigned)field.tag, name);
            expect_rows(inner, row->nested, field.submsg_desc);
        }
    } while (pb_field_iter_next(&field));
}

static void every_field_of_the_contract_is_bound_or_skipped(void)
{
    expect_rows("SiloInfo", &silo_fields, quark_version_v1_SiloInfo_fields);
    expect_rows("Policy", &policy_fields, quark_version_v1_Policy_fields);
    expect_rows("Setting", &setting_fields, quark_version_v1_Setting_fields);
    expect_rows("RecordKey", &record_key_fields, quark_version_v1_RecordKey_fields);
    expect_rows("CompatibleSilo", &found_silo_fields, quark_version_v1_CompatibleSilo_fields);
    expect_rows("DroppedSilo", &dropped_silo_fields, quark_version_v1_DroppedSilo_fields);
}

enum { TEXT_BYTES = 16 };

/* Gives each text and number a value of its own, which is also valid as an id, an address, a port and a lease time. */
static void set_option(qvt_silo_options *options, const struct bind_row *row, char *text)
{
    char *member = (char *)options + row->option;
    const uint32_t narrow = 3000 + row->number;
    const uint64_t wide = narrow;
    snprintf(text, TEXT_BYTES, "t%u", (unsigned)row->number);
    switch (row->kind) {
    case BIND_TEXT:
    case BIND_NULLABLE_TEXT:
    case BIND_OPTIONAL_TEXT: memcpy(member, &text, sizeof text); break;
    case BIND_BOOL: *(bool *)member = true; break;
    case BIND_INT32:
    case BIND_UINT32:
    case BIND_DURATION_MS: memcpy(member, &narrow, sizeof narrow); break;
    case BIND_INT64:
    case BIND_UINT64:
    case BIND_FIXED64:
    case BIND_DOUBLE:
    case BIND_TIME_US: memcpy(member, &wide, sizeof wide); break;
    default: break;
    }
}

struct watcher {
    const qvt_silo_options *options;
    bool saw_them;
    sem_t walked;
};

static void on_record(void *data, const qvt_record *record)
{
    struct watcher *watcher = data;
    qvt_silo_info expected = *record->silo;
    binder_from_options(&silo_fields, &expected, watcher->options);
    watcher->saw_them = binder_equal(&silo_fields, record->silo, &expected);
}

static void on_walk_end(void *data, const qvt_position *position)
{
    struct watcher *watcher = data;
    (void)position;
    sem_post(&watcher->walked);
}

static void watcher_of_the_local_tracker_sees_every_option_of_a_silo(void)
{
    static const qvt_label label = {"rack", "7"};
    static const qvt_actor_version version = {"Order", "v1.02", "shop", "b", true, 0, true, 1, 3, 2};
    char texts[128][TEXT_BYTES];
    qvt_silo_options silo = QVT_SILO_OPTIONS_INIT;
    qvt_client_options options = QVT_CLIENT_OPTIONS_INIT;
    qvt_watch_options watching = QVT_WATCH_OPTIONS_INIT;
    struct watcher watcher = {.options = &silo};
    qvt_client *client = NULL;
    qvt_watch *watch;

    EXPECT_COMPARE_FATAL(silo_fields.row_count, <=, sizeof texts / sizeof texts[0]);
    for (size_t i = 0; i < silo_fields.row_count; i++) {
        if (silo_fields.rows[i].option != 0) {
            set_option(&silo, &silo_fields.rows[i], texts[i]);
        }
    }
    silo.labels = &label;
    silo.versions = &version;
    silo.label_count = silo.version_count = 1;

    watching.on_record = on_record;
    watching.on_walk_end = on_walk_end;
    watching.data = &watcher;
    EXPECT_EQUAL_FATAL(sem_init(&watcher.walked, 0, 0), 0);

    EXPECT_EQUAL_FATAL(qvt_client_new(&client, &options, NULL), QVT_OK);
    CU_ASSERT_FATAL(qvt_client_is_local(client));
    EXPECT_EQUAL_FATAL(qvt_client_register(client, &silo, NULL), QVT_OK);
    EXPECT_EQUAL_FATAL(qvt_client_watch(&watch, client, &watching, NULL), QVT_OK);
    EXPECT_EQUAL(sem_wait(&watcher.walked), 0);

    qvt_client_free(client);
    sem_destroy(&watcher.walked);
    CU_ASSERT(watcher.saw_them);
}

SUITE_MAIN("client/field_tables", SUITE_CASE(every_field_of_the_contract_is_bound_or_skipped),
           SUITE_CASE(watcher_of_the_local_tracker_sees_every_option_of_a_silo))

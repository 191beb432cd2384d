#include "rules/watch_names.h"

#include <string.h>

#include <CUnit/CUnit.h>

#include "rules/capabilities.h"
#include "rules/error_field.h"
#include "tests/support/suite.h"

#define TEXT(text) qvt_slice_text(text)

static void name_or_prefix_matches_and_nothing_else(void)
{
    qvt_slice types[] = {TEXT("Order"), TEXT("Cart"), TEXT("Order")}, prefixes[] = {TEXT("In")}, silos[] = {TEXT("a")};
    struct watch_names names[WATCH_NAME_KINDS] = {{types, 3}, {silos, 1}, {prefixes, 1}, {NULL, 0}};
    watch_names_sort(&names[WATCH_TYPES]);
    EXPECT_EQUAL(names[WATCH_TYPES].count, 2);
    EXPECT_EQUAL(watch_names_check(names, NULL), QVT_OK);

    CU_ASSERT(watch_names_type(names, TEXT("Cart")) && watch_names_type(names, TEXT("Order")));
    CU_ASSERT(watch_names_type(names, TEXT("Invoice")) && !watch_names_type(names, TEXT("I")));
    CU_ASSERT(!watch_names_type(names, TEXT("Orders")) && !watch_names_type(names, TEXT("a")));
    CU_ASSERT(watch_names_silo(names, TEXT("a")) && !watch_names_silo(names, TEXT("Cart")));
    CU_ASSERT(!watch_names_nothing(names));
}

static void silo_is_reported_as_deleted_when_it_stops_matching_a_watch(void)
{
    qvt_slice types[] = {TEXT("Order")}, silos[] = {TEXT("a")};
    const struct watch_names all[WATCH_NAME_KINDS] = {{NULL, 0}}, names[WATCH_NAME_KINDS] = {{types, 1}, {silos, 1}};
    const struct {
        struct watch_silo silo;
        enum watch_report by_name, of_all;
    } cases[] = {
        {{TEXT("a"), true, false, false}, WATCH_REPORTS_PUT, WATCH_REPORTS_PUT},
        {{TEXT("a"), false, false, false}, WATCH_REPORTS_DELETE, WATCH_REPORTS_DELETE},
        {{TEXT("b"), true, true, false}, WATCH_REPORTS_PUT, WATCH_REPORTS_PUT},
        {{TEXT("b"), true, false, true}, WATCH_REPORTS_DELETE, WATCH_REPORTS_PUT},
        {{TEXT("b"), false, false, true}, WATCH_REPORTS_DELETE, WATCH_REPORTS_DELETE},
        {{TEXT("b"), true, false, false}, WATCH_REPORTS_NOTHING, WATCH_REPORTS_PUT},
        {{TEXT("b"), false, false, false}, WATCH_REPORTS_NOTHING, WATCH_REPORTS_DELETE},
    };

    FOR_EACH_ROW(i, cases) {
        EXPECT_EQUAL(watch_names_report(names, &cases[i].silo), cases[i].by_name);
        EXPECT_EQUAL(watch_names_report(all, &cases[i].silo), cases[i].of_all);
    }
}

static void bad_name_is_refused_with_its_list(void)
{
    static char longest[65538];
    qvt_error error;
    qvt_slice name = TEXT("");
    memset(longest, 'x', sizeof longest);

    for (unsigned kind = 0; kind < WATCH_NAME_KINDS; kind++) {
        static const char *const fields[] = {"actor_types", "silo_ids", "actor_type_prefixes", "silo_id_prefixes"};
        struct watch_names names[WATCH_NAME_KINDS] = {{NULL, 0}};
        CU_ASSERT(watch_names_nothing(names));
        names[kind] = (struct watch_names){&name, 1};
        name = qvt_slice_make(longest, 65537);
        EXPECT_EQUAL(watch_names_check(names, &error), QVT_INVALID_ARGUMENT);
        EXPECT_TEXT(error.field, fields[kind]);
    }
}

static void more_names_than_4096_are_refused(void)
{
    static qvt_slice prefixes[4097];
    struct watch_names names[WATCH_NAME_KINDS] = {{NULL, 0}, {NULL, 0}, {prefixes, 4096}, {NULL, 0}};
    EXPECT_EQUAL(watch_names_check(names, NULL), QVT_OK);
    names[WATCH_TYPE_PREFIXES].count++;
    EXPECT_EQUAL(watch_names_check(names, NULL), QVT_INVALID_ARGUMENT);
}

static void only_silos_with_types_show_capabilities(void)
{
    qvt_error error;
    EXPECT_EQUAL(capabilities_check(TEXT("a"), true, 1, &error), QVT_OK);
    EXPECT_EQUAL(capabilities_check(TEXT("a"), true, 0, &error), QVT_NOT_FOUND);
    EXPECT_TEXT(error.reason, "NO_VERSIONS");
    EXPECT_EQUAL(capabilities_check(TEXT("a"), false, 0, &error), QVT_NOT_FOUND);
    EXPECT_TEXT(error.reason, "SILO_NOT_FOUND");
    CU_ASSERT(capabilities_are_listed(SILO_STATUS_ACTIVE, 1) && !capabilities_are_listed(SILO_STATUS_ACTIVE, 0));
    CU_ASSERT(!capabilities_are_listed(SILO_STATUS_DEAD, 1));
}

static void message_names_its_field_once(void)
{
    qvt_error error;
    qvt_error_field(&error, "silo.port", "0: a port is 1 to 65535");
    error_field_show(&error);
    EXPECT_TEXT(error.message, "silo.port: 0: a port is 1 to 65535");

    error_field_show(&error);
    EXPECT_TEXT(error.message, "silo.port: 0: a port is 1 to 65535");

    qvt_error_set(&error, QVT_ABORTED, NULL, "gone");
    error_field_show(&error);
    EXPECT_TEXT(error.message, "gone");
}

SUITE_MAIN("rules/watch_names", SUITE_CASE(name_or_prefix_matches_and_nothing_else),
           SUITE_CASE(silo_is_reported_as_deleted_when_it_stops_matching_a_watch),
           SUITE_CASE(bad_name_is_refused_with_its_list), SUITE_CASE(more_names_than_4096_are_refused),
           SUITE_CASE(only_silos_with_types_show_capabilities), SUITE_CASE(message_names_its_field_once))

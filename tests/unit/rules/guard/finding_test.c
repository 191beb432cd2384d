/* The table of the kinds of findings, compared with the contract. */
#include "rules/guard/finding.h"

#include <CUnit/CUnit.h>
#include <string.h>

#include "protobuf-c/quark/version/v1/upgrade.aliases.h"
#include "quark/version/v1/upgrade.fields.h"
#include "tests/support/suite.h"

static void verdicts_have_no_gaps_and_each_has_a_row_with_its_name(void)
{
    const ProtobufCEnumDescriptor *verdicts = &quark__version__v1__verdict__descriptor;
    EXPECT_EQUAL(verdicts->n_values, VERDICT_ARRAY_SIZE);

    for (unsigned i = 0; i < verdicts->n_values; i++) {
        const char *name = finding_kind_of(verdicts->values[i].value)->name;
        EXPECT_TEXT(name != NULL ? name : "no row", verdicts->values[i].name + strlen("VERDICT_"));
    }
}

static void an_unknown_verdict_is_a_finding_without_bad_calls(void)
{
    const struct finding_kind *kind = finding_kind_of(VERDICT_ARRAY_SIZE);

    EXPECT_TEXT(kind->name, "UNKNOWN");
    EXPECT_EQUAL(kind->basis, FINDING_WITHOUT_NUMBERS);
    CU_ASSERT_FALSE(finding_counts_calls(kind));
    EXPECT_EQUAL(finding_bad_calls(kind, 3, 5), 0);
    CU_ASSERT_PTR_EQUAL(finding_kind_of(-1), kind);
}

static void each_stop_has_a_text_that_begins_with_its_kind(void)
{
    enum { NO_DECISION = -1 };
    static const struct {
        int state;
        int verdict;
        const char *reason;
        bool is_undone;
        const char *expected;
    } STOPS[] = {
        {ROLLOUT_STATE_RUNNING, VERDICT_FAILS_MORE, "", false, ""},
        {ROLLOUT_STATE_ROLLED_BACK, VERDICT_FAILS_MORE, "", false, "FAILS_MORE: calls fail more often than before"},
        {ROLLOUT_STATE_ROLLED_BACK, VERDICT_SLOWER, "bad", false, "SLOWER: calls take longer than before; bad"},
        {ROLLOUT_STATE_FROZEN, VERDICT_CRASHES, "", false, "CRASHES: silos of the target version crash"},
        {ROLLOUT_STATE_FROZEN, VERDICT_ANSWERS_DIFFER, "", false,
         "ANSWERS_DIFFER: the target version gives other answers than the current one"},
        {ROLLOUT_STATE_FROZEN, VERDICT_FINDS_NO_VERSION, "Cart 2", false,
         "FINDS_NO_VERSION: the silos of the target ask for a version that no silo has; Cart 2"},
        {ROLLOUT_STATE_FROZEN, VERDICT_UNREACHABLE, "", false,
         "UNREACHABLE: callers get no answer from the silos of the target"},
        {ROLLOUT_STATE_FROZEN, VERDICT_STOPPED, "a sale", false, "STOPPED: a sale"},
        {ROLLOUT_STATE_FROZEN, NO_DECISION, "", false, "STOPPED: one of the two versions cannot read the saved states"},
        {ROLLOUT_STATE_ROLLED_BACK, NO_DECISION, "", false,
         "STOPPED: somebody stopped the rollout, and gave no reason"},
        {ROLLOUT_STATE_ROLLED_BACK, VERDICT_SLOWER, "its silos are gone", true, "STOPPED: its silos are gone"},
    };

    FOR_EACH_ROW(i, STOPS) {
        char reason[64], text[200];
        comparison_message decision;
        rollout_message rollout;
        quark__version__v1__comparison__init(&decision);
        quark__version__v1__rollout__init(&rollout);

        decision.verdict = (Quark__Version__V1__Verdict)STOPS[i].verdict;
        rollout.state = (Quark__Version__V1__RolloutState)STOPS[i].state;
        rollout.decision = STOPS[i].verdict == NO_DECISION ? NULL : &decision;
        rollout.reason = strcpy(reason, STOPS[i].reason);
        rollout.undone = STOPS[i].is_undone;

        finding_describe_stop(text, sizeof text, &rollout);
        EXPECT_TEXT(text, STOPS[i].expected);
    }
}

SUITE_MAIN("rules/finding", SUITE_CASE(verdicts_have_no_gaps_and_each_has_a_row_with_its_name),
           SUITE_CASE(each_stop_has_a_text_that_begins_with_its_kind),
           SUITE_CASE(an_unknown_verdict_is_a_finding_without_bad_calls))

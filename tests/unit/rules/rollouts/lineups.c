#include "tests/unit/rules/rollouts/lineups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <CUnit/CUnit.h>

#include "tests/support/suite.h"

enum kind { PROVEN, UNTRIED, TARGET, FROZEN, REJECTED, ABSOLUTE, KIND_COUNT };

static const struct {
    const char *words;
    enum proto_standing standing;
} KINDS[KIND_COUNT] = {
    [PROVEN] = {"proven ", STANDING_PROVEN},       [UNTRIED] = {"untried ", STANDING_UNTRIED},
    [TARGET] = {"target ", STANDING_UNTRIED},      [FROZEN] = {"frozen ", STANDING_UNTRIED},
    [REJECTED] = {"rejected ", STANDING_REJECTED}, [ABSOLUTE] = {"absolutely rejected ", STANDING_REJECTED},
};

/* If the text begins with these words, moves it past them and returns true. */
static bool skip_words(const char **text, const char *words)
{
    const bool is_there = strncmp(*text, words, strlen(words)) == 0;
    *text += is_there ? strlen(words) : 0;
    return is_there;
}

static enum kind read_kind(const char **text)
{
    for (enum kind kind = PROVEN; kind < KIND_COUNT; kind++) {
        if (skip_words(text, KINDS[kind].words)) {
            return kind;
        }
    }
    CU_FAIL_FATAL("a build must begin with its kind");
    return PROVEN;
}

/* Returns the text after the build. */
static const char *add_build(struct lineup *lineup, const char *text)
{
    char *end = NULL;
    const enum kind kind = read_kind(&text);
    struct build *build = lineup_add(lineup, (uint64_t)text[0], qvt_slice_make(text, 1));
    CU_ASSERT_PTR_NOT_NULL_FATAL(build);
    EXPECT_EQUAL_FATAL(text[1], ':');
    const uint32_t silos = (uint32_t)strtoul(text + 2, &end, 10);
    text = end;
    CU_ASSERT_FATAL(skip_words(&text, silos == 1 ? " silo" : " silos"));
    build->standing = KINDS[kind].standing;
    build->silos = (struct build_silos){silos, silos, silos, silos, 0, silos};
    build->clock.living = silos;
    build->is_absolute = kind == ABSOLUTE;
    build->lacks_states = skip_words(&text, " (lacks states)");
    build->is_barred = skip_words(&text, " (barred)");
    if (kind == TARGET || kind == FROZEN) {
        lineup->rollout.target = build->key;
        lineup->rollout.state = kind == TARGET ? ROLLOUT_STATE_RUNNING : ROLLOUT_STATE_FROZEN;
    } else if (kind != PROVEN) {
        build->left_us = GIVEN_LEFT_US;
    }
    return text + strspn(text, ", ");
}

struct lineup *given_lineup(const char *text)
{
    static struct lineup lineup;
    lineup_init(&lineup, GIVEN_GONE_US);
    lineup.size = 10;
    while (*text != '\0') {
        text = add_build(&lineup, text);
    }
    return &lineup;
}

static enum kind kind_of(const struct lineup *lineup, const struct build *build)
{
    if (lineup_is_target(lineup, build)) {
        return lineup->rollout.state == ROLLOUT_STATE_FROZEN ? FROZEN : TARGET;
    }
    EXPECT_COMPARE(build->standing, !=, STANDING_UNSPECIFIED);
    if (build->is_absolute) {
        return ABSOLUTE;
    }
    return build->standing == STANDING_PROVEN ? PROVEN : build->standing == STANDING_REJECTED ? REJECTED : UNTRIED;
}

const char *lineup_text(const struct lineup *lineup)
{
    static char text[48 * LINEUP_BUILDS_MAX];
    size_t len = 0;
    text[0] = '\0';
    for (const struct build *build = lineup->builds; build < lineup->builds + lineup->count; build++) {
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%s%c: %u silo%s", len == 0 ? "" : ", ",
                                KINDS[kind_of(lineup, build)].words, (int)build->key, build->silos.living,
                                build->silos.living == 1 ? "" : "s");
    }
    return text;
}

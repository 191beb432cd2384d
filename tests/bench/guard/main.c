/* ./dev bench guard: counts how many good and bad releases the guard stops on the traffic of access logs. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/bench/guard/player.h"

static const char USAGE[] =
    "usage: ./dev bench guard [OPTION]... LOG...\n"
    "Plays releases of good and bad builds on each access log, and counts how many the guard stops.\n"
    "A line has these columns, with tabs between them: time (in seconds), user, method, path, status, bytes, ms (or "
    "-1).\n"
    "  --runs N         releases of each build (40)\n"
    "  --seed N         of the first run (1)\n"
    "  --rate N         drop users of a busier log until N requests a second remain (20)\n"
    "  --endpoint TEXT  the endpoint that some builds break, or a part of its path (one with 1 to 3 % of the requests)";

struct options {
    unsigned runs, seed, rate;
    const char *endpoint;
};

/* Why the log cannot show this build, or NULL. */
static const char *find_lack(const struct site *site, const struct played_build *build)
{
    const bool needs_assets = build->scope == SCOPE_ASSETS || build->scope == SCOPE_OLD_ASSETS;
    size_t hit = 0, timed = 0, slowed = 0;
    for (size_t i = 0; i < site->log.count; i++) {
        const struct request *request = &site->log.items[i];
        if ((!needs_assets || request->is_asset) && (build->scope != SCOPE_ENDPOINT || request->is_chosen) &&
            (build->scope != SCOPE_CACHED || request->status == 304)) {
            hit++;
            timed += request->ms >= 0;
            slowed += request->ms * (build->slowdown - 1) >= 10;
        }
    }
    if (needs_assets && hit * 100 < site->log.count) {
        return "assets are under 1 % of the requests";
    }
    if (hit == 0) {
        return "it has no such requests";
    }
    if (build->slowdown > 0 && timed * 2 < hit) {
        return "the latencies are made up";
    }
    return build->is_bad && build->slowdown > 0 && slowed * 4 < timed ? "few requests lose 10 ms" : NULL;
}

static void print_results(const struct site *site, const struct outcomes *results, unsigned runs)
{
    static const char *const TITLES[JUDGES_COUNT] = {"sums alone", "with votes", "with the wait"};
    unsigned good_kinds = 0, bad_kinds = 0, good_stopped[JUDGES_COUNT] = {0}, bad_stopped[JUDGES_COUNT] = {0};
    printf("Of %u releases, so many are rolled back, freeze and ask, or are stuck after an hour. The wait is that of "
           "requireComparison.\n",
           runs);
    printf("%34s%20s%20s%20s\n%34s", "", TITLES[0], TITLES[1], TITLES[2], "");
    puts("    back asked stuck    back asked stuck    back asked stuck");
    for (size_t i = 0; i < PLAYER_BUILD_COUNT; i++) {
        const struct played_build *build = &PLAYER_BUILDS[i];
        const char *lack = find_lack(site, build);
        good_kinds += lack == NULL && !build->is_bad;
        bad_kinds += lack == NULL && build->is_bad;
        printf("%-5s%-29s", build->is_bad ? "bad" : "good", build->name);
        for (size_t judges = 0; judges < JUDGES_COUNT; judges++) {
            const unsigned *counts = results[i].counts[judges], back = counts[OUTCOME_ROLLED_BACK];
            printf("%8u%6u%6u", back, counts[OUTCOME_ASKED], counts[OUTCOME_STALLED]);
            if (lack == NULL) {
                unsigned *stopped = build->is_bad ? bad_stopped : good_stopped;
                stopped[judges] += back + counts[OUTCOME_ASKED];
            }
        }
        printf("%s%s\n", lack == NULL ? "" : "  the log cannot show this: ", lack == NULL ? "" : lack);
    }
    puts("Of the builds that the log can show:");
    for (size_t judges = 0; judges < JUDGES_COUNT; judges++) {
        printf("  %s, %u of %u bad releases and %u of %u good releases are rolled back or frozen\n", TITLES[judges],
               bad_stopped[judges], bad_kinds * runs, good_stopped[judges], good_kinds * runs);
    }
}

static void play_site(const char *file, const struct site *site, const struct options *options)
{
    const double count = (double)site->log.count;
    double chosen = 0;
    for (size_t i = 0; i < site->log.count; i++) {
        chosen += site->log.items[i].is_chosen;
    }
    printf("\n%s: %.0f requests in %.0f s, played at %g a second\n", file, count, site->length_s,
           round(fmin(count / site->length_s, options->rate) * 100) / 100);
    printf("The endpoint to break: %s (%.1f %% of the requests)\n",
           chosen > 0 ? site->chosen.text : "none works for 5 users", 100 * chosen / count);
    fflush(stdout);
    struct outcomes results[PLAYER_BUILD_COUNT] = {{{{0}}}};
    for (unsigned seed = options->seed; seed < options->seed + options->runs; seed++) {
        const struct requests traffic = site_make_traffic(site, options->rate, seed, PLAYER_FROM_S, PLAYER_UNTIL_S);
        for (size_t i = 0; i < PLAYER_BUILD_COUNT; i++) {
            player_release(&traffic, &PLAYER_BUILDS[i], seed, &results[i]);
        }
        free(traffic.items);
    }
    print_results(site, results, options->runs);
}

static unsigned read_count(const char *name, const char *value, double least, double most)
{
    double number;
    if (!site_read_number(value, least, most, &number) || number != floor(number)) {
        SITE_FAIL("%s needs a whole number from %.0f to %.0f, not '%s'", name, least, most, value);
    }
    return (unsigned)number;
}

static void read_option(struct options *options, const char *name, const char *value)
{
    if (strcmp(name, "--runs") == 0) {
        options->runs = read_count(name, value, 1, 1e5);
    } else if (strcmp(name, "--seed") == 0) {
        options->seed = read_count(name, value, 0, 4e9);
    } else if (strcmp(name, "--rate") == 0) {
        options->rate = read_count(name, value, 1, 1000);
    } else if (strcmp(name, "--endpoint") != 0) {
        SITE_FAIL("unknown option %s\n%s", name, USAGE);
    } else if (value[0] == '\0') {
        SITE_FAIL("--endpoint needs a name, or a part of a path");
    } else {
        options->endpoint = value;
    }
}

int main(int argc, char **argv)
{
    enum { LOGS_MAX = 100 };
    static struct site sites[LOGS_MAX];
    struct options options = {.runs = 40, .seed = 1, .rate = 20};
    int logs = 0; /* their names move to the start of argv */
    for (int i = 1; i < argc; i++) {
        char *word = argv[i], *equals = strchr(word, '=');
        if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
            return puts(USAGE) < 0;
        }
        if (word[0] != '-') {
            argv[logs++] = word;
        } else if (equals != NULL) {
            *equals = '\0';
            read_option(&options, word, equals + 1);
        } else {
            read_option(&options, word, ++i < argc ? argv[i] : "");
        }
    }
    if (logs == 0 || logs > LOGS_MAX) {
        SITE_FAIL("name 1 to %d logs\n%s", LOGS_MAX, USAGE);
    }
    for (int i = 0; i < logs; i++) {
        sites[i] = site_read(argv[i], options.endpoint);
    }
    for (int i = 0; i < logs; i++) {
        play_site(argv[i], &sites[i], &options);
        site_free(&sites[i]);
    }
    return 0;
}

/* The silos that have not answered one caller. The caller avoids them, and reports them on its watch, as libqvt does. */
#ifndef QVT_TESTS_SIMULATION_SILENCE_LIST_H
#define QVT_TESTS_SIMULATION_SILENCE_LIST_H

#include "rules/silence.h"
#include "tests/simulation/watch_client.h"

struct noted_silence {
    uint64_t incarnation;
    int64_t since_us;
    int64_t length_us;
    bool is_reported;
};

/* A report on its way to a tracker. */
struct silence_report {
    uint64_t watch; /* follower.watches when it was sent */
    uint64_t silent[SILENCES_MAX], still_silent[SILENCES_MAX];
    size_t silent_count, still_silent_count;
};

struct silence_list {
    struct watch_client *watch;
    struct noted_silence entries[SILENCES_MAX];
    int64_t reports_us; /* when the next report is due */
    struct silence_report report;
    struct event arrival;
};

/* The reports travel on the follower's watch. */
void silence_list_init(struct silence_list *list, struct watch_client *watch);

/* The silo has not answered. */
void silence_list_note(struct silence_list *list, uint64_t incarnation);

/* Whether the caller avoids the silo now. */
bool silence_list_has(const struct silence_list *list, uint64_t incarnation);

/* Sends a report if one is due. Call it several times a second. */
void silence_list_turn(struct silence_list *list);

#endif

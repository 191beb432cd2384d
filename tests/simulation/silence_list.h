/* The silos that have not answered one caller. As in libqvt, the caller avoids such a silo for a while, and reports it
 * to a tracker on its watch stream. */
#ifndef QVT_TESTS_SIMULATION_SILENCE_LIST_H
#define QVT_TESTS_SIMULATION_SILENCE_LIST_H

#include "rules/silence.h"
#include "tests/simulation/watch_client.h"

struct noted_silence {
    uint64_t incarnation;
    int64_t since_us;  /* When the silo last failed to answer. */
    int64_t length_us; /* How long the caller avoids the silo from then on. */
    bool is_reported;
};

/* A report on its way to a tracker. */
struct silence_report {
    uint64_t watch; /* The number of the stream on which the report was sent. */
    uint64_t silent[SILENCES_MAX], still_silent[SILENCES_MAX];
    size_t silent_count, still_silent_count;
};

struct silence_list {
    struct watch_client *watch;
    struct noted_silence entries[SILENCES_MAX];
    int64_t reports_us; /* When the next report is due. */
    struct silence_report report;
    struct event arrival;
};

/* Initializes an empty list, whose reports use the stream of `watch`. `watch` must outlive the list. */
void silence_list_init(struct silence_list *list, struct watch_client *watch);

/* Notes that the silo has not answered, and schedules a report. If the list is full, replaces its oldest entry. */
void silence_list_note(struct silence_list *list, uint64_t incarnation);

/* Returns whether the caller avoids the silo now. */
bool silence_list_avoids(const struct silence_list *list, uint64_t incarnation);

/* Sends a report if one is due. Call it several times a second. */
void silence_list_turn(struct silence_list *list);

#endif

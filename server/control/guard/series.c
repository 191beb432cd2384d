#include "server/control/guard/series.h"

#include <string.h>

#include "base/minmax.h"

static int64_t point_start_us(const struct series *series, int64_t index)
{
    return series->start_us + index * series->interval_us;
}

static void add_part_of_point(struct series_point *sum, const struct series_point *point, float part)
{
    sum->calls += point->calls * part;
    sum->failed += point->failed * part;
    for (size_t i = 0; i < SERIES_BUCKETS; i++) {
        sum->buckets[i] += point->buckets[i] * part;
    }
}

void series_init(struct series *series, int64_t start_us)
{
    *series = (struct series){.start_us = start_us, .interval_us = SERIES_INTERVAL_US};
}

void series_slide(struct series *series, int64_t until_us)
{
    int64_t missing_us = until_us - point_start_us(series, SERIES_POINTS);
    if (missing_us > 0) {
        int64_t dropped = (missing_us + series->interval_us - 1) / series->interval_us;
        size_t kept = dropped < SERIES_POINTS ? (size_t)(SERIES_POINTS - dropped) : 0;
        memmove(series->points, series->points + (SERIES_POINTS - kept), kept * sizeof series->points[0]);
        memset(series->points + kept, 0, (SERIES_POINTS - kept) * sizeof series->points[0]);
        series->start_us = point_start_us(series, dropped);
    }
}

void series_widen(struct series *series, int64_t until_us)
{
    for (; point_start_us(series, SERIES_POINTS) < until_us; series->interval_us *= 2) {
        for (size_t i = 1; i < SERIES_POINTS; i++) {
            add_part_of_point(&series->points[i / 2], &series->points[i], 1);
            series->points[i] = (struct series_point){.calls = 0};
        }
    }
}

static void spread_point(struct series *series, const struct series_point *point, int64_t began_us, int64_t ended_us)
{
    int64_t index = began_us > series->start_us ? (began_us - series->start_us) / series->interval_us : 0;
    for (; index < SERIES_POINTS && point_start_us(series, index) < ended_us; index++) {
        int64_t from_us = later_of(began_us, point_start_us(series, index));
        int64_t until_us = earlier_of(ended_us, point_start_us(series, index + 1));
        add_part_of_point(&series->points[index], point, (float)(until_us - from_us) / (float)(ended_us - began_us));
    }
}

void series_add(struct series *series, const struct comparison_calls *calls, int64_t began_us, int64_t ended_us)
{
    struct series_point point = {.calls = (float)comparison_count(calls), .failed = (float)calls->failed};
    for (size_t i = 0; i < COMPARISON_BUCKETS; i++) {
        point.buckets[min_size(i, SERIES_BUCKETS - 1)] += (float)calls->buckets[i];
    }
    spread_point(series, &point, began_us < ended_us ? began_us : ended_us - 1, ended_us);
}

void series_join(struct series *series, const struct series *other, int64_t from_us, int64_t until_us)
{
    for (int64_t i = 0; i < SERIES_POINTS && point_start_us(other, i) < until_us; i++) {
        if (point_start_us(other, i) >= from_us && other->points[i].calls > 0) {
            spread_point(series, &other->points[i], point_start_us(other, i), point_start_us(other, i + 1));
        }
    }
}

double series_latency_ms(const struct series_point *point, double share)
{
    double timed = 0, below = 0;
    for (size_t i = 0; i < SERIES_BUCKETS; i++) {
        timed += (double)point->buckets[i];
    }

    for (unsigned i = 0; i < SERIES_BUCKETS; i++) {
        double calls = (double)point->buckets[i];
        if (calls > 0 && below + calls >= share * timed) {
            unsigned most_ms = 1u << i, least_ms = most_ms / 2;
            return least_ms + (most_ms - least_ms) * (share * timed - below) / calls;
        }
        below += calls;
    }
    return 0;
}

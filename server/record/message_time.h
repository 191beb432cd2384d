/* Converts between microseconds and the Timestamp and Duration of messages. */
#ifndef QVT_SERVER_RECORD_MESSAGE_TIME_H
#define QVT_SERVER_RECORD_MESSAGE_TIME_H

#include "google/protobuf/duration.pb-c.h"
#include "google/protobuf/timestamp.pb-c.h"

/* Returns 0 if the time is too large for microseconds, as wire_read_time_us does. */
static inline int64_t message_time_us(int64_t seconds, int32_t nanos)
{
    const int64_t most = INT64_MAX / 1000000 - 3;
    if (seconds > most || seconds < -most) {
        return 0;
    }
    return seconds * 1000000 + nanos / 1000;
}

/* Both functions return 0 for NULL. */
static inline int64_t timestamp_us(const Google__Protobuf__Timestamp *time)
{
    if (time == NULL) {
        return 0;
    }
    return message_time_us(time->seconds, time->nanos);
}

static inline int64_t duration_us(const Google__Protobuf__Duration *duration)
{
    if (duration == NULL) {
        return 0;
    }
    return message_time_us(duration->seconds, duration->nanos);
}

/* `us` must not be negative. */
static inline Google__Protobuf__Timestamp timestamp_of(int64_t us)
{
    Google__Protobuf__Timestamp time;
    google__protobuf__timestamp__init(&time);
    time.seconds = us / 1000000;
    time.nanos = (int32_t)(us % 1000000) * 1000;
    return time;
}

static inline Google__Protobuf__Duration duration_of(int64_t us)
{
    Google__Protobuf__Duration duration;
    google__protobuf__duration__init(&duration);
    duration.seconds = us / 1000000;
    duration.nanos = (int32_t)(us % 1000000) * 1000;
    return duration;
}

#endif

/* The messages of a watch, encoded as WatchResponse. */
#ifndef QVT_SERVER_API_WATCH_MESSAGE_H
#define QVT_SERVER_API_WATCH_MESSAGE_H

#include "server/mirror/mirror.h"
#include "server/api/encode.h"
#include "server/api/watch/filter.h"

/* Each encodes one WatchResponse. */
void watch_message_reset(struct encoder *encoder, const struct position *position);

/* A step of a walk that began at revision `began`. Encodes nothing if the record does not match the filter. */
void watch_message_step(struct encoder *encoder, const struct watch_filter *filter, const struct mirror_step *step,
                        uint64_t began);

/* Events that say where the watcher stands. age_ms is 0 unless the store is unreachable. */
void watch_message_walk_end(struct encoder *encoder, const struct position *position);
void watch_message_progress(struct encoder *encoder, const struct position *position, uint32_t age_ms);

/* The change as the filter sees it, encoded once for all watchers with that filter and format (NULL: as it is).
 * *out is borrowed until the filter encodes another change; NULL: nothing in it matches. NO_MEMORY. */
QVT_MUST_CHECK qvt_status watch_message_change(struct watch_filter *filter, struct change *change,
                                               const struct watch_format *format, qvt_blob **out);

#endif

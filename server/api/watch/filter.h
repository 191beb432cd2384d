/* What a watcher wants to see: filters are shared by all watchers that ask for the same, and so are the
 * messages encoded for them. */
#ifndef QVT_SERVER_API_WATCH_FILTER_H
#define QVT_SERVER_API_WATCH_FILTER_H

#include "base/table.h"
#include "qvt/blob.h"
#include "qvt/error.h"
#include "rules/watch_names.h"
#include "server/record/change.h"
#include "server/api/watch/watch.h"

enum { WATCH_FILTER_FORMATS = 3 };

/* One change, encoded for this filter in one format. message NULL: nothing in it matches. */
struct watch_filter_message {
    const struct watch_format *format;
    const struct change *change; /* only compared, never dereferenced */
    uint64_t token;
    qvt_blob *message;
};

/* Filters of about one size share their room, so the largest ones cannot keep the usual ones out. */
enum watch_filter_size { WATCH_FILTER_SMALL, WATCH_FILTER_MEDIUM, WATCH_FILTER_LARGE, WATCH_FILTER_SIZES };

/* All filters of an API. Start from {0}. */
struct watch_filters {
    struct table by_hash;
    size_t bytes[WATCH_FILTER_SIZES]; /* the sum of watch_filter.bytes for each size */
};

/* No filter may be left. */
void watch_filters_deinit(struct watch_filters *filters);

/* Invariant: in the API's filters while refs > 0. */
struct watch_filter {
    uint64_t hash; /* of the kinds and the sorted names */
    uint32_t refs;
    size_t bytes;   /* the memory that the names take */
    uint32_t kinds; /* records of upgrades (record_is_for_upgrades) that the watchers know: 1 << kind */
    struct watch_names names[WATCH_NAME_KINDS];                 /* sorted; texts in the filter's own memory */
    struct watch_filter_message messages[WATCH_FILTER_FORMATS]; /* the change encoded last in each format */
    size_t next_message;
};

/* Returns a new reference to the filter for the query. An equal filter in `filters` is shared. INVALID_ARGUMENT: there
 * are too many entries, or one is no actor type or silo id. RESOURCE_EXHAUSTED: other large filters take all room.
 * NO_MEMORY. */
QVT_MUST_CHECK qvt_status watch_filter_get(struct watch_filter **out, struct watch_filters *filters,
                                           const struct watch_query *query, qvt_error *error);
void watch_filter_unref(struct watch_filters *filters, struct watch_filter *filter);

/* Whether the watchers get a record as a put, as a delete, or not at all. image NULL: the record was deleted. had_type:
 * the silo may have had an actor type that the watchers ask for. */
enum watch_report watch_filter_report(const struct watch_filter *filter, uint32_t kind, qvt_slice key,
                                      const struct image *image, bool had_type);

/* Whether the watchers get all records of the change. */
bool watch_filter_matches_whole(const struct watch_filter *filter, const struct change *change);

/* Whether any of the actor types is asked for. */
bool watch_filter_matches_any_type(const struct watch_filter *filter, const qvt_slice *types, size_t count);

#endif

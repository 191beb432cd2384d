/* A walk over the members of a JSON object that are fields of a message. */
#ifndef QVT_JSON_MEMBERS_H
#define QVT_JSON_MEMBERS_H

#include "json/reader.h"
#include "json/type.h"

struct json_members {
    const struct json_message_type *type;
    const struct json_value *object;
    const struct json_value *next;
    const struct json_value *value; /* the member at hand, never null */
    size_t index;                   /* of its field */
    bool entered;
    qvt_status status; /* the caller's result for the member; what is not OK ends the walk */
};

/* Begins a message; an OK is paired with json_members_end. */
QVT_MUST_CHECK qvt_status json_members_begin(struct json_members *members, struct json_reader *reader,
                                             const struct json_value *value, const struct json_message_type *type);
/* The next member that is a field and not null; false at the end or after a failure. */
bool json_members_next(struct json_members *members, struct json_reader *reader);
QVT_MUST_CHECK qvt_status json_members_end(struct json_members *members, struct json_reader *reader);

#endif

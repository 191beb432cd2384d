/* Checks names, texts and numbers before any rule reads them. Each refusal names the field, the value and the rule.
 * The tracker and the library share these checks. */
#ifndef QVT_RULES_VALIDATE_H
#define QVT_RULES_VALIDATE_H

#include <stdint.h>

#include "qvt/error.h"
#include "qvt/slice.h"
#include "base/utf8.h"
#include "rules/limits.h"

#define SILO_ID_MAX 128u
#define ACTOR_ID_MAX 65536u

enum { CLUSTER_NAME_MAX = 64 };

/* Each check returns OK, or INVALID_ARGUMENT with *error. `field` is the path to report. error may be NULL. Pure. */

/* ---- names, for reads too: the message begins with the field ---- */

/* `[A-Za-z0-9._-]{1,64}` except `.` and `..`. */
QVT_MUST_CHECK qvt_status validate_cluster(qvt_slice name, const char *field, qvt_error *error);

/* 1 to 128 bytes of printable UTF-8 except `.` and `..`. */
QVT_MUST_CHECK qvt_status validate_silo_id(qvt_slice silo_id, const char *field, qvt_error *error);

/* 1 to 65536 bytes of UTF-8. */
QVT_MUST_CHECK qvt_status validate_actor_type(qvt_slice actor_type, const char *field, qvt_error *error);

/* The name of a service has the same rules as a silo id. */
QVT_MUST_CHECK qvt_status validate_service(qvt_slice service, const char *field, qvt_error *error);

/* Whether the name of a service has blanks or quotes at its ends. Such a name is valid, but probably a mistake. Then
 * doubt->message is the warning. */
bool validate_doubts_service(qvt_slice service, qvt_error *doubt);

enum { BUILD_ID_MAX = 256 };

/* The build id of a silo with a service: at most 256 bytes of printable UTF-8. It may be empty. */
QVT_MUST_CHECK qvt_status validate_build_id(qvt_slice build_id, const char *field, qvt_error *error);

/* Inline, because libqvt calls it in each find for an actor. */
static inline bool actor_id_is_valid(qvt_slice actor_id)
{
    return actor_id.len <= ACTOR_ID_MAX && (utf8_is_ascii(actor_id) || utf8_is_valid(actor_id));
}

/* An actor id has the same rules as an actor type, but it may be empty. */
QVT_MUST_CHECK qvt_status validate_actor_id(qvt_slice actor_id, const char *field, qvt_error *error);

/* ---- the rest of a request ---- */

QVT_MUST_CHECK qvt_status validate_address(qvt_slice address, const char *field, qvt_error *error);
QVT_MUST_CHECK qvt_status validate_port(uint32_t port, const char *field, qvt_error *error);

/* For a name or text that a write stores. It must have no blank, line end or byte-order mark at its ends, because
 * nobody sees these and they make it another name. Reads accept them, because records of earlier versions may have
 * them. */
QVT_MUST_CHECK qvt_status validate_ends(qvt_slice text, const char *field, qvt_error *error);

/* As validate_ends, and the name must not be in quotes. Docker keeps the quotes of ID="a" in an env file. */
QVT_MUST_CHECK qvt_status validate_bare(qvt_slice name, const char *field, qvt_error *error);

/* The limits of the other names that a silo registers. Every find carries the silo's region and zone. A description is
 * a shard group, the name of an assembly, or a build id that tells no builds of a service apart. */
enum { PLACE_NAME_MAX = 256, DESCRIPTION_MAX = 4096 };

/* A region or a zone has at most PLACE_NAME_MAX bytes, and is bare (validate_bare). It may be empty. */
QVT_MUST_CHECK qvt_status validate_place(qvt_slice name, const char *field, qvt_error *error);

/* At most DESCRIPTION_MAX bytes. */
QVT_MUST_CHECK qvt_status validate_description(qvt_slice text, const char *field, qvt_error *error);

/* The same for a field of the actor type's entry in a map; the path is then map[actor type].field. */
QVT_MUST_CHECK qvt_status validate_type_description(const char *actor_type, qvt_slice text, const char *map,
                                                    const char *field, qvt_error *error);

/* A list has at most max entries; `things` names them, such as "steps". */
QVT_MUST_CHECK qvt_status validate_count(size_t count, uint32_t max, const char *things, const char *field,
                                         qvt_error *error);

/* The same for the labels and the actor types of a silo. The message names the flag that sets the limit. */
QVT_MUST_CHECK qvt_status validate_label_count(size_t count, const struct cluster_limits *limits, const char *field,
                                               qvt_error *error);
QVT_MUST_CHECK qvt_status validate_type_count(size_t count, const struct cluster_limits *limits, const char *field,
                                              qvt_error *error);

/* The name of an actor type that a write keeps has at most max bytes, and is bare (validate_bare). */
QVT_MUST_CHECK qvt_status validate_new_type(qvt_slice actor_type, uint32_t max, const char *field, qvt_error *error);

/* A silo's registration has at most max bytes. */
QVT_MUST_CHECK qvt_status validate_registration_size(size_t bytes, uint32_t max, qvt_error *error);

/* Key 1 to max bytes, value at most max bytes, of UTF-8. */
QVT_MUST_CHECK qvt_status validate_label(qvt_slice key, qvt_slice value, uint32_t max, const char *field,
                                         qvt_error *error);

QVT_MUST_CHECK qvt_status validate_version(const char *text, const char *field, qvt_error *error);

/* An actor type and a version that parses; the path is then field[actor type].version. */
QVT_MUST_CHECK qvt_status validate_type_version(const char *actor_type, qvt_slice version, const char *field,
                                                qvt_error *error);

/* who and why (at most 1024 bytes), request_id (at most 128) and if_match (at most 128): UTF-8. */
QVT_MUST_CHECK qvt_status validate_text(const char *text, size_t max, const char *field, qvt_error *error);

#endif

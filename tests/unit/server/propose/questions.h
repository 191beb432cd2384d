/* What the service asks of a mirror, answered as one text. */
#ifndef QVT_TESTS_UNIT_SERVER_PROPOSE_QUESTIONS_H
#define QVT_TESTS_UNIT_SERVER_PROPOSE_QUESTIONS_H

#include "server/mirror/mirror.h"

/* The ids that a find with this type and version ("": none) answers, best first, as `a b c`. */
void ask_find(const struct mirror *mirror, const char *actor_type, const char *version, char *out, size_t cap);

/* The ids of a list of capabilities, in its order, as `a b c`. */
void ask_capable(const struct mirror *mirror, char *out, size_t cap);

#endif

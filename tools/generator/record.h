/* What the encoder and the reader of a record share: the messages that it holds, and the fields that they may have. */
#ifndef QVT_TOOLS_GENERATOR_RECORD_H
#define QVT_TOOLS_GENERATOR_RECORD_H

#include "tools/generator/model.h"
#include "tools/generator/set.h"

/* Adds the message and all that it holds, however deep. The message may be NULL. */
void record_collect(struct arena *arena, struct set *messages, const struct model_message *message);

/* Returns the message with this name, or NULL. Reports an error if it is missing, and for each field that a record
 * cannot have. The errors name the option ("encode") and what it writes ("encoder"). */
const struct model_message *record_check(struct model *model, const char *full_name, const char *option,
                                         const char *product);

#endif

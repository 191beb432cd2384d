/* Refuses schemas that the emitters cannot express: groups, clashing names, and duplicate routes. */
#ifndef QVT_TOOLS_GENERATOR_MODEL_CHECK_H
#define QVT_TOOLS_GENERATOR_MODEL_CHECK_H

#include "tools/generator/model.h"

/* Reports each fault of the file with model_error. The model must have the file's types and services. */
void model_check_file(struct model *model, const struct model_file *file);

#endif

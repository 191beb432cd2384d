/* The parts of an OpenAPI document. */
#ifndef QVT_TOOLS_GENERATOR_EMIT_OPENAPI_H
#define QVT_TOOLS_GENERATOR_EMIT_OPENAPI_H

#include "tools/generator/emit.h"
#include "tools/generator/set.h"

struct openapi {
    struct emit *emit;
    struct buf *out;
    /* What the document refers to, in the order in which it was met. */
    struct set messages;
    struct set enums;
};

/* `"paths": {…},` of every service of the files to generate. */
void openapi_paths(struct openapi *doc);

/* `"components": {…}`, and all that the schemas refer to in turn. */
void openapi_schemas(struct openapi *doc);

/* The schema of one field's value, in braces: a reference, or the JSON form of a scalar, list or map, with the comment. */
void openapi_field(struct openapi *doc, const struct model_field *field, const char *comment);

/* `{"$ref": …}`; the message's schema will be written. Well-known types are written in place. */
void openapi_message(struct openapi *doc, const struct model_message *message);

/* The comment, with the JSON names of fields, as the member `name`, behind a comma and `indent`; nothing when it is empty. */
void openapi_comment(struct openapi *doc, const char *indent, const char *name, const char *comment);

#endif

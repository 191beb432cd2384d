/* Turns protoc's request into a response: parses the parameters, builds the model and runs the emitters. */
#ifndef QVT_TOOLS_GENERATOR_GENERATE_H
#define QVT_TOOLS_GENERATOR_GENERATE_H

#include <stdbool.h>

#include "base/buf.h"
#include "google/protobuf/compiler/plugin.pb-c.h"

/* Appends the encoded CodeGeneratorResponse. If the request has faults, prints them to stderr and returns false. */
bool generate(struct buf *response, const Google__Protobuf__Compiler__CodeGeneratorRequest *request);

#endif

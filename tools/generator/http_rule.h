/* The HTTP routes of a method, from its option google.api.http. */
#ifndef QVT_TOOLS_GENERATOR_HTTP_RULE_H
#define QVT_TOOLS_GENERATOR_HTTP_RULE_H

#include "tools/generator/model.h"

/* The number of the option in MethodOptions (google/api/annotations.proto). */
enum { HTTP_RULE_OPTION = 72295728 };

/* Fills method->routes. proto->options must not be NULL. Faults go to model_error. */
void http_rule_add_routes(struct model *model, struct model_method *method,
                          const Google__Protobuf__MethodDescriptorProto *proto);

#endif

/* Whole messages as JSON, one a line, or as YAML. */
#ifndef QVT_QVTCTL_CLI_OUTPUT_JSON_H
#define QVT_QVTCTL_CLI_OUTPUT_JSON_H

#include <protobuf-c/protobuf-c.h>

#include "qvtctl/cli/command.h"
#include "json/type.h"

/* Lets the functions below print YAML from now on. */
void json_output_as_yaml(void);

/* Prints the message of that type; an error goes to stderr. */
enum exit_code json_output(const struct json_message_type *type, const ProtobufCMessage *message);

/* Prints an object of texts: names and values by turns, and NULL behind them. A value that is NULL is left out. */
enum exit_code json_output_texts(const char *const *pairs);

#endif

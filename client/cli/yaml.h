/* JSON as people read it: YAML in block style. */
#ifndef QVT_CLIENT_CLI_YAML_H
#define QVT_CLIENT_CLI_YAML_H

#include <stdio.h>

#include "qvt/slice.h"

/* Prints an object as json/writer.h writes it, without blanks between the tokens. */
void yaml_print(qvt_slice json, FILE *out);

#endif

/* How protobuf names become C names: ours, protobuf-c's and nanopb's. All results live in the arena. */
#ifndef QVT_TOOLS_GENERATOR_NAMES_H
#define QVT_TOOLS_GENERATOR_NAMES_H

#include "base/arena.h"

/* "quark.version.v1.HTTPRule" → "quark_version_v1_http_rule": the prefix of everything this generator emits. */
char *names_snake(struct arena *arena, const char *full_name);

/* "silo.json" → "SILO_JSON", for header guards and constants. Each character other than a letter or digit becomes `_`.
 * A name that would begin with a digit gets a leading `_`. */
char *names_constant(struct arena *arena, const char *text);

/* Like names_constant, but in lower case: "a-b/3d_proto" → "a_b_3d_proto". */
char *names_symbol(struct arena *arena, const char *text);

/* protobuf-c: "quark.version.v1.SiloInfo" → "Quark__Version__V1__SiloInfo". */
char *names_c_type(struct arena *arena, const char *full_name);

/* protobuf-c: "quark.version.v1.SiloInfo" → "quark__version__v1__silo_info". */
char *names_c_lower(struct arena *arena, const char *full_name);

/* protobuf-c's member for a field is the name in lower case. A keyword of C or C++ gets a trailing `_`. */
char *names_c_field(struct arena *arena, const char *name);

/* nanopb: "quark.version.v1.SiloInfo" → "quark_version_v1_SiloInfo". */
char *names_nanopb_type(struct arena *arena, const char *full_name);

/* "quark/version/v1/silo.proto" and ".json.h" → "quark/version/v1/silo.json.h". */
char *names_file(struct arena *arena, const char *proto, const char *suffix);

/* Appends `_` if the name is a keyword of C or C++, a macro such as `linux`, or `admit`, which every service has as a
 * member. Other names stay as they are. */
char *names_member(struct arena *arena, const char *name);

#endif

/* What the generator knows about its input files, after it has resolved their names, made C names and checked them.
 *
 * 1. Everything lives in one arena and is read-only once model_build returned.
 * 2. Messages, enums and services of a file are in order of declaration. A nested type follows its parent.
 * 3. Only the files to generate have comments and lines. In other files, they are "" and 0. */
#ifndef QVT_TOOLS_GENERATOR_MODEL_H
#define QVT_TOOLS_GENERATOR_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "google/protobuf/compiler/plugin.pb-c.h"
#include "qvt/status.h"

/* The numbers of FieldDescriptorProto.Type. */
enum model_type {
    TYPE_DOUBLE = 1,
    TYPE_FLOAT = 2,
    TYPE_INT64 = 3,
    TYPE_UINT64 = 4,
    TYPE_INT32 = 5,
    TYPE_FIXED64 = 6,
    TYPE_FIXED32 = 7,
    TYPE_BOOL = 8,
    TYPE_STRING = 9,
    TYPE_GROUP = 10,
    TYPE_MESSAGE = 11,
    TYPE_BYTES = 12,
    TYPE_UINT32 = 13,
    TYPE_ENUM = 14,
    TYPE_SFIXED32 = 15,
    TYPE_SFIXED64 = 16,
    TYPE_SINT32 = 17,
    TYPE_SINT64 = 18,
};

/* How protobuf-c shows that a singular field is present. */
enum model_presence {
    PRESENCE_NONE,    /* proto3 scalar: absent is the default value */
    PRESENCE_POINTER, /* message, proto2 string: NULL */
    PRESENCE_HAS,     /* proto2 optional scalar: has_x */
    PRESENCE_CASE,    /* member of a oneof, proto3 `optional` included: the case enum */
    PRESENCE_ALWAYS,  /* proto2 required */
};

struct model_file;
struct model_message;
struct model_enum;
struct model_oneof;
struct model_method;
struct model_service;

struct model_field {
    const char *name;
    const char *json_name;
    const char *c_name;
    int32_t number;
    enum model_type type;
    enum model_presence presence;
    bool repeated;    /* true for maps too */
    bool is_map;      /* `message` is then the map's entry, with the fields key and value */
    bool is_optional; /* the field is declared with the keyword `optional` */
    const struct model_message *parent;
    const struct model_message *message;  /* set for TYPE_MESSAGE */
    const struct model_enum *enumeration; /* set for TYPE_ENUM */
    const struct model_oneof *oneof;      /* NULL outside a oneof; also set for proto3 `optional` */
    const char *comment;
    int line;
};

struct model_oneof {
    const char *name;
    const char *case_member; /* "value_case" */
    bool synthetic;          /* protoc made this oneof for a proto3 `optional` field */
};

struct model_message {
    const char *full_name;
    const char *name;
    const Google__Protobuf__DescriptorProto *proto;
    const struct model_file *file;
    const struct model_message *parent; /* NULL unless the type is nested */
    const char *snake;
    const char *c_type;
    const char *c_lower;
    const char *nanopb_type;
    bool map_entry;
    struct model_field *fields;
    size_t field_count;
    struct model_oneof *oneofs;
    size_t oneof_count;
    const char *comment;
    int line;
};

struct model_enum_value {
    const char *name;
    int32_t number;
    const char *comment;
};

struct model_enum {
    const char *full_name;
    const char *name;
    const struct model_file *file;
    const char *c_type;
    const char *c_lower;
    struct model_enum_value *values;
    size_t value_count;
    const char *comment;
    int line;
};

/* One segment of a route's path is either a literal or a capture. */
struct model_segment {
    const char *literal;    /* NULL for a capture */
    const char *field_path; /* the captured field, such as "silo_id" or "silo.silo_id"; NULL for a literal */
    const struct model_field *field;
};

struct model_route {
    const char *verb; /* "GET" */
    const char *text; /* the template as written */
    struct model_segment *segments;
    size_t segment_count;
    const char *body; /* "*", a field's name, or "" */
    const struct model_field *body_field;
    const struct model_method *method;
    bool is_additional;
};

struct model_method {
    const char *name;
    const char *snake;
    const char *member; /* `snake`, escaped so that it can name a C member */
    const struct model_service *service;
    const struct model_message *input;
    const struct model_message *output;
    bool client_streaming;
    bool server_streaming;
    int idempotency; /* MethodOptions.IdempotencyLevel */
    bool deprecated;
    size_t index;
    struct model_route *routes;
    size_t route_count;
    const char *comment;
    int line;
    int http_line;
};

struct model_service {
    const char *full_name;
    const char *name;
    const struct model_file *file;
    const char *snake;
    const char *upper; /* prefix of constants */
    struct model_method *methods;
    size_t method_count;
    const char *comment;
    int line;
};

struct model_file {
    const char *name;
    const char *package;
    bool proto3;
    bool generate;
    const Google__Protobuf__FileDescriptorProto *proto;
    struct model_message *messages;
    size_t message_count;
    struct model_enum *enums;
    size_t enum_count;
    struct model_service *services;
    size_t service_count;
};

struct model {
    struct arena *arena;
    bool with_json; /* read HTTP routes, and refuse what has no JSON form here */
    struct model_file *files;
    size_t file_count;
    size_t error_count;
};

/* Builds and checks the model. Prints each fault of the input as `file:line: error: …`, and counts it in error_count.
 * The request must outlive the model. The caller sets with_json first, and this function sets all other members. */
void model_build(struct model *model, struct arena *arena,
                 const Google__Protobuf__Compiler__CodeGeneratorRequest *request);

/* Prints one fault and counts it. line 0: the file as a whole. */
void model_error(struct model *model, const struct model_file *file, int line, const char *format, ...)
    QVT_PRINTF(4, 5);

/* Both return NULL if no type has this name. The name may start with a dot. */
const struct model_message *model_find_message(const struct model *model, const char *full_name);
const struct model_enum *model_find_enum(const struct model *model, const char *full_name);

/* Finds a field by its name in the .proto file. Returns NULL if there is none. */
const struct model_field *model_find_field(const struct model_message *message, const char *name, size_t len);

/* Returns the fields in the order of their numbers. The array lives in the arena. */
const struct model_field **model_sort_fields(struct arena *arena, const struct model_message *message);

/* The type of the field, or of its elements, as a .proto file spells it. Messages and enums get their full names. */
const char *model_type_name(const struct model_field *field);

/* The message type of the field, or of the values if the field is a map. NULL if that type is not a message. */
const struct model_message *model_held_message(const struct model_field *field);

/* Whether the field's comment begins with these words, such as "Output only". */
bool model_is_marked(const struct model_field *field, const char *mark);

/* Whether the message is one of those google.protobuf types that JSON writes in a form of their own. */
bool model_is_well_known(const struct model_message *message);

#endif

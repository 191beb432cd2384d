#include "tools/generator/emit_openapi.h"

#include <ctype.h>
#include <string.h>

#include "tools/generator/text.h"

/* The members of a schema, without braces. */
static const char *scalar_schema(enum model_type type)
{
    switch (type) {
    case TYPE_DOUBLE: return "\"type\": \"number\", \"format\": \"double\"";
    case TYPE_FLOAT: return "\"type\": \"number\", \"format\": \"float\"";
    case TYPE_INT64:
    case TYPE_SFIXED64:
    case TYPE_SINT64: return "\"type\": \"string\", \"format\": \"int64\"";
    case TYPE_UINT64:
    case TYPE_FIXED64: return "\"type\": \"string\", \"format\": \"uint64\"";
    case TYPE_INT32:
    case TYPE_SFIXED32:
    case TYPE_SINT32: return "\"type\": \"integer\", \"format\": \"int32\"";
    case TYPE_UINT32:
    case TYPE_FIXED32: return "\"type\": \"integer\", \"format\": \"int64\", \"minimum\": 0, \"maximum\": 4294967295";
    case TYPE_BOOL: return "\"type\": \"boolean\"";
    case TYPE_BYTES: return "\"type\": \"string\", \"format\": \"byte\"";
    default: return "\"type\": \"string\"";
    }
}

static const char *well_known_schema(struct openapi *doc, const struct model_message *message)
{
    static const struct {
        const char *name;
        const char *schema;
    } schemas[] = {
        {"Timestamp", "\"type\": \"string\", \"format\": \"date-time\""},
        {"Duration", "\"type\": \"string\", \"pattern\": \"^-?[0-9]+(\\\\.[0-9]{1,9})?s$\", \"example\": \"1.5s\""},
        {"FieldMask", "\"type\": \"string\", \"description\": \"Field names joined by commas.\""},
        {"Any",
         "\"type\": \"object\", \"properties\": {\"@type\": {\"type\": \"string\"}}, \"additionalProperties\": true"},
        {"Empty", "\"type\": \"object\""},
    };
    for (size_t i = 0; i < sizeof(schemas) / sizeof(schemas[0]); i++) {
        if (strcmp(schemas[i].name, message->name) == 0) {
            return schemas[i].schema;
        }
    }
    /* The others are wrappers of one value. */
    return text_format(doc->emit->arena, "%s, \"nullable\": true", scalar_schema(message->fields[0].type));
}

void openapi_message(struct openapi *doc, const struct model_message *message)
{
    if (model_is_well_known(message)) {
        text_add(doc->out, "{%s}", well_known_schema(doc, message));
        return;
    }
    (void)set_add(doc->emit->arena, &doc->messages, message);
    text_add(doc->out, "{\"$ref\": \"#/components/schemas/%s\"}", message->full_name);
}

static void write_value(struct openapi *doc, const struct model_field *field)
{
    if (field->message != NULL) {
        openapi_message(doc, field->message);
    } else if (field->enumeration != NULL) {
        (void)set_add(doc->emit->arena, &doc->enums, field->enumeration);
        text_add(doc->out, "{\"$ref\": \"#/components/schemas/%s\"}", field->enumeration->full_name);
    } else {
        text_add(doc->out, "{%s}", scalar_schema(field->type));
    }
}

/* Comments name fields between backticks, as the .proto file spells them: `silo_id`. In JSON, it is `siloId`. */
static const char *spell_as_json(struct openapi *doc, const char *comment)
{
    char *text = text_format(doc->emit->arena, "%s", comment);
    char *out = text;
    bool is_quoted = false;
    for (const char *at = comment; *at != '\0'; at++) {
        is_quoted = is_quoted != (*at == '`');
        bool is_joint = is_quoted && *at == '_' && islower((unsigned char)at[1]);
        at += is_joint ? 1 : 0;
        *out++ = is_joint ? (char)toupper((unsigned char)*at) : *at;
    }
    *out = '\0';
    return text;
}

void openapi_comment(struct openapi *doc, const char *indent, const char *name, const char *comment)
{
    if (*comment != '\0') {
        text_add(doc->out, ",%s\"%s\": ", indent, name);
        text_json_literal(doc->out, spell_as_json(doc, comment));
    }
}

void openapi_field(struct openapi *doc, const struct model_field *field, const char *comment)
{
    bool refers = field->enumeration != NULL || field->message != NULL;
    if (field->is_map) {
        text_raw(doc->out, "{\"type\": \"object\", \"additionalProperties\": ");
        write_value(doc, &field->message->fields[1]);
    } else if (field->repeated) {
        text_raw(doc->out, "{\"type\": \"array\", \"items\": ");
        write_value(doc, field);
    } else if (refers && *comment != '\0') {
        /* Beside $ref nothing else counts, so that the description needs a schema around it. */
        text_raw(doc->out, "{\"allOf\": [");
        write_value(doc, field);
        text_raw(doc->out, "]");
    } else if (refers) {
        write_value(doc, field);
        return;
    } else {
        text_add(doc->out, "{%s", scalar_schema(field->type));
    }
    openapi_comment(doc, " ", "description", comment);
    text_raw(doc->out, "}");
}

static void write_message(struct openapi *doc, const struct model_message *message)
{
    text_add(doc->out, "      \"%s\": {\n        \"type\": \"object\"", message->full_name);
    openapi_comment(doc, "\n        ", "description", message->comment);
    text_raw(doc->out, message->field_count == 0 ? "\n      }" : ",\n        \"properties\": {\n");
    for (size_t i = 0; i < message->field_count; i++) {
        text_raw(doc->out, "          ");
        text_json_literal(doc->out, message->fields[i].json_name);
        text_raw(doc->out, ": ");
        openapi_field(doc, &message->fields[i], message->fields[i].comment);
        text_raw(doc->out, i + 1 < message->field_count ? ",\n" : "\n        }\n      }");
    }
}

static void add_value_comments(struct openapi *doc, const struct model_enum *enumeration)
{
    struct buf text = BUF_INIT;
    text_raw(&text, enumeration->comment);
    for (size_t i = 0; i < enumeration->value_count; i++) {
        if (*enumeration->values[i].comment != '\0') {
            text_add(&text, "%s%s: %s", text.len > 0 ? "\n" : "", enumeration->values[i].name,
                     enumeration->values[i].comment);
        }
    }
    text_add(&text, "%c", '\0');
    openapi_comment(doc, "\n        ", "description", (const char *)text.data);
    buf_deinit(&text);
}

static void write_enum(struct openapi *doc, const struct model_enum *enumeration)
{
    text_add(doc->out, "      \"%s\": {\n        \"type\": \"string\",\n        \"enum\": [", enumeration->full_name);
    for (size_t i = 0; i < enumeration->value_count; i++) {
        text_add(doc->out, "%s\"%s\"", i == 0 ? "" : ", ", enumeration->values[i].name);
    }
    text_raw(doc->out, "]");
    add_value_comments(doc, enumeration);
    text_raw(doc->out, "\n      }");
}

void openapi_schemas(struct openapi *doc)
{
    text_raw(doc->out, "  \"components\": {\n    \"securitySchemes\": {\n"
                       "      \"token\": {\"type\": \"http\", \"scheme\": \"bearer\"}\n    },\n    \"schemas\": {\n");
    for (size_t i = 0; i < doc->messages.count; i++) {
        write_message(doc, doc->messages.items[i]);
        text_raw(doc->out, ",\n");
    }
    for (size_t i = 0; i < doc->enums.count; i++) {
        write_enum(doc, doc->enums.items[i]);
        text_raw(doc->out, ",\n");
    }
    text_raw(
        doc->out,
        "      \"google.rpc.Status\": {\n        \"type\": \"object\",\n"
        "        \"description\": \"The error of a call.\",\n        \"properties\": {\n"
        "          \"code\": {\"type\": \"integer\", \"format\": \"int32\", \"description\": \"A google.rpc.Code.\"},\n"
        "          \"message\": {\"type\": \"string\", \"description\": \"For people.\"},\n"
        "          \"details\": {\"type\": \"array\", \"items\": {\"type\": \"object\", \"properties\": "
        "{\"@type\": {\"type\": \"string\"}}, \"additionalProperties\": true}, \"description\": "
        "\"google.rpc.ErrorInfo, "
        "BadRequest, RetryInfo.\"}\n        }\n      }\n    }\n  }\n");
}

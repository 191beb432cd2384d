/* <proto>.contract.h: the fingerprint of each service, for QVT_ACTOR_TYPE_CONTRACT. The header needs only stdint.h.
 *
 * A fingerprint is the hash of the service's contract in a canonical text. Silos compare fingerprints to see whether
 * they have the same contract. The text has only what is on the wire. It leaves out comments, options, defaults, files,
 * and the order of declaration.
 *
 *     qvt contract 1
 *     service shop.v1.Orders
 *       Follow shop.v1.OrderRef shop.v1.Event server
 *     message shop.v1.OrderRef
 *       1 id string
 *       2 parts repeated shop.v1.Part
 *     enum shop.v1.Part
 *       0 PART_UNSPECIFIED
 *
 * Lines end with a line feed. The text has three parts:
 *
 * 1. The methods, in byte order of their names. Each has its name, input, output and one of unary, client, server and
 *    bidi.
 * 2. Every message that the methods reach, in byte order of full names. Its fields follow in order of their numbers.
 *    Each has its number, its name, a label if one applies, and its type. The labels are `optional` (with presence),
 *    `required`, `repeated`, `map` and `oneof NAME`. A type is written as in a .proto file, a message or enum by its
 *    full name, and a map as `KEY VALUE`.
 * 3. Every enum that the methods reach, in byte order of full names. Its values are sorted by number, then by name.
 *
 * The fingerprint is XXH64 of these bytes with seed 0. A hash of 0 becomes 1, because 0 means "no fingerprint". */
#include <inttypes.h>
#include <string.h>

#include <xxhash.h>

#include "tools/generator/emit.h"
#include "tools/generator/set.h"
#include "tools/generator/text.h"

/* The messages and enums that a service uses, directly or through fields. */
struct reach {
    struct arena *arena;
    struct set messages;
    struct set enums;
};

/* The entry of a map does not count as a message, but its value does. */
static void reach_message(struct reach *reach, const struct model_message *message)
{
    if (!message->map_entry && !set_add(reach->arena, &reach->messages, message)) {
        return;
    }

    for (size_t i = 0; i < message->field_count; i++) {
        const struct model_field *field = &message->fields[i];
        if (field->enumeration != NULL) {
            (void)set_add(reach->arena, &reach->enums, field->enumeration);
        }
        if (field->message != NULL) {
            reach_message(reach, field->message);
        }
    }
}

/* The structs of messages, enums and methods all have the name to sort by as their first member. */
static int compare_names(const void *a, const void *b)
{
    const char *const *const *left = a, *const *const *right = b;
    return strcmp(**left, **right);
}

static int compare_values(const void *a, const void *b)
{
    const struct model_enum_value *const *left = a, *const *right = b;
    if ((*left)->number != (*right)->number) {
        return (*left)->number < (*right)->number ? -1 : 1;
    }
    return strcmp((*left)->name, (*right)->name);
}

/* In proto2, every singular scalar has presence. Unless it is required, it gets the label of proto3's `optional`. */
static void write_label(struct buf *out, const struct model_field *field)
{
    if (field->oneof != NULL && !field->oneof->synthetic) {
        text_add(out, " oneof %s", field->oneof->name);
    } else if (field->repeated) {
        text_raw(out, field->is_map ? " map" : " repeated");
    } else if (field->presence == PRESENCE_ALWAYS) {
        text_raw(out, " required");
    } else if (field->message == NULL && field->presence != PRESENCE_NONE) {
        text_raw(out, " optional");
    }
}

static void write_field(struct buf *out, const struct model_field *field)
{
    text_add(out, "  %d %s", (int)field->number, field->name);
    write_label(out, field);
    if (field->is_map) {
        const struct model_message *entry = field->message;
        text_add(out, " %s %s\n", model_type_name(&entry->fields[0]), model_type_name(&entry->fields[1]));
    } else {
        text_add(out, " %s\n", model_type_name(field));
    }
}

static void write_message(struct buf *out, struct arena *arena, const struct model_message *message)
{
    const struct model_field **fields = model_sort_fields(arena, message);
    text_add(out, "message %s\n", message->full_name);
    for (size_t i = 0; i < message->field_count; i++) {
        write_field(out, fields[i]);
    }
}

static void write_enum(struct buf *out, struct arena *arena, const struct model_enum *enumeration)
{
    struct set values = {0};
    for (size_t i = 0; i < enumeration->value_count; i++) {
        (void)set_add(arena, &values, &enumeration->values[i]);
    }
    set_sort(&values, compare_values);

    text_add(out, "enum %s\n", enumeration->full_name);
    for (size_t i = 0; i < values.count; i++) {
        const struct model_enum_value *value = values.items[i];
        text_add(out, "  %d %s\n", (int)value->number, value->name);
    }
}

static const char *kind_of(const struct model_method *method)
{
    if (method->client_streaming) {
        return method->server_streaming ? "bidi" : "client";
    }
    return method->server_streaming ? "server" : "unary";
}

static void write_service(struct buf *out, struct arena *arena, const struct model_service *service)
{
    struct set methods = {0};
    for (size_t i = 0; i < service->method_count; i++) {
        (void)set_add(arena, &methods, &service->methods[i]);
    }
    set_sort(&methods, compare_names);

    text_add(out, "qvt contract 1\nservice %s\n", service->full_name);
    for (size_t i = 0; i < methods.count; i++) {
        const struct model_method *method = methods.items[i];
        text_add(out, "  %s %s %s %s\n", method->name, method->input->full_name, method->output->full_name,
                 kind_of(method));
    }
}

static void write_contract(struct buf *out, struct arena *arena, const struct model_service *service)
{
    struct reach reach = {.arena = arena};
    for (size_t i = 0; i < service->method_count; i++) {
        reach_message(&reach, service->methods[i].input);
        reach_message(&reach, service->methods[i].output);
    }
    set_sort(&reach.messages, compare_names);
    set_sort(&reach.enums, compare_names);

    write_service(out, arena, service);
    for (size_t i = 0; i < reach.messages.count; i++) {
        write_message(out, arena, reach.messages.items[i]);
    }
    for (size_t i = 0; i < reach.enums.count; i++) {
        write_enum(out, arena, reach.enums.items[i]);
    }
}

static uint64_t fingerprint_of(struct arena *arena, const struct model_service *service)
{
    struct buf text = BUF_INIT;
    write_contract(&text, arena, service);
    uint64_t fingerprint = XXH64(text.data, text.len, 0);
    buf_deinit(&text);
    return fingerprint != 0 ? fingerprint : 1;
}

void emit_contract(struct emit *emit, const struct model_file *file)
{
    if (file->service_count == 0) {
        return;
    }

    struct buf *header =
        emit_open_header(emit, file, "contract", "What the services' contracts amount to.", "#include <stdint.h>\n");
    for (size_t i = 0; i < file->service_count; i++) {
        const struct model_service *service = &file->services[i];
        text_add(header, "/* %s: changes with its methods, and with their messages' fields and enums. */\n",
                 service->full_name);
        text_add(header, "#define %s_CONTRACT_FINGERPRINT UINT64_C(0x%016" PRIx64 ")\n\n", service->upper,
                 fingerprint_of(emit->arena, service));
    }
    emit_close_header(header);
}

#include "tools/generator/model_check.h"

#include <string.h>

#include "tools/generator/names.h"
#include "tools/generator/text.h"

static void check_field(struct model *model, const struct model_field *field)
{
    const struct model_message *message = field->parent;
    if (field->type == TYPE_GROUP) {
        model_error(model, message->file, field->line, "%s.%s: groups are not supported", message->full_name,
                    field->name);
        return;
    }
    if (field->message != NULL && strcmp(field->message->file->name, "google/protobuf/struct.proto") == 0) {
        model_error(model, message->file, field->line, "%s.%s: %s is not supported", message->full_name, field->name,
                    field->message->full_name);
    }

    for (const struct model_field *other = message->fields; other < field; other++) {
        if (strcmp(other->c_name, field->c_name) == 0) {
            model_error(model, message->file, field->line, "%s: fields \"%s\" and \"%s\" have the same name in C",
                        message->full_name, other->name, field->name);
        }
        if (strcmp(other->json_name, field->json_name) == 0 || strcmp(other->name, field->json_name) == 0 ||
            strcmp(other->json_name, field->name) == 0) {
            model_error(model, message->file, field->line, "%s: fields \"%s\" and \"%s\" have the same name in JSON",
                        message->full_name, other->name, field->name);
        }
    }
}

/* The second member that protobuf-c makes for the field: its count or its flag. NULL if there is none. */
static const char *second_member(struct arena *arena, const struct model_field *field)
{
    if (field->repeated) {
        return text_format(arena, "n_%s", field->c_name);
    }
    if (field->presence == PRESENCE_HAS) {
        return text_format(arena, "has_%s", field->c_name);
    }
    return NULL;
}

/* Whether protobuf-c adds a member with this name to the message's struct, or fails to escape it as a keyword. */
static bool is_reserved_member(struct arena *arena, const struct model_message *message, const char *name)
{
    if (strcmp(name, "base") == 0 || strcmp(name, "restrict") == 0) {
        return true;
    }

    for (size_t i = 0; i < message->oneof_count; i++) {
        if (strcmp(message->oneofs[i].case_member, name) == 0) {
            return true;
        }
    }

    for (size_t i = 0; i < message->field_count; i++) {
        const char *second = second_member(arena, &message->fields[i]);
        if (second != NULL && strcmp(second, name) == 0) {
            return true;
        }
    }
    return false;
}

static void check_members(struct model *model, const struct model_field *field)
{
    const struct model_message *message = field->parent;
    if (is_reserved_member(model->arena, message, field->c_name)) {
        model_error(model, message->file, field->line,
                    "%s.%s: protobuf-c cannot have this field, because \"%s\" means something else in its struct",
                    message->full_name, field->name, field->c_name);
    }
}

/* protobuf-c has an enum KindCase for `oneof kind`. A nested type may have that name too. */
static void check_cases(struct model *model, const struct model_message *message)
{
    const struct model_message *parent = message->parent;
    for (size_t i = 0; parent != NULL && i < parent->oneof_count; i++) {
        const char *name = text_format(model->arena, "%s.%s_case", parent->full_name, parent->oneofs[i].name);
        if (strcmp(names_c_type(model->arena, name), message->c_type) == 0) {
            model_error(model, message->file, message->line, "%s and the cases of oneof \"%s\" have the same name in C",
                        message->full_name, parent->oneofs[i].name);
        }
    }
}

static void check_messages(struct model *model, const struct model_file *file)
{
    for (size_t i = 0; i < file->message_count; i++) {
        const struct model_message *message = &file->messages[i];
        for (size_t j = 0; j < message->field_count && !message->map_entry; j++) {
            check_field(model, &message->fields[j]);
            check_members(model, &message->fields[j]);
        }
        check_cases(model, message);

        for (size_t j = 0; j < i; j++) {
            if (strcmp(file->messages[j].snake, message->snake) == 0 ||
                strcmp(file->messages[j].c_type, message->c_type) == 0) {
                model_error(model, file, message->line, "%s and %s have the same name in C",
                            file->messages[j].full_name, message->full_name);
            }
        }
    }
}

static bool same_route(const struct model_route *a, const struct model_route *b)
{
    if (strcmp(a->verb, b->verb) != 0 || a->segment_count != b->segment_count) {
        return false;
    }

    for (size_t i = 0; i < a->segment_count; i++) {
        const char *left = a->segments[i].literal;
        const char *right = b->segments[i].literal;
        if ((left == NULL) != (right == NULL) || (left != NULL && strcmp(left, right) != 0)) {
            return false;
        }
    }
    return true;
}

/* Reports each route of `method` that repeats an earlier route, of this method or of an earlier one. */
static void check_routes(struct model *model, const struct model_service *service, const struct model_method *method)
{
    for (size_t i = 0; i < method->route_count; i++) {
        for (size_t j = 0; j <= method->index; j++) {
            const struct model_method *other = &service->methods[j];
            size_t limit = other == method ? i : other->route_count;
            for (size_t k = 0; k < limit; k++) {
                if (same_route(&method->routes[i], &other->routes[k])) {
                    model_error(model, service->file, method->http_line, "%s: path \"%s\" is taken by %s", method->name,
                                method->routes[i].text, other->name);
                }
            }
        }
    }
}

static void check_services(struct model *model, const struct model_file *file)
{
    for (size_t i = 0; i < file->service_count; i++) {
        const struct model_service *service = &file->services[i];
        for (size_t j = 0; j < i; j++) {
            if (strcmp(file->services[j].snake, service->snake) == 0) {
                model_error(model, file, service->line, "services %s and %s have the same name in C",
                            file->services[j].name, service->name);
            }
        }

        for (size_t j = 0; j < service->method_count; j++) {
            const struct model_method *method = &service->methods[j];
            check_routes(model, service, method);
            for (size_t k = 0; k < j; k++) {
                if (strcmp(service->methods[k].snake, method->snake) == 0 ||
                    strcmp(service->methods[k].member, method->member) == 0) {
                    model_error(model, file, method->line, "methods %s and %s have the same name in C",
                                service->methods[k].name, method->name);
                }
            }
        }
    }
}

void model_check_file(struct model *model, const struct model_file *file)
{
    if (model->with_json) {
        if (file->message_count > 0 && model_is_well_known(&file->messages[0])) {
            model_error(model, file, 0, "this file comes with qvt and is not generated again");
        }
        check_messages(model, file);
    }
    check_services(model, file);
}

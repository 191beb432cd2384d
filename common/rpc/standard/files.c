/* The proto files that the reflection service knows.
 *
 * They stay encoded as FileDescriptorProto. Each look-up by name, symbol or extension scans their bytes, so there is
 * no index to build. Bytes that are not valid end the search in that file. Only adding a file can fail, for lack of
 * memory. */
#include "rpc/standard/files.h"

#include <stdlib.h>

#include "base/wire.h"
#include "google/protobuf/descriptor.fields.h"

/* ---- inside one encoded file ---- */

/* Messages, fields, oneofs, enums, their values, services and methods all have their name in this field. */
enum { NAME_FIELD = DESCRIPTOR_PROTO_FIELD_NAME };

/* The next field with that number; false: no more. */
static bool next_field(qvt_slice *rest, uint32_t number, struct wire_field *out)
{
    while (wire_next(rest, out)) {
        if (out->number == number) {
            return true;
        }
    }
    return false;
}

/* The first field with that number as bytes, else "". */
static qvt_slice first_bytes(qvt_slice message, uint32_t number)
{
    struct wire_field field;
    return next_field(&message, number, &field) ? field.bytes : qvt_slice_make(NULL, 0);
}

/* Removes the name and a dot from the front of the symbol: "a.b" and "a" give "b". Returns false if the symbol does
 * not begin with them. */
static bool skip_part(qvt_slice *symbol, qvt_slice name)
{
    if (symbol->len <= name.len || !qvt_slice_starts_with(*symbol, name) || symbol->data[name.len] != '.') {
        return false;
    }
    *symbol = qvt_slice_make(symbol->data + name.len + 1, symbol->len - name.len - 1);
    return true;
}

/* Whether one of the children with that number has the name. */
static bool has_child(qvt_slice parent, uint32_t number, qvt_slice name)
{
    struct wire_field child;
    while (next_field(&parent, number, &child)) {
        if (qvt_slice_equal(first_bytes(child.bytes, NAME_FIELD), name)) {
            return true;
        }
    }
    return false;
}

/* The values of an enum are named beside it, not inside (descriptor.proto, EnumValueDescriptor). */
static bool has_enum(qvt_slice parent, uint32_t number, qvt_slice symbol)
{
    struct wire_field child;
    if (has_child(parent, number, symbol)) {
        return true;
    }

    while (next_field(&parent, number, &child)) {
        if (has_child(child.bytes, ENUM_DESCRIPTOR_PROTO_FIELD_VALUE, symbol)) {
            return true;
        }
    }
    return false;
}

static bool has_method(qvt_slice file, qvt_slice symbol)
{
    struct wire_field service;
    while (next_field(&file, FILE_DESCRIPTOR_PROTO_FIELD_SERVICE, &service)) {
        qvt_slice inner = symbol;
        if (skip_part(&inner, first_bytes(service.bytes, NAME_FIELD)) &&
            has_child(service.bytes, SERVICE_DESCRIPTOR_PROTO_FIELD_METHOD, inner)) {
            return true;
        }
    }
    return false;
}

/* Whether a message in the parent has this name or declares it inside. only_messages: fields and others do not
 * count. */
static bool has_in_message(qvt_slice parent, uint32_t number, qvt_slice symbol, bool only_messages)
{
    struct wire_field child;
    while (next_field(&parent, number, &child)) {
        qvt_slice name = first_bytes(child.bytes, NAME_FIELD);
        qvt_slice inner = symbol;
        if (qvt_slice_equal(name, symbol)) {
            return true;
        }

        if (!skip_part(&inner, name)) {
            continue;
        }
        if (has_in_message(child.bytes, DESCRIPTOR_PROTO_FIELD_NESTED_TYPE, inner, only_messages) ||
            (!only_messages && (has_child(child.bytes, DESCRIPTOR_PROTO_FIELD_FIELD, inner) ||
                                has_child(child.bytes, DESCRIPTOR_PROTO_FIELD_ONEOF_DECL, inner) ||
                                has_child(child.bytes, DESCRIPTOR_PROTO_FIELD_EXTENSION, inner) ||
                                has_enum(child.bytes, DESCRIPTOR_PROTO_FIELD_ENUM_TYPE, inner)))) {
            return true;
        }
    }
    return false;
}

static bool skip_package(qvt_slice file, qvt_slice *symbol)
{
    qvt_slice package = symbols_package(file);
    return package.len == 0 || skip_part(symbol, package);
}

bool symbols_declares(qvt_slice file, qvt_slice symbol)
{
    return skip_package(file, &symbol) &&
           (has_in_message(file, FILE_DESCRIPTOR_PROTO_FIELD_MESSAGE_TYPE, symbol, false) ||
            has_child(file, FILE_DESCRIPTOR_PROTO_FIELD_SERVICE, symbol) || has_method(file, symbol) ||
            has_enum(file, FILE_DESCRIPTOR_PROTO_FIELD_ENUM_TYPE, symbol) ||
            has_child(file, FILE_DESCRIPTOR_PROTO_FIELD_EXTENSION, symbol));
}

bool symbols_declares_message(qvt_slice file, qvt_slice symbol)
{
    return skip_package(file, &symbol) && has_in_message(file, FILE_DESCRIPTOR_PROTO_FIELD_MESSAGE_TYPE, symbol, true);
}

bool symbols_next_import(qvt_slice *rest, qvt_slice *name)
{
    struct wire_field field;
    bool found = next_field(rest, FILE_DESCRIPTOR_PROTO_FIELD_DEPENDENCY, &field);
    *name = found ? field.bytes : qvt_slice_make(NULL, 0);
    return found;
}

bool symbols_next_service(qvt_slice *rest, qvt_slice *name)
{
    struct wire_field field;
    if (!next_field(rest, FILE_DESCRIPTOR_PROTO_FIELD_SERVICE, &field)) {
        *name = qvt_slice_make(NULL, 0);
        return false;
    }

    *name = first_bytes(field.bytes, NAME_FIELD);
    return true;
}

qvt_slice symbols_package(qvt_slice file)
{
    return first_bytes(file, FILE_DESCRIPTOR_PROTO_FIELD_PACKAGE);
}

static bool visit_extension(qvt_slice extension, bool (*on_extension)(void *data, qvt_slice extendee, int32_t number),
                            void *data)
{
    struct wire_field number;
    qvt_slice extendee = first_bytes(extension, FIELD_DESCRIPTOR_PROTO_FIELD_EXTENDEE);
    if (!next_field(&extension, FIELD_DESCRIPTOR_PROTO_FIELD_NUMBER, &number)) {
        return true;
    }

    /* Written with a dot in front: ".package.Type". */
    if (extendee.len > 0 && extendee.data[0] == '.') {
        extendee = qvt_slice_make(extendee.data + 1, extendee.len - 1);
    }
    return on_extension(data, extendee, (int32_t)number.value);
}

static bool each_extension(qvt_slice parent, uint32_t extensions, uint32_t messages,
                           bool (*on_extension)(void *data, qvt_slice extendee, int32_t number), void *data)
{
    struct wire_field child;
    while (wire_next(&parent, &child)) {
        if (child.number == extensions && !visit_extension(child.bytes, on_extension, data)) {
            return false;
        }
        if (child.number == messages && !each_extension(child.bytes, DESCRIPTOR_PROTO_FIELD_EXTENSION,
                                                        DESCRIPTOR_PROTO_FIELD_NESTED_TYPE, on_extension, data)) {
            return false;
        }
    }
    return true;
}

bool symbols_each_extension(qvt_slice file, bool (*on_extension)(void *data, qvt_slice extendee, int32_t number),
                            void *data)
{
    return each_extension(file, FILE_DESCRIPTOR_PROTO_FIELD_EXTENSION, FILE_DESCRIPTOR_PROTO_FIELD_MESSAGE_TYPE,
                          on_extension, data);
}

/* ---- all files ---- */

enum { CAP_MIN = 16 };

void files_deinit(struct files *files)
{
    free(files->all);
    free(files->roots);
    *files = (struct files){.all = NULL};
}

static qvt_status push(const qvt_rpc_descriptor ***list, size_t *count, size_t *cap, const qvt_rpc_descriptor *file)
{
    if (*count == *cap) {
        size_t larger = *cap == 0 ? CAP_MIN : *cap * 2;
        const qvt_rpc_descriptor **grown = realloc(*list, larger * sizeof(const qvt_rpc_descriptor *));
        if (grown == NULL) {
            return QVT_NO_MEMORY;
        }
        *list = grown;
        *cap = larger;
    }

    (*list)[(*count)++] = file;
    return QVT_OK;
}

static bool is_in(const qvt_rpc_descriptor *const *list, size_t count, const qvt_rpc_descriptor *file)
{
    for (size_t i = 0; i < count; i++) {
        if (list[i] == file) {
            return true;
        }
    }
    return false;
}

qvt_status files_add(struct files *files, const qvt_rpc_descriptor_set *set)
{
    qvt_status status = QVT_OK;
    for (size_t i = 0; i < set->count && status == QVT_OK; i++) {
        if (files_by_name(files, qvt_slice_text(set->files[i].name)) == NULL) {
            status = push(&files->all, &files->count, &files->cap, &set->files[i]);
        }
    }
    if (status != QVT_OK || set->count == 0) {
        return status;
    }

    const qvt_rpc_descriptor *root = files_by_name(files, qvt_slice_text(set->files[0].name));
    if (is_in(files->roots, files->root_count, root)) {
        return QVT_OK;
    }
    return push(&files->roots, &files->root_count, &files->root_cap, root);
}

const qvt_rpc_descriptor *files_by_name(const struct files *files, qvt_slice name)
{
    for (size_t i = 0; i < files->count; i++) {
        if (qvt_slice_equal(qvt_slice_text(files->all[i]->name), name)) {
            return files->all[i];
        }
    }
    return NULL;
}

const qvt_rpc_descriptor *files_by_symbol(const struct files *files, qvt_slice symbol)
{
    for (size_t i = 0; i < files->count; i++) {
        if (symbols_declares(files_bytes(files->all[i]), symbol)) {
            return files->all[i];
        }
    }
    return NULL;
}

bool files_have_message(const struct files *files, qvt_slice name)
{
    for (size_t i = 0; i < files->count; i++) {
        if (symbols_declares_message(files_bytes(files->all[i]), name)) {
            return true;
        }
    }
    return false;
}

struct extension_search {
    qvt_slice extendee;
    int32_t number;
    int32_t *out;
    size_t room;
    size_t count;
};

static bool is_other(void *data, qvt_slice extendee, int32_t number)
{
    const struct extension_search *search = data;
    return number != search->number || !qvt_slice_equal(extendee, search->extendee);
}

const qvt_rpc_descriptor *files_by_extension(const struct files *files, qvt_slice extendee, int32_t number)
{
    struct extension_search search = {.extendee = extendee, .number = number};
    for (size_t i = 0; i < files->count; i++) {
        if (!symbols_each_extension(files_bytes(files->all[i]), is_other, &search)) {
            return files->all[i];
        }
    }
    return NULL;
}

static bool collect(void *data, qvt_slice extendee, int32_t number)
{
    struct extension_search *search = data;
    if (qvt_slice_equal(extendee, search->extendee)) {
        if (search->count < search->room) {
            search->out[search->count] = number;
        }
        search->count++;
    }
    return true;
}

size_t files_extension_numbers(const struct files *files, qvt_slice extendee, int32_t *out, size_t room)
{
    struct extension_search search = {.extendee = extendee, .out = out, .room = room};
    for (size_t i = 0; i < files->count; i++) {
        (void)symbols_each_extension(files_bytes(files->all[i]), collect, &search);
    }
    return search.count;
}

size_t files_with_imports(const struct files *files, const qvt_rpc_descriptor *file, const qvt_rpc_descriptor **out)
{
    size_t count = 0;
    out[count++] = file;

    for (size_t i = 0; i < count; i++) {
        qvt_slice rest = files_bytes(out[i]);
        qvt_slice name;
        while (symbols_next_import(&rest, &name)) {
            const qvt_rpc_descriptor *import = files_by_name(files, name);
            if (import != NULL && !is_in(out, count, import)) {
                out[count++] = import;
            }
        }
    }
    return count;
}

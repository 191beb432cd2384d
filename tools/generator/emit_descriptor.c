/* <proto>.descriptor.{h,c}: the file and everything it imports, as data of qvt/rpc/descriptor.h. */
#include <string.h>

#include "tools/generator/emit.h"
#include "tools/generator/names.h"
#include "tools/generator/set.h"
#include "tools/generator/text.h"

enum { BYTES_PER_LINE = 24 };

static const struct model_file *find_file(const struct model *model, const char *name)
{
    for (size_t i = 0; i < model->file_count; i++) {
        if (strcmp(model->files[i].name, name) == 0) {
            return &model->files[i];
        }
    }
    return NULL;
}

/* Returns the file and all that it imports, however deep. The loop also visits the files that it adds. */
static struct set collect_imports(struct emit *emit, const struct model_file *file)
{
    struct set closure = {0};
    (void)set_add(emit->arena, &closure, file);
    for (size_t i = 0; i < closure.count; i++) {
        const Google__Protobuf__FileDescriptorProto *proto = ((const struct model_file *)closure.items[i])->proto;
        for (size_t j = 0; j < proto->n_dependency; j++) {
            const struct model_file *import = find_file(emit->model, proto->dependency[j]);
            if (import != NULL) {
                (void)set_add(emit->arena, &closure, import);
            }
        }
    }
    return closure;
}

/* Comments and positions are left out. They are most of the size, and clients of reflection do not need them. */
static void define_bytes(struct emit *emit, struct buf *out, const struct model_file *file, size_t index)
{
    Google__Protobuf__FileDescriptorProto proto = *file->proto;
    proto.source_code_info = NULL;
    size_t size = google__protobuf__file_descriptor_proto__get_packed_size(&proto);
    uint8_t *bytes = text_alloc(emit->arena, size);
    google__protobuf__file_descriptor_proto__pack(&proto, bytes);

    text_add(out, "/* %s */\nstatic const uint8_t file_%zu[] = {", file->name, index);
    for (size_t i = 0; i < size; i++) {
        text_add(out, "%s%u,", i % BYTES_PER_LINE == 0 ? "\n    " : " ", bytes[i]);
    }
    text_raw(out, "\n};\n\n");
}

void emit_descriptor(struct emit *emit, const struct model_file *file)
{
    const char *name = names_symbol(emit->arena, names_file(emit->arena, file->name, "_proto"));
    struct set closure = collect_imports(emit, file);

    struct buf *header =
        emit_open_header(emit, file, "descriptor", "The file as data.", "#include \"qvt/rpc/descriptor.h\"\n");
    text_add(header, "/* %s and what it imports. */\nextern const qvt_rpc_descriptor_set %s;\n\n", file->name, name);
    emit_close_header(header);

    struct buf *source = emit_open_source(emit, file, "descriptor", "");
    for (size_t i = 0; i < closure.count; i++) {
        define_bytes(emit, source, closure.items[i], i);
    }

    text_raw(source, "static const qvt_rpc_descriptor files[] = {\n");
    for (size_t i = 0; i < closure.count; i++) {
        text_add(source, "    {%s, file_%zu, sizeof(file_%zu)},\n",
                 text_c_quoted(emit->arena, ((const struct model_file *)closure.items[i])->name), i, i);
    }
    text_add(source, "};\n\nconst qvt_rpc_descriptor_set %s = {files, %zu};\n", name, closure.count);
}

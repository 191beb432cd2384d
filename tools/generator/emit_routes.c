/* <proto>.routes.{h,c}: the HTTP route table of a service. */
#include "tools/generator/emit.h"

#include "tools/generator/text.h"

/* Negative when a is preferred: at the first difference it has the literal. Routes of different length never meet; by their
 * length they are ordered so that this is an order. */
static int prefer(const struct model_route *a, const struct model_route *b)
{
    for (size_t i = 0; i < a->segment_count && i < b->segment_count; i++) {
        int left = a->segments[i].literal == NULL;
        int right = b->segments[i].literal == NULL;
        if (left != right) {
            return left - right;
        }
    }
    return (a->segment_count > b->segment_count) - (a->segment_count < b->segment_count);
}

static size_t sort_routes(const struct model_service *service, const struct model_route **sorted)
{
    size_t count = 0;
    for (size_t i = 0; i < service->method_count; i++) {
        for (size_t j = 0; j < service->methods[i].route_count; j++) {
            size_t at = count++;
            for (; at > 0 && prefer(&service->methods[i].routes[j], sorted[at - 1]) < 0; at--) {
                sorted[at] = sorted[at - 1];
            }
            sorted[at] = &service->methods[i].routes[j];
        }
    }
    return count;
}

static void define_table(struct emit *emit, struct buf *out, const struct model_service *service, size_t total)
{
    const struct model_route **sorted = text_alloc(emit->arena, total * sizeof(*sorted));
    size_t count = sort_routes(service, sorted);
    for (size_t i = 0; i < count; i++) {
        text_add(out, "static const struct json_segment %s_segments_%zu[] = {\n", service->snake, i);
        for (size_t j = 0; j < sorted[i]->segment_count; j++) {
            const struct model_segment *segment = &sorted[i]->segments[j];
            text_add(out, segment->literal != NULL ? "    {\"%s\", NULL},\n" : "    {NULL, \"%s\"},\n",
                     segment->literal != NULL ? segment->literal : segment->field_path);
        }
        text_raw(out, "};\n\n");
    }
    text_add(out, "static const struct json_route %s_route_list[] = {\n", service->snake);
    for (size_t i = 0; i < count; i++) {
        text_add(out, "    {JSON_VERB_%s, \"%s\",\n     %s_segments_%zu, %zu, %zu, ", sorted[i]->verb, sorted[i]->text,
                 service->snake, i, sorted[i]->segment_count, sorted[i]->method->index);
        text_add(out, *sorted[i]->body != '\0' ? "\"%s\"},\n" : "NULL},\n", sorted[i]->body);
    }
    text_add(out, "};\n\nconst struct json_routes %s_routes = {%s_route_list, %zu};\n\n", service->snake,
             service->snake, count);
}

static size_t count_routes(const struct model_service *service)
{
    size_t total = 0;
    for (size_t i = 0; i < service->method_count; i++) {
        total += service->methods[i].route_count;
    }
    return total;
}

void emit_routes(struct emit *emit, const struct model_file *file)
{
    size_t total = 0;
    for (size_t i = 0; i < file->service_count; i++) {
        total += count_routes(&file->services[i]);
    }
    if (total == 0) {
        return;
    }
    struct buf *header = emit_open_header(emit, file, "routes", "HTTP routes.", "#include \"json/route.h\"\n");
    struct buf *source = emit_open_source(emit, file, "routes", "");
    for (size_t i = 0; i < file->service_count; i++) {
        const struct model_service *service = &file->services[i];
        if (count_routes(service) > 0) {
            text_add(header,
                     "/* The HTTP routes of %s; `method` is the index in its methods and bindings. */\n"
                     "extern const struct json_routes %s_routes;\n\n",
                     service->full_name, service->snake);
            define_table(emit, source, service, count_routes(service));
        }
    }
    emit_close_header(header);
}

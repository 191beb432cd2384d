/* gumbo needs quadratic time and memory for some nested tags, and has no limits of its own. So it runs in a child
 * process, which writes the result into shared memory. */
#define _GNU_SOURCE /* MAP_ANONYMOUS, strcasestr */
#include "qvtctl/release/trial/page.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <gumbo.h>

#include "base/utf8.h"

#define BLANKS " \t\n\f\r"

/* The parser may run on the site's own server, and must not starve it. */
enum { PARSE_CPU_S_MAX = 5, PARSE_BYTES_MAX = 256 << 20 };

struct reading {
    struct page *page;
    const struct address *address;
    struct address base;
    bool has_base_tag;
};

/* ---- elements ---- */

/* Returns "" for a missing attribute. */
static const char *attribute_of(const GumboElement *element, const char *name)
{
    const GumboAttribute *attribute = gumbo_get_attribute(&element->attributes, name);
    return attribute != NULL ? attribute->value + strspn(attribute->value, BLANKS) : "";
}

static bool has_word(const char *text, const char *word)
{
    while (*text != '\0') {
        const size_t len = strcspn(text, BLANKS);
        if (len == strlen(word) && strncasecmp(text, word, len) == 0) {
            return true;
        }
        text += len + strspn(text + len, BLANKS);
    }
    return false;
}

/* A browser loads no script of another type, such as a template, or one that waits for the user's consent. */
static bool is_script(const GumboElement *element)
{
    const char *type = attribute_of(element, "type");
    return element->tag == GUMBO_TAG_SCRIPT &&
           (type[0] == '\0' || has_word(type, "module") || strcasestr(type, "javascript") != NULL ||
            strcasestr(type, "ecmascript") != NULL);
}

static bool is_style_sheet(const GumboElement *element)
{
    return element->tag == GUMBO_TAG_LINK && has_word(attribute_of(element, "rel"), "stylesheet");
}

static bool preloads_script_or_style(const GumboElement *element)
{
    if (element->tag != GUMBO_TAG_LINK) {
        return false;
    }

    const char *relation = attribute_of(element, "rel");
    const char *kind = attribute_of(element, "as");
    const bool is_script_or_style = has_word(kind, "script") || has_word(kind, "style");
    if (has_word(relation, "modulepreload")) {
        return kind[0] == '\0' || is_script_or_style;
    }
    return has_word(relation, "preload") && is_script_or_style;
}

static void add_asset(struct reading *reading, const char *reference)
{
    struct page *page = reading->page;
    if (reference[0] == '\0' || reference[0] == '#' || page->asset_count == PAGE_ASSETS_MAX) {
        return;
    }

    page->names_assets = true;
    struct address *asset = &page->assets[page->asset_count];
    if (address_resolve(asset, &reading->base, reference) != NULL ||
        !address_has_same_origin(asset, reading->address)) {
        return;
    }

    for (const struct address *earlier = page->assets; earlier < asset; earlier++) {
        if (strcmp(earlier->target, asset->target) == 0) {
            return;
        }
    }
    page->asset_count++;
}

/* Only the first <base href> counts. */
static void read_base(struct reading *reading, const GumboElement *element)
{
    if (reading->has_base_tag || gumbo_get_attribute(&element->attributes, "href") == NULL) {
        return;
    }

    reading->has_base_tag = true;
    if (address_resolve(&reading->base, reading->address, attribute_of(element, "href")) != NULL) {
        reading->base = *reading->address;
    }
}

/* Joins the words of the first title with single blanks. */
static void read_title(struct page *page, const GumboElement *element)
{
    const GumboNode *child = element->children.length > 0 ? element->children.data[0] : NULL;
    if (page->title[0] != '\0' || child == NULL || child->type != GUMBO_NODE_TEXT) {
        return;
    }

    const char *word = child->v.text.text + strspn(child->v.text.text, BLANKS);
    for (bool fits = true; fits && *word != '\0';) {
        const size_t len = strcspn(word, BLANKS);
        fits = utf8_append(page->title, sizeof page->title, "%s%s", page->title[0] != '\0' ? " " : "",
                           UTF8_SHORT(qvt_slice_make(word, len)));
        word += len + strspn(word + len, BLANKS);
    }
}

static void read_element(struct reading *reading, const GumboElement *element)
{
    if (is_script(element)) {
        add_asset(reading, attribute_of(element, "src"));
    } else if (is_style_sheet(element)) {
        add_asset(reading, attribute_of(element, "href"));
    } else if (element->tag == GUMBO_TAG_TITLE) {
        read_title(reading->page, element);
    }
}

static void read_preload(struct reading *reading, const GumboElement *element)
{
    if (preloads_script_or_style(element)) {
        add_asset(reading, attribute_of(element, "href"));
    }
}

/* ---- the document ---- */

/* Returns the next node in the document's order, or NULL. It skips the contents of <noscript>, and those of
 * <template>, which is no GUMBO_NODE_ELEMENT. */
static const GumboNode *find_next_node(const GumboNode *node, const GumboNode *root)
{
    if (node->type == GUMBO_NODE_ELEMENT && node->v.element.tag != GUMBO_TAG_NOSCRIPT &&
        node->v.element.children.length > 0) {
        return node->v.element.children.data[0];
    }

    for (; node != root; node = node->parent) {
        const GumboVector *siblings = &node->parent->v.element.children;
        if (node->index_within_parent + 1 < siblings->length) {
            return siblings->data[node->index_within_parent + 1];
        }
    }
    return NULL;
}

static void read_document(struct page *page, const struct address *address, const GumboNode *root,
                          void (*read_one)(struct reading *, const GumboElement *))
{
    struct reading reading = {.page = page, .address = address, .base = *address};
    for (const GumboNode *node = root; node != NULL; node = find_next_node(node, root)) {
        if (node->type != GUMBO_NODE_ELEMENT || node->v.element.tag_namespace != GUMBO_NAMESPACE_HTML) {
            continue;
        }

        if (node->v.element.tag == GUMBO_TAG_BASE) {
            read_base(&reading, &node->v.element);
        } else {
            read_one(&reading, &node->v.element);
        }
    }
}

static void *allocate_within_limit(void *data, size_t size)
{
    size_t *total = data;
    *total += size;

    void *memory = *total <= PARSE_BYTES_MAX ? malloc(size) : NULL;
    if (memory == NULL) {
        _exit(EXIT_FAILURE);
    }
    return memory;
}

static _Noreturn void parse_in_child(struct page *page, const struct address *address, qvt_slice html)
{
    (void)setrlimit(RLIMIT_CPU, &(struct rlimit){PARSE_CPU_S_MAX, PARSE_CPU_S_MAX});
    (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});

    size_t allocated = 0;
    GumboOptions options = kGumboDefaultOptions;
    options.allocator = allocate_within_limit;
    options.userdata = &allocated;
    options.max_errors = 0;
    const GumboNode *root = gumbo_parse_with_options(&options, (const char *)html.data, html.len)->root;

    /* A page may preload dozens of files. They come last, so that the list has room for the page's main script. */
    read_document(page, address, root, read_element);
    read_document(page, address, root, read_preload);
    _exit(EXIT_SUCCESS);
}

bool page_read(struct page *out, const struct address *address, qvt_slice html)
{
    struct page *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED) {
        return false;
    }

    const pid_t child = fork();
    if (child == 0) {
        parse_in_child(shared, address, html);
    }

    int status;
    const bool is_read = child > 0 && waitpid(child, &status, 0) == child && status == 0;
    if (is_read) {
        *out = *shared;
    }

    (void)munmap(shared, sizeof *shared);
    return is_read;
}

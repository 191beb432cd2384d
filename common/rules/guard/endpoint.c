/* Folds requests to endpoints, and keeps the names that are used most.
 *
 * A name without a place is a candidate, of which only a hash is kept. Candidates overwrite each other. A name gains
 * weight only when different slots ask for it, so the paths of a single user never take a place from another name. */
#include "rules/guard/endpoint.h"

#include <strings.h>

#include "base/minmax.h"
#include "base/text_hash.h"
#include "base/utf8.h"

/* ---- names ---- */

enum { METHOD_MAX = 16 };

/* A segment of a path counts as an id beyond these limits. Otherwise each token without digits would become an endpoint
 * of its own. Test: requests_fold_without_ids_tokens_and_queries. */
enum {
    SEGMENT_MAX = 60, /* bytes */
    WORD_MAX = 20,    /* small letters in a row */
    CAPITALS_MAX = 5, /* capitals, if they are also more than 1/CAPITALS_PART of the segment */
    CAPITALS_PART = 4
};

static bool is_between(uint8_t byte, char first, char last)
{
    return byte >= first && byte <= last;
}

/* Whether the digit is that of a version, as in "v1" or "shop.v1.Cart". */
static bool is_version(qvt_slice segment, size_t digit)
{
    return digit > 0 && segment.data[digit - 1] == 'v' && (digit == 1 || segment.data[digit - 2] == '.') &&
           (digit + 1 == segment.len || segment.data[digit + 1] == '.');
}

/* Whether a segment of a path looks like an id, a token or a mail address. */
static bool is_id(qvt_slice segment)
{
    size_t word = 0, capitals = 0;
    for (size_t i = 0; i < segment.len; i++) {
        const uint8_t byte = segment.data[i];
        word = is_between(byte, 'a', 'z') ? word + 1 : 0;
        capitals += is_between(byte, 'A', 'Z');
        if (!is_between(byte, '!', '~') || byte == '@' || byte == '=' || word > WORD_MAX ||
            (is_between(byte, '0', '9') && !is_version(segment, i))) {
            return true;
        }
    }

    return segment.len > SEGMENT_MAX || (capitals > CAPITALS_MAX && CAPITALS_PART * capitals > segment.len);
}

/* Returns NULL unless the path is that of a static file. A script such as "pay.php" is an endpoint of its own. */
static const char *find_file_ending(qvt_slice path)
{
    static const char *const ENDINGS[] = {".js",   ".mjs",  ".css", ".map", ".wasm", ".html", ".htm",   ".png", ".jpg",
                                          ".jpeg", ".gif",  ".svg", ".ico", ".webp", ".avif", ".woff2", ".ttf", ".woff",
                                          ".otf",  ".webm", ".mp4", ".mp3", ".pdf",  ".txt",  ".zip",   ".gz"};

    size_t len = 1;
    while (len <= path.len && path.data[path.len - len] != '.') {
        len++;
    }

    for (size_t i = 0; len <= path.len && i < sizeof ENDINGS / sizeof ENDINGS[0]; i++) {
        if (len == strlen(ENDINGS[i]) && strncasecmp((const char *)path.data + path.len - len, ENDINGS[i], len) == 0) {
            return ENDINGS[i];
        }
    }
    return NULL;
}

/* The text before the first such byte, or all of it. */
static qvt_slice text_before(qvt_slice text, char byte)
{
    if (text.len == 0) {
        return text;
    }

    const uint8_t *end = memchr(text.data, byte, text.len);
    return end == NULL ? text : qvt_slice_make(text.data, (size_t)(end - text.data));
}

/* Returns the new length. What does not fit is left out. */
static size_t append_to_name(struct endpoint_name *name, size_t len, qvt_slice text)
{
    const size_t more = min_size(text.len, ENDPOINT_NAME_MAX - len);
    if (more > 0) {
        memcpy(name->text + len, text.data, more);
    }
    name->text[len + more] = '\0';
    return len + more;
}

static bool is_http_method(qvt_slice method)
{
    size_t len = 0;
    while (len < method.len && is_between(method.data[len], 'A', 'Z')) {
        len++;
    }
    return len > 0 && len == method.len && len <= METHOD_MAX;
}

/* A file keeps only its first folder and its ending. */
void endpoint_fold(struct endpoint_name *out, qvt_slice method, qvt_slice path)
{
    const qvt_slice star = qvt_slice_text("*"), slash = qvt_slice_text("/");
    path = text_before(text_before(text_before(path, '?'), '#'), ';');
    const char *ending = find_file_ending(path);

    size_t len = append_to_name(out, 0, is_http_method(method) ? method : star);
    len = append_to_name(out, len, qvt_slice_text(" "));
    if (!qvt_slice_starts_with(path, slash)) {
        append_to_name(out, len, star);
        return;
    }

    for (size_t at = 1; at <= path.len;) {
        const qvt_slice segment = text_before(qvt_slice_make(path.data + at, path.len - at), '/');
        len = append_to_name(out, len, slash);
        if (ending != NULL && (at > 1 || at + segment.len == path.len)) {
            len = append_to_name(out, len, star);
            append_to_name(out, len, qvt_slice_text(ending));
            return;
        }
        len = append_to_name(out, len, is_id(segment) ? star : segment);
        at += segment.len + 1;
    }
}

/* The longest end of the text that has at most `max` bytes and cuts no character. */
static qvt_slice text_end(qvt_slice text, size_t max)
{
    size_t start = text.len - min_size(text.len, max);
    while (start < text.len && (text.data[start] & 0xC0) == 0x80) {
        start++;
    }
    return qvt_slice_make(text.data + start, text.len - start);
}

void endpoint_name_method(struct endpoint_name *out, qvt_slice actor_type, qvt_slice method)
{
    method = text_end(method, ENDPOINT_NAME_MAX - 1);
    size_t len = append_to_name(out, 0, text_end(actor_type, ENDPOINT_NAME_MAX - 1 - method.len));
    len = append_to_name(out, len, qvt_slice_text("."));
    append_to_name(out, len, method);
}

bool endpoint_is_valid(const char *name)
{
    const qvt_slice text = qvt_slice_text(name);
    return text.len > 0 && text.len <= ENDPOINT_NAME_MAX && utf8_is_printable(text);
}

static bool ends_with(const char *name, char separator, const char *end)
{
    const size_t len = strlen(name), start = len - min_size(len, strlen(end));
    return strcmp(name + start, end) == 0 && (start == 0 || name[start - 1] == separator);
}

/* If a silo has counted the request, its actor type and a dot stand before the HTTP method. */
static const char *without_actor_type(const char *name)
{
    const char *method = strstr(name, " /");
    if (method == NULL) {
        return name;
    }

    while (method > name && method[-1] != '.') {
        method--;
    }
    return method;
}

/* The path of an entry is folded too, so a user may copy it from a log. */
static bool is_named_by(const char *name, const char *entry)
{
    const char *path = strchr(entry, '/');
    if (path == NULL || (path != entry && path[-1] != ' ') || without_actor_type(entry) != entry) {
        return ends_with(name, '.', entry);
    }

    struct endpoint_name folded;
    const char *request = without_actor_type(name);
    endpoint_fold(&folded, text_before(qvt_slice_text(path == entry ? request : entry), ' '), qvt_slice_text(path));
    return strcmp(request, folded.text) == 0;
}

bool endpoint_is_listed(struct endpoint_list list, const char *name)
{
    for (size_t i = 0; i < list.count; i++) {
        if (is_named_by(name, list.names[i])) {
            return true;
        }
    }
    return false;
}

struct endpoint_list endpoint_list_copy(struct endpoint_list_room *room, struct endpoint_list list)
{
    const size_t count = min_size(list.count, ENDPOINT_PLACES);
    for (size_t i = 0; i < count; i++) {
        room->pointers[i] = room->names[i].text;
        (void)utf8_format(room->names[i].text, sizeof room->names[i].text, "%s", list.names[i]);
    }
    return (struct endpoint_list){room->pointers, count};
}

bool endpoint_set_add(struct endpoint_set *set, const char *name)
{
    for (size_t i = 0; i < set->count; i++) {
        if (strcmp(set->names[i].text, name) == 0) {
            return false;
        }
    }
    if (set->count == ENDPOINT_SET_MAX) {
        return false;
    }

    append_to_name(&set->names[set->count++], 0, qvt_slice_text(name));
    return true;
}

/* ---- places ---- */

/* All weights are halved after this many uses, so that names which are no longer used lose their places. */
enum { HALVE_AFTER = 16384 };

/* A name that takes a place ends the votes of another one. So it needs more than this many times that name's weight.
 * Test: a_busy_name_takes_the_place_of_a_rare_one. */
enum { EVICTION_RATIO = 2 };

/* The two slots in endpoint_use can prove no more different users than this. */
enum { USERS_COUNTED_MAX = 3 };

/* Never 0, which marks a free place. */
static uint64_t hash_of_name(const char *name)
{
    return text_hash(name, strlen(name)) | UINT64_C(1) << 63;
}

static size_t find_hash(const struct endpoint_table *table, uint64_t hash)
{
    size_t index = 0;
    while (index < ENDPOINT_PLACES && table->uses[index].hash != hash) {
        index++;
    }
    return index;
}

static void halve_weights(struct endpoint_table *table)
{
    for (size_t i = 0; i < ENDPOINT_PLACES; i++) {
        table->uses[i].weight /= 2;
    }
    for (size_t i = 0; i < ENDPOINT_CANDIDATES; i++) {
        table->candidates[i].weight /= 2;
    }
    table->weight_gained = 0;
}

static void count_use(struct endpoint_table *table, struct endpoint_use *use, uint16_t slot)
{
    if (slot == use->last_slot) {
        return;
    }

    if (use->users < USERS_COUNTED_MAX && slot != use->previous_slot) {
        use->users++;
    }
    use->previous_slot = use->last_slot;
    use->last_slot = slot;
    use->weight++;

    if (++table->weight_gained == HALVE_AFTER) {
        halve_weights(table);
    }
}

static size_t find_least_used(const struct endpoint_table *table)
{
    size_t least_used = 0;
    for (size_t i = 1; i < ENDPOINT_PLACES; i++) {
        if (table->uses[i].weight < table->uses[least_used].weight) {
            least_used = i;
        }
    }
    return least_used;
}

size_t endpoint_table_next_place(const struct endpoint_table *table)
{
    const size_t index = find_hash(table, 0);
    if (index != ENDPOINT_OTHER) {
        return index;
    }
    return find_least_used(table);
}

size_t endpoint_table_use(struct endpoint_table *table, const char *name, uint16_t slot, unsigned users_min,
                          bool *is_new)
{
    const uint64_t hash = hash_of_name(name);
    size_t index = find_hash(table, hash);
    struct endpoint_use *use;
    if (index == ENDPOINT_OTHER) {
        use = &table->candidates[hash % ENDPOINT_CANDIDATES];
    } else {
        use = &table->uses[index];
    }
    *is_new = false;

    if (use->hash != hash) {
        *use = (struct endpoint_use){.hash = hash, .weight = 1, .last_slot = slot, .previous_slot = slot, .users = 1};
    }
    count_use(table, use, slot);
    if (index != ENDPOINT_OTHER || use->users < users_min || strcmp(name, ENDPOINT_OTHER_NAME) == 0) {
        return index;
    }

    index = endpoint_table_next_place(table);
    if (table->uses[index].hash != 0 && use->weight <= EVICTION_RATIO * (table->uses[index].weight + 1)) {
        return ENDPOINT_OTHER;
    }

    append_to_name(&table->names[index], 0, qvt_slice_text(name));
    table->uses[index] = *use;
    use->hash = 0;
    *is_new = true;
    return index;
}

/* Puts a star for each segment but the last `kept` ones. False: the name has no other segment. */
static bool keep_ending(struct endpoint_name *out, const char *name, size_t kept)
{
    size_t segments = 0;
    for (const char *at = name; *at != '\0'; at++) {
        segments += at[0] == '/' && at[1] != '\0';
    }
    if (segments <= kept) {
        return false;
    }

    size_t len = append_to_name(out, 0, text_before(qvt_slice_text(name), '/'));
    const char *rest = name + len;
    for (; segments > kept; segments--) {
        len = append_to_name(out, len, qvt_slice_text("/*"));
        rest += 1 + strcspn(rest + 1, "/");
    }
    append_to_name(out, len, qvt_slice_text(rest));
    return true;
}

size_t endpoint_table_use_ending(struct endpoint_table *table, const char *name, uint16_t slot, unsigned users_min,
                                 bool *is_new)
{
    size_t index = endpoint_table_use(table, name, slot, users_min, is_new);
    for (size_t kept = 2; kept > 0 && index == ENDPOINT_OTHER; kept--) {
        struct endpoint_name ending;
        if (keep_ending(&ending, name, kept)) {
            index = endpoint_table_use(table, ending.text, slot, users_min, is_new);
        }
    }
    return index;
}

size_t endpoint_table_find(const struct endpoint_table *table, const char *name)
{
    return find_hash(table, hash_of_name(name));
}

unsigned endpoint_table_users(const struct endpoint_table *table, size_t index)
{
    return table->uses[index].users;
}

const char *endpoint_table_name(const struct endpoint_table *table, size_t index)
{
    return index == ENDPOINT_OTHER ? ENDPOINT_OTHER_NAME : table->names[index].text;
}

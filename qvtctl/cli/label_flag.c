#include "qvtctl/cli/label_flag.h"

#include <string.h>

#include "base/utf8.h"

/* The comma that ends the first label of the text, or NULL. Other commas belong to a value, as in `disks=a,b`. */
static const char *find_joining_comma(const char *text)
{
    const char *key_end = text + strcspn(text, ",=");
    if (*key_end == ',') {
        return key_end;
    }

    for (const char *comma = strchr(key_end, ','); comma != NULL; comma = strchr(comma + 1, ',')) {
        const size_t key_len = strcspn(comma + 1, ",=");
        if (key_len > 0 && comma[1 + key_len] == '=') {
            return comma;
        }
    }
    return NULL;
}

bool label_flag_joins_labels(const char *text)
{
    return find_joining_comma(text) != NULL;
}

/* Appends the flag with this label. If the flag needs a value that the label lacks, the advice shows its place. */
static void append_flag(char *out, size_t size, const struct flag *flag, qvt_slice label)
{
    if (label.len == 0) {
        return;
    }

    const bool lacks_value = strchr(flag->value, '[') == NULL && memchr(label.data, '=', label.len) == NULL;
    (void)utf8_append(out, size, " %s %s%s", flag->name, UTF8_SHORT(label), lacks_value ? "=VALUE" : "");
}

bool label_flag_check(struct flag_parse *parse, const struct flag *flag, const char *text)
{
    /* The comma of `tier in (a,b)` joins no labels, and a find or a list has a better error for that expression. */
    const bool is_set_selector = strchr(flag->value, '[') != NULL && text[strcspn(text, ",=(")] == '(';
    if (is_set_selector || !label_flag_joins_labels(text)) {
        return true;
    }

    char flags[256] = "";
    const char *label = text;
    for (const char *comma; (comma = find_joining_comma(label)) != NULL; label = comma + 1 + strspn(comma + 1, " ")) {
        append_flag(flags, sizeof flags, flag, qvt_slice_make(label, (size_t)(comma - label)));
    }
    append_flag(flags, sizeof flags, flag, qvt_slice_text(label));

    parse->says_values = true;
    return flags_fail(parse, "%s: '%s' joins labels with a comma; give each label its own flag:%s", flag->name,
                      UTF8_SHORT_TEXT(text), flags);
}

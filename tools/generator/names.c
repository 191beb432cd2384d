#include "tools/generator/names.h"

#include <ctype.h>
#include <stdbool.h>
#include <string.h>

#include "tools/generator/text.h"

/* The keywords that protoc-gen-c escapes when it names the members of its structs. */
static const char *const protobuf_c_keywords[] = {
    "and",         "and_eq",    "asm",      "auto",     "bitand",   "bitor",      "bool",         "break",
    "case",        "catch",     "char",     "class",    "compl",    "const",      "continue",     "default",
    "delete",      "do",        "double",   "else",     "enum",     "explicit",   "extern",       "false",
    "float",       "for",       "friend",   "goto",     "if",       "inline",     "int",          "long",
    "mutable",     "namespace", "new",      "not",      "not_eq",   "operator",   "or",           "or_eq",
    "private",     "protected", "public",   "register", "return",   "short",      "signed",       "sizeof",
    "static",      "struct",    "switch",   "template", "this",     "throw",      "true",         "try",
    "typedef",     "typeid",    "typename", "union",    "unsigned", "using",      "virtual",      "void",
    "volatile",    "wchar_t",   "while",    "xor",      "xor_eq",   "const_cast", "dynamic_cast", "reinterpret_cast",
    "static_cast",
};

/* The keywords of C17, C23 and C++20 that protoc-gen-c does not know. */
static const char *const newer_keywords[] = {
    "alignas",       "alignof",      "char16_t",  "char32_t",  "char8_t",  "co_await",      "co_return", "co_yield",
    "concept",       "constexpr",    "decltype",  "export",    "noexcept", "nullptr",       "requires",  "restrict",
    "static_assert", "thread_local", "consteval", "constinit", "typeof",   "typeof_unqual",
};

/* Macros of the C library's headers, and those that gcc defines unless it is told to be strict. */
static const char *const macros[] = {"alloca", "assert", "errno", "offsetof", "i386", "linux", "unix"};

static bool is_in(const char *const *list, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(list[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_upper(char c)
{
    return c >= 'A' && c <= 'Z';
}

char *names_snake(struct arena *arena, const char *full_name)
{
    struct buf out = BUF_INIT;
    size_t len = strlen(full_name);
    for (size_t i = 0; i < len; i++) {
        char c = full_name[i];
        bool follows_word = i > 0 && full_name[i - 1] != '.' && full_name[i - 1] != '_';
        bool starts_word = is_upper(c) && follows_word &&
                           (!is_upper(full_name[i - 1]) || (i + 1 < len && islower((unsigned char)full_name[i + 1])));
        text_add(&out, "%s%c", starts_word ? "_" : "", c == '.' ? '_' : tolower((unsigned char)c));
    }

    char *snake = text_format(arena, "%.*s", (int)out.len, (const char *)out.data);
    buf_deinit(&out);
    return snake;
}

char *names_constant(struct arena *arena, const char *text)
{
    char *constant = text_format(arena, "%s%s", isdigit((unsigned char)*text) ? "_" : "", text);
    for (char *at = constant; *at != '\0'; at++) {
        *at = isalnum((unsigned char)*at) ? (char)toupper((unsigned char)*at) : '_';
    }
    return constant;
}

static char *lower(char *text)
{
    for (char *at = text; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return text;
}

char *names_symbol(struct arena *arena, const char *text)
{
    return lower(names_constant(arena, text));
}

/* protobuf-c puts two underscores between the parts of a full name. */
static char *c_name(struct arena *arena, const char *full_name, bool is_type)
{
    struct buf out = BUF_INIT;
    bool begins_word = true, was_upper = true;
    for (const char *at = full_name; *at != '\0'; at++) {
        if (*at == '.') {
            text_raw(&out, "__");
            begins_word = was_upper = true;
        } else if (!is_type) {
            text_add(&out, "%s%c", is_upper(*at) && !was_upper ? "_" : "", tolower((unsigned char)*at));
            was_upper = is_upper(*at);
        } else if (*at == '_') {
            begins_word = true;
        } else {
            text_add(&out, "%c", begins_word ? toupper((unsigned char)*at) : *at);
            begins_word = false;
        }
    }

    char *name = text_format(arena, "%.*s", (int)out.len, (const char *)out.data);
    buf_deinit(&out);
    return name;
}

char *names_c_type(struct arena *arena, const char *full_name)
{
    return c_name(arena, full_name, true);
}

char *names_c_lower(struct arena *arena, const char *full_name)
{
    return c_name(arena, full_name, false);
}

char *names_c_field(struct arena *arena, const char *name)
{
    char *member = lower(text_format(arena, "%s", name));
    size_t count = sizeof(protobuf_c_keywords) / sizeof(protobuf_c_keywords[0]);
    if (is_in(protobuf_c_keywords, count, member)) {
        return text_format(arena, "%s_", member);
    }
    return member;
}

char *names_nanopb_type(struct arena *arena, const char *full_name)
{
    char *name = text_format(arena, "%s", full_name);
    for (char *at = name; *at != '\0'; at++) {
        if (*at == '.') {
            *at = '_';
        }
    }
    return name;
}

char *names_file(struct arena *arena, const char *proto, const char *suffix)
{
    size_t len = strlen(proto);
    if (len > 6 && strcmp(proto + len - 6, ".proto") == 0) {
        len -= 6;
    }
    return text_format(arena, "%.*s%s", (int)len, proto, suffix);
}

/* "admit" is a member that every service has. */
char *names_member(struct arena *arena, const char *name)
{
    bool is_taken = strcmp(name, "admit") == 0 ||
                    is_in(protobuf_c_keywords, sizeof(protobuf_c_keywords) / sizeof(protobuf_c_keywords[0]), name) ||
                    is_in(newer_keywords, sizeof(newer_keywords) / sizeof(newer_keywords[0]), name) ||
                    is_in(macros, sizeof(macros) / sizeof(macros[0]), name);
    return text_format(arena, is_taken ? "%s_" : "%s", name);
}

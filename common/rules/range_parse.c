/* Parses a range with the grammar of node-semver.
 *
 * The text is split at `||`, and each alternative is read from left to right. Tilde, caret, wildcards and hyphens
 * become plain comparators, which range.c evaluates. node-semver rewrites the text step by step instead. That
 * decides some odd cases, and the comments name them.
 *
 * The first fault is INVALID_ARGUMENT, with a static sentence that names the rule. */
#include "base/check.h"
#include "rules/range.h"
#include "rules/scan.h"

/* A version with wildcards. Invariants: part[given..] are 0; given <= written <= 4. */
struct range_partial {
    uint32_t part[4];
    unsigned given;       /* numbers before the first wildcard or the end */
    unsigned written;     /* numbers and wildcards */
    bool number_after_x;  /* as in 1.x.3 */
    qvt_slice prefix;     /* consists of 'v', '=' and, in a hyphen range, blanks */
    qvt_slice prerelease; /* empty when given < 3 */
};

/* Where comparators go. Set starts_alternative before the first one of each alternative. */
struct range_builder {
    struct range *out;
    bool starts_alternative;
    const char **why;
};

/* ---- short forms become comparators ---- */

/* Fails after 32 comparators. */
static qvt_status emit(struct range_builder *builder, enum range_relation relation, struct semver version)
{
    if (builder->out->comparator_count == RANGE_COMPARATOR_MAX) {
        return scan_refuse(builder->why, "a range has at most 32 comparators");
    }
    builder->out->comparator[builder->out->comparator_count++] =
        (struct range_comparator){relation, version, builder->starts_alternative};
    builder->starts_alternative = false;
    return QVT_OK;
}

static qvt_status range_emit_any(struct range_builder *builder)
{
    return emit(builder, RANGE_ANY, (struct semver){{0, 0, 0, 0}, {NULL, 0}});
}

static struct semver numbers_of(const struct range_partial *partial)
{
    struct semver version = {{0, 0, 0, 0}, partial->prerelease};
    for (unsigned i = 0; i < 4; i++) {
        version.part[i] = partial->part[i];
    }
    return version;
}

/* The first release after everything that shares the first `index` + 1 parts. */
static qvt_status next_after(struct range_builder *builder, const struct range_partial *partial, unsigned index,
                             struct semver *out)
{
    *out = (struct semver){{0, 0, 0, 0}, {NULL, 0}};
    for (unsigned i = 0; i <= index; i++) {
        out->part[i] = partial->part[i];
    }

    if (out->part[index] == UINT32_MAX) {
        return scan_refuse(builder->why, "a range's upper bound must not exceed 4294967295");
    }
    out->part[index]++;
    return QVT_OK;
}

/* Below the first pre-release, "-0", of the bound. */
static qvt_status emit_below(struct range_builder *builder, struct semver bound)
{
    bound.prerelease = qvt_slice_text("0");
    return emit(builder, RANGE_LESS, bound);
}

static qvt_status emit_below_next(struct range_builder *builder, const struct range_partial *partial, unsigned index)
{
    struct semver bound;
    QVT_TRY(next_after(builder, partial, index, &bound));
    return emit_below(builder, bound);
}

/* node-semver drops ">=0.0.0" by comparing text. It therefore keeps ">=v0.0.0", and so does this. */
static qvt_status emit_from(struct range_builder *builder, const struct range_partial *partial)
{
    struct semver bound = numbers_of(partial);
    const struct semver zero = {{0, 0, 0, 0}, {NULL, 0}};
    bool as_written = partial->given >= 3 && partial->prefix.len > 0;
    if (semver_compare(&bound, &zero) == 0 && !as_written && partial->given < 4) {
        return range_emit_any(builder);
    }
    return emit(builder, RANGE_GREATER_EQUAL, bound);
}

static qvt_status range_emit_tilde(struct range_builder *builder, const struct range_partial *partial)
{
    if (partial->given == 0) {
        return range_emit_any(builder);
    }
    QVT_TRY(emit_from(builder, partial));
    return emit_below_next(builder, partial, partial->given == 1 ? 0 : 1);
}

/* A caret keeps the first part that is not 0, or else the last one given. */
static qvt_status range_emit_caret(struct range_builder *builder, const struct range_partial *partial)
{
    if (partial->given == 0) {
        return range_emit_any(builder);
    }

    unsigned kept = 0;
    while (kept + 1 < partial->given && partial->part[kept] == 0) {
        kept++;
    }

    QVT_TRY(emit_from(builder, partial));
    return emit_below_next(builder, partial, kept);
}

static qvt_status emit_wildcard(struct range_builder *builder, enum range_relation relation,
                                const struct range_partial *partial)
{
    bool strict = relation == RANGE_LESS || relation == RANGE_GREATER;
    if (partial->given == 0) {
        /* Nothing is below or above everything: "<0.0.0-0". */
        if (strict) {
            return emit_below(builder, numbers_of(partial));
        }
        return range_emit_any(builder);
    }

    unsigned last = partial->given - 1;
    struct semver next;
    switch (relation) {
    case RANGE_LESS: return emit_below(builder, numbers_of(partial));
    case RANGE_LESS_EQUAL: return emit_below_next(builder, partial, last);
    case RANGE_GREATER:
        QVT_TRY(next_after(builder, partial, last, &next));
        return emit(builder, RANGE_GREATER_EQUAL, next);
    case RANGE_GREATER_EQUAL: return emit_from(builder, partial);
    case RANGE_EQUAL:
    case RANGE_ANY: break;
    }

    QVT_TRY(emit_from(builder, partial));
    return emit_below_next(builder, partial, last);
}

static bool is_plain_prefix(qvt_slice prefix)
{
    return prefix.len == 0 || qvt_slice_equal(prefix, qvt_slice_text("v")) ||
           qvt_slice_equal(prefix, qvt_slice_text("V"));
}

static qvt_status emit_full(struct range_builder *builder, enum range_relation relation,
                            const struct range_partial *partial)
{
    if (!is_plain_prefix(partial->prefix)) {
        return scan_refuse(builder->why, "a full version may follow an operator and one 'v', nothing else");
    }
    if (relation == RANGE_GREATER_EQUAL) {
        return emit_from(builder, partial);
    }
    return emit(builder, relation, numbers_of(partial));
}

static qvt_status emit_hyphen_end(struct range_builder *builder, const struct range_partial *to)
{
    if (to->given == 0) {
        return QVT_OK;
    }
    if (to->given < 3) {
        return emit_below_next(builder, to, to->given - 1);
    }

    /* node-semver rewrites an upper end that has a pre-release, and drops its prefix. */
    if (to->prerelease.len > 0) {
        return emit(builder, RANGE_LESS_EQUAL, numbers_of(to));
    }
    return emit_full(builder, RANGE_LESS_EQUAL, to);
}

/* An operator, or RANGE_EQUAL for none, and a version or wildcard. */
static qvt_status range_emit_relation(struct range_builder *builder, enum range_relation relation,
                                      const struct range_partial *partial)
{
    if (partial->given < 3) {
        return emit_wildcard(builder, relation, partial);
    }
    return emit_full(builder, relation, partial);
}

static qvt_status range_emit_hyphen(struct range_builder *builder, const struct range_partial *from,
                                    const struct range_partial *to)
{
    QVT_TRY(range_emit_relation(builder, RANGE_GREATER_EQUAL, from));
    return emit_hyphen_end(builder, to);
}

/* ---- the grammar ---- */

struct parser {
    struct scan scan;
    struct range_builder builder;
};

static bool is_blank(char c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static void skip_blanks(struct scan *scan)
{
    while (is_blank(scan_peek(scan))) {
        scan->at++;
    }
}

static bool take_wildcard(struct scan *scan)
{
    return scan_take(scan, 'x') || scan_take(scan, 'X') || scan_take(scan, '*');
}

static qvt_status read_parts(struct parser *parser, struct range_partial *partial)
{
    struct scan *scan = &parser->scan;
    do {
        if (partial->written == 4) {
            return scan_refuse(parser->builder.why, "a version has at most four numeric parts");
        }
        if (take_wildcard(scan)) {
            partial->written++;
            continue;
        }

        if (!scan_at_digit(scan)) {
            return scan_refuse(parser->builder.why, "a comparator must be an optional operator and a version, * or x");
        }
        uint32_t number = 0;
        QVT_TRY(scan_number(scan, &number, parser->builder.why));
        if (partial->given == partial->written) {
            partial->part[partial->given++] = number;
        } else {
            partial->number_after_x = true;
        }

        partial->written++;
    } while (scan_take(scan, '.'));
    return QVT_OK;
}

/* Reads up to a blank or the end. `blanks_in_prefix`: as node-semver has it in hyphen ranges. */
static qvt_status read_partial(struct parser *parser, bool blanks_in_prefix, struct range_partial *out)
{
    struct scan *scan = &parser->scan;
    struct range_partial partial = {.given = 0};
    size_t start = scan->at;
    while (scan_peek(scan) == 'v' || scan_peek(scan) == 'V' || scan_peek(scan) == '=' ||
           (blanks_in_prefix && is_blank(scan_peek(scan)))) {
        scan->at++;
    }
    partial.prefix = qvt_slice_make(scan->text.data + start, scan->at - start);

    QVT_TRY(read_parts(parser, &partial));
    if (scan_take(scan, '-')) {
        if (partial.written < 3) {
            return scan_refuse(parser->builder.why, "a pre-release must follow three numbers");
        }
        QVT_TRY(scan_prerelease(scan, &partial.prerelease, parser->builder.why));
    }
    if (scan_take(scan, '+')) {
        QVT_TRY(scan_build(scan, parser->builder.why));
    }

    if (!scan_at_end(scan) && !is_blank(scan_peek(scan))) {
        return scan_refuse(parser->builder.why, "a comparator must end at a blank, a || or the end");
    }

    if (partial.given < 3) {
        partial.prerelease = qvt_slice_make(NULL, 0);
    }
    *out = partial;
    return QVT_OK;
}

static enum range_relation relation_of(char direction, bool or_equal)
{
    switch (direction) {
    case '<': return or_equal ? RANGE_LESS_EQUAL : RANGE_LESS;
    case '>': return or_equal ? RANGE_GREATER_EQUAL : RANGE_GREATER;
    default: return RANGE_EQUAL;
    }
}

/* One of < > <= >= = or nothing, with blanks around it. node-semver joins "> =1" to ">=1", but not "> = 1". */
static enum range_relation read_relation(struct scan *scan)
{
    char direction = '=';
    if (scan_take(scan, '<')) {
        direction = '<';
    } else if (scan_take(scan, '>')) {
        direction = '>';
    }

    bool or_equal = scan_take(scan, '=');
    skip_blanks(scan);
    if (!or_equal) {
        or_equal = scan_take(scan, '=');
    }
    return relation_of(direction, or_equal);
}

static enum range_relation read_blanks_and_relation(struct scan *scan)
{
    skip_blanks(scan);
    return read_relation(scan);
}

/* "~>" is an old spelling of "~"; node-semver drops its '>' before a blank, so that another one may follow. */
static enum range_relation read_tilde_relation(struct scan *scan)
{
    bool old_spelling = scan_peek(scan) == '>';
    enum range_relation relation = read_blanks_and_relation(scan);
    if (old_spelling && relation == RANGE_GREATER && is_blank((char)scan->text.data[scan->at - 1]) &&
        scan_peek(scan) == '>') {
        return read_relation(scan);
    }
    return relation;
}

static qvt_status refuse_fourth(struct parser *parser)
{
    return scan_refuse(parser->builder.why, "a fourth number is allowed only after = < > <= >=");
}

/* Reads what follows a '~' or a '^'. */
static qvt_status read_tilde_or_caret(struct parser *parser, bool tilde)
{
    enum range_relation relation;
    if (tilde) {
        relation = read_tilde_relation(&parser->scan);
    } else {
        relation = read_blanks_and_relation(&parser->scan);
    }
    bool greater = relation == RANGE_GREATER || relation == RANGE_GREATER_EQUAL;
    if (relation != RANGE_EQUAL && !(tilde && greater)) {
        return scan_refuse(parser->builder.why, "~ and ^ must be followed by a version");
    }

    struct range_partial partial = {.given = 0};
    QVT_TRY(read_partial(parser, false, &partial));
    if (partial.written > 3) {
        return refuse_fourth(parser);
    }

    if (tilde) {
        return range_emit_tilde(&parser->builder, &partial);
    }
    return range_emit_caret(&parser->builder, &partial);
}

static qvt_status read_comparator(struct parser *parser)
{
    struct scan *scan = &parser->scan;
    if (scan_take(scan, '~')) {
        return read_tilde_or_caret(parser, true);
    }
    if (scan_take(scan, '^')) {
        return read_tilde_or_caret(parser, false);
    }

    size_t start = scan->at;
    enum range_relation relation = read_relation(scan);
    bool has_operator = scan->at > start;

    struct range_partial partial = {.given = 0};
    QVT_TRY(read_partial(parser, false, &partial));
    if (partial.number_after_x) {
        return scan_refuse(parser->builder.why, "a number must not follow a wildcard");
    }
    if (partial.written == 4 && (!has_operator || partial.given < 4)) {
        return refuse_fourth(parser);
    }

    return range_emit_relation(&parser->builder, relation, &partial);
}

/* Where the lone '-' between blanks is; the length of the text when there is none. */
static size_t find_hyphen(qvt_slice text)
{
    for (size_t i = 1; i + 1 < text.len; i++) {
        if (text.data[i] == '-' && is_blank((char)text.data[i - 1]) && is_blank((char)text.data[i + 1])) {
            return i;
        }
    }
    return text.len;
}

/* `1.2.3 - 2.3`, with nothing else in the alternative. */
static qvt_status read_hyphen(struct parser *parser)
{
    struct scan *scan = &parser->scan;
    struct range_partial from = {.given = 0};
    struct range_partial to = {.given = 0};
    QVT_TRY(read_partial(parser, true, &from));
    skip_blanks(scan);
    if (!scan_take(scan, '-')) {
        return scan_refuse(parser->builder.why, "a hyphen range is two versions and nothing else");
    }

    skip_blanks(scan);
    QVT_TRY(read_partial(parser, true, &to));
    skip_blanks(scan);
    if (!scan_at_end(scan)) {
        return scan_refuse(parser->builder.why, "a hyphen range is two versions and nothing else");
    }

    if (from.written > 3 || to.written > 3) {
        return refuse_fourth(parser);
    }
    return range_emit_hyphen(&parser->builder, &from, &to);
}

static qvt_status read_alternative(struct parser *parser, qvt_slice text)
{
    parser->scan = (struct scan){text, 0};
    parser->builder.starts_alternative = true;
    skip_blanks(&parser->scan);
    if (scan_at_end(&parser->scan)) {
        return range_emit_any(&parser->builder);
    }

    if (find_hyphen(text) < text.len) {
        return read_hyphen(parser);
    }

    do {
        QVT_TRY(read_comparator(parser));
        skip_blanks(&parser->scan);
    } while (!scan_at_end(&parser->scan));
    return QVT_OK;
}

/* The length of the text before the first "||", or of all of it. */
static size_t alternative_len(qvt_slice text)
{
    for (size_t i = 0; i + 1 < text.len; i++) {
        if (text.data[i] == '|' && text.data[i + 1] == '|') {
            return i;
        }
    }
    return text.len;
}

/* Makes the range `*` when one alternative is nothing but `*`. */
static void collapse_any(struct range *range)
{
    bool any = false;
    for (unsigned i = 0; i < range->comparator_count; i++) {
        if (range->comparator[i].starts_alternative) {
            if (any) {
                break;
            }
            any = true;
        }
        any = any && range->comparator[i].relation == RANGE_ANY;
    }

    if (any) {
        range->comparator[0] = (struct range_comparator){RANGE_ANY, {{0, 0, 0, 0}, {NULL, 0}}, true};
        range->comparator_count = 1;
    }
}

qvt_status range_parse(struct range *out, qvt_slice text, const char **why)
{
    if (text.len > RANGE_TEXT_MAX) {
        return scan_refuse(why, "a range must not be longer than 256 bytes");
    }

    struct parser parser = {.builder = {.out = out, .why = why}};
    out->comparator_count = 0;
    for (;;) {
        size_t len = alternative_len(text);
        QVT_TRY(read_alternative(&parser, qvt_slice_make(text.data, len)));
        if (len == text.len) {
            break;
        }
        text = qvt_slice_make(text.data + len + 2, text.len - len - 2);
    }

    collapse_any(out);
    return QVT_OK;
}

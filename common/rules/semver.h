/* Versions: SemVer 2.0.0, the 1, 2 and 4 numeric parts of .NET, and what people write besides: `v1.2.3`,
 * `2024.01.05`. */
#ifndef QVT_RULES_SEMVER_H
#define QVT_RULES_SEMVER_H

#include <stdbool.h>
#include <stdint.h>

#include "qvt/slice.h"
#include "qvt/status.h"

#define SEMVER_TEXT_MAX 128u

/* A parsed version. `prerelease` borrows from the parsed text and excludes the '-'; it is empty for a release. Build
 * metadata is checked and dropped, since it never orders. */
struct semver {
    uint32_t part[4];
    qvt_slice prerelease;
};

/* Parses the whole text. One 'v' may be in front, numbers may have leading zeros, and blanks at the ends do not count.
 * A pre-release or build metadata may follow any number of parts. INVALID_ARGUMENT: *why is then a static sentence that
 * names the rule, such as "a numeric part must not exceed 4294967295". Pure. */
QVT_MUST_CHECK qvt_status semver_parse(struct semver *out, qvt_slice text, const char **why);

/* The same for callers that need no reason. False: the text is no version. */
QVT_MUST_CHECK static inline bool semver_read(struct semver *out, qvt_slice text)
{
    const char *why;
    return semver_parse(out, text, &why) == QVT_OK;
}

/* A version as records and messages have it. `plain` has no 'v', leading zeros or blanks, so that programs must read
 * only one form. `typed` is what somebody wrote, and is empty if that equals `plain`. Both borrow from the given texts
 * or from `room`. */
struct semver_texts {
    qvt_slice plain;
    qvt_slice typed;
    char room[SEMVER_TEXT_MAX];
};

/* The text must be a valid version. `typed` is the message's typed_version, and is used only if it is the same
 * version. Do not move *out. Pure. */
void semver_texts(struct semver_texts *out, qvt_slice text, qvt_slice typed);

/* SemVer precedence (semver.org §11), the fourth part compared after the third: < 0, 0, > 0. Numeric pre-release
 * identifiers may have any length. Pure. */
int semver_compare(const struct semver *a, const struct semver *b);

/* The same four numbers, whatever the pre-release. */
bool semver_same_numbers(const struct semver *a, const struct semver *b);

static inline bool semver_is_prerelease(const struct semver *version)
{
    return version->prerelease.len > 0;
}

#endif

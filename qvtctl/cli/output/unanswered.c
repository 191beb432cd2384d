#include "qvtctl/cli/output/unanswered.h"

#include <string.h>

#include "base/utf8.h"
#include "qvtctl/cli/output/report.h"

void unanswered_describe(char out[UNANSWERED_TEXT_MAX], const char *endpoint)
{
    if (strcmp(endpoint, ENDPOINT_OTHER_NAME) == 0) {
        endpoint = "a path with few users (see the proxy's log)";
    }
    (void)utf8_format(out, UNANSWERED_TEXT_MAX,
                      "callers gave up on %s, which the new build has never answered; check it yourself, because the "
                      "guard cannot tell a hang there from a new long poll",
                      endpoint);
}

void unanswered_warn_once(struct unanswered_warnings *warnings, uint64_t rollout, const char *endpoint)
{
    if (rollout != warnings->rollout) {
        *warnings = (struct unanswered_warnings){.rollout = rollout};
    }

    if (endpoint_set_add(&warnings->printed, endpoint)) {
        char text[UNANSWERED_TEXT_MAX];
        unanswered_describe(text, endpoint);
        report_notice("warning: %s", text);
    }
}

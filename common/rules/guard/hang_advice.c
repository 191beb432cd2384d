#include "rules/guard/hang_advice.h"

#include <string.h>

#include "base/advice.h"
#include "base/shell_word.h"
#include "base/utf8.h"
#include "rules/guard/endpoint.h"

#define TOLERATE_FLAG "--tolerate-endpoint"

/* `policy update` replaces the whole list. So the command repeats the endpoints that are tolerated already. */
static qvt_status collect_flags(struct buf *out, const tolerance_message *tolerance, const char *more_flags)
{
    for (size_t i = 0; tolerance != NULL && i < tolerance->n_endpoints; i++) {
        QVT_TRY(buf_append_text(out, " " TOLERATE_FLAG));
        QVT_TRY(shell_word_append(out, qvt_slice_text(tolerance->endpoints[i])));
    }
    QVT_TRY(buf_append_text(out, more_flags));
    return buf_append_byte(out, '\0');
}

void hang_advice_describe(char out[HANG_ADVICE_MAX], const rollout_message *rollout, const char *cluster,
                          const char *more_flags)
{
    const endpoint_finding_message *finding = finding_of_stop(rollout);
    out[0] = '\0';
    if (!finding_shows_hangs(finding)) {
        return;
    }

    if (strcmp(finding->hung_endpoint, ENDPOINT_OTHER_NAME) == 0) {
        (void)utf8_format(out, HANG_ADVICE_MAX,
                          "if a path is meant to be that slow, find it in an access log, and add it to the policy "
                          "with " TOLERATE_FLAG " before the next rollout");
        return;
    }

    struct buf flags = BUF_INIT;
    if (collect_flags(&flags, rollout->tolerate, more_flags) == QVT_OK) {
        const char *owner = rollout->service[0] != '\0' ? rollout->service : rollout->decision->actor_type;
        const char *command =
            ADVICE_TEXT(cluster, "policy update", .arguments = {qvt_slice_text(owner)}, .flag = TOLERATE_FLAG,
                        .value = qvt_slice_text(finding->hung_endpoint), .more_flags = (const char *)flags.data);
        (void)utf8_format(out, HANG_ADVICE_MAX,
                          "if that endpoint is meant to be so slow, run %s before the next rollout", command);
    }
    buf_deinit(&flags);
}

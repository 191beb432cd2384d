#include "base/advice.h"

#include "base/shell_word.h"
#include "base/utf8.h"

static void append_word(struct encoder *encoder, qvt_slice word)
{
    encode_record_status(encoder, shell_word_append(encoder->out, word));
}

static void append_flags(struct encoder *encoder, const struct advice *advice, const char *cluster)
{
    if (advice->flag != NULL) {
        append_word(encoder, qvt_slice_text(advice->flag));
    }
    if (advice->value.len > 0) {
        append_word(encoder, advice->value);
    }
    if (advice->more_flags != NULL) {
        encode_record_status(encoder, buf_append_text(encoder->out, advice->more_flags));
    }
    if (cluster[0] != '\0') {
        append_word(encoder, qvt_slice_text("--cluster"));
        append_word(encoder, qvt_slice_text(cluster));
    }
}

/* qvtctl takes an argument that begins with '-' for a flag, unless it stands behind "--". */
void advice_append(struct encoder *encoder, const struct advice *advice, const char *cluster)
{
    size_t count = 0;
    bool has_dash = false;
    for (; count < ADVICE_ARGUMENTS_MAX && advice->arguments[count].len > 0; count++) {
        has_dash = has_dash || advice->arguments[count].data[0] == '-';
    }

    encode_record_status(encoder, buf_printf(encoder->out, "qvtctl %s", advice->words));
    if (has_dash) {
        append_flags(encoder, advice, cluster);
        append_word(encoder, qvt_slice_text("--"));
    }
    for (size_t i = 0; i < count; i++) {
        append_word(encoder, advice->arguments[i]);
    }
    if (!has_dash) {
        append_flags(encoder, advice, cluster);
    }
}

void advice_append_within(struct encoder *encoder, const char *before, const struct advice *advice, const char *cluster,
                          const char *after)
{
    encode_record_status(encoder, buf_printf(encoder->out, "%s`", before));
    advice_append(encoder, advice, cluster);
    encode_record_status(encoder, buf_printf(encoder->out, "`%s", after));
}

const char *advice_format(const struct advice *advice, const char *cluster, struct advice_text *room)
{
    struct buf command = BUF_INIT;
    struct encoder encoder = {.out = &command};
    advice_append_within(&encoder, "", advice, cluster, "");

    if (encoder.status == QVT_OK && command.len < sizeof room->text) {
        (void)utf8_format(room->text, sizeof room->text, "%.*s", (int)command.len, (const char *)command.data);
    } else {
        (void)utf8_format(room->text, sizeof room->text, "the command \"%s\"", advice->words);
    }

    buf_deinit(&command);
    return room->text;
}

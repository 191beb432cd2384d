#include "qvtctl/cli/shell_line.h"

#include "base/shell_word.h"
#include "qvtctl/cli/own_advice.h"

struct shell_line shell_line_new(struct session *session)
{
    return (struct shell_line){.memory = &session->memory, .cluster = session->settings->cluster};
}

/* request_append always leaves zeroed room behind the last element, which ends the text. */
static void add_bytes(struct shell_line *line, qvt_slice bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        *(uint8_t *)request_append(line->memory, (void **)&line->text, &line->len, 1) = bytes.data[i];
    }
}

/* `status` is the result of writing the buffer. */
static void add_and_free(struct shell_line *line, struct buf *buffer, qvt_status status)
{
    if (status != QVT_OK) {
        command_end_without_memory();
    }
    add_bytes(line, buf_slice(buffer));
    buf_deinit(buffer);
}

void shell_line_add_text(struct shell_line *line, const char *text)
{
    add_bytes(line, qvt_slice_text(text));
}

void shell_line_add_word(struct shell_line *line, const char *word)
{
    struct buf quoted = BUF_INIT;
    const qvt_status status = shell_word_append(&quoted, qvt_slice_text(word));
    add_and_free(line, &quoted, status);
}

static void begin_command(struct shell_line *line)
{
    if (line->len > 0) {
        shell_line_add_text(line, " && ");
    }
}

static void add_qvtctl(struct shell_line *line, struct advice command)
{
    struct shell_line flags = {.memory = line->memory};
    shell_line_add_text(&flags, command.more_flags);
    shell_line_add_text(&flags, own_advice_reach_flags());
    command.more_flags = flags.text;

    struct buf text = BUF_INIT;
    struct encoder encoder = {.out = &text};
    advice_append(&encoder, &command, line->cluster);
    add_and_free(line, &text, encoder.status);
}

void shell_line_add_command(struct shell_line *line, struct advice command)
{
    begin_command(line);
    add_qvtctl(line, command);
}

void shell_line_add_piped_command(struct shell_line *line, const char *input, struct advice command)
{
    begin_command(line);
    shell_line_add_text(line, "printf %s");
    shell_line_add_word(line, input);
    shell_line_add_text(line, " | ");
    add_qvtctl(line, command);
}

#include "client/cli/output/json.h"

#include <stdbool.h>
#include <stdio.h>

#include "base/buf.h"
#include "client/cli/output/report.h"
#include "client/cli/yaml.h"
#include "json/message.h"

static bool is_yaml;

void json_output_as_yaml(void)
{
    is_yaml = true;
}

static void print_text(qvt_slice json)
{
    static bool follows;
    if (is_yaml) {
        fputs(follows ? "---\n" : "", stdout);
        yaml_print(json, stdout);
        follows = true;
    } else {
        fwrite(json.data, 1, json.len, stdout);
        fputc('\n', stdout);
    }
}

/* Frees the text. */
static enum exit_code print(const struct json_writer *writer, struct buf *text)
{
    qvt_error error;
    enum exit_code code = EXIT_DONE;
    if (writer->status == QVT_OK) {
        print_text(qvt_slice_make(text->data, text->len));
    } else {
        qvt_error_set(&error, writer->status, NULL, "the answer cannot be written as JSON");
        code = report_error(&error);
    }
    buf_deinit(text);
    return code;
}

enum exit_code json_output(const struct json_message_type *type, const ProtobufCMessage *message)
{
    struct json_writer writer;
    struct buf text = BUF_INIT;
    json_writer_init(&writer, &text);
    writer.emit_empty = true;
    json_message_write(&writer, type, message);
    return print(&writer, &text);
}

enum exit_code json_output_texts(const char *const *pairs)
{
    struct json_writer writer;
    struct buf text = BUF_INIT;
    json_writer_init(&writer, &text);
    json_writer_begin_object(&writer);
    for (; *pairs != NULL; pairs += 2) {
        if (pairs[1] != NULL) {
            json_writer_key_string(&writer, pairs[0]);
            json_writer_string(&writer, pairs[1]);
        }
    }
    json_writer_end_object(&writer);
    return print(&writer, &text);
}

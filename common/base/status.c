#include "qvt/status.h"

static const struct row {
    const char *text;
    const char *name;
    int grpc;
    int http;
} rows[] = {
#define STATUS_ROW(name, value, text, grpc, http) [value] = {text, #name, grpc, http},
    QVT_STATUS_LIST(STATUS_ROW)
#undef STATUS_ROW
};

static const struct row *find_row(qvt_status status)
{
    static const struct row outside = {"status outside the list", "UNKNOWN", QVT_UNKNOWN, 500};
    return (unsigned)status < sizeof(rows) / sizeof(rows[0]) ? &rows[status] : &outside;
}

const char *qvt_status_text(qvt_status status)
{
    return find_row(status)->text;
}

const char *qvt_status_name(qvt_status status)
{
    return find_row(status)->name;
}

int qvt_status_to_grpc(qvt_status status)
{
    return find_row(status)->grpc;
}

int qvt_status_to_http(qvt_status status)
{
    return find_row(status)->http;
}

qvt_status qvt_status_from_grpc(long code)
{
    return code < QVT_OK || code > QVT_UNAUTHENTICATED ? QVT_UNKNOWN : (qvt_status)code;
}

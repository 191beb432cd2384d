#include "base/base64.h"

#include "base/check.h"

static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

enum { NOT_IN_ALPHABET = 64 };

qvt_status base64_encode_padded(struct buf *out, qvt_slice bytes)
{
    QVT_TRY(buf_reserve(out, bytes.len / 3 * 4 + 4));

    uint8_t *at = out->data + out->len;
    for (size_t i = 0; i < bytes.len; i += 3) {
        size_t left = bytes.len - i;
        uint32_t group = (uint32_t)bytes.data[i] << 16;
        if (left > 1) {
            group |= (uint32_t)bytes.data[i + 1] << 8;
        }
        if (left > 2) {
            group |= (uint32_t)bytes.data[i + 2];
        }

        *at++ = (uint8_t)alphabet[group >> 18 & 63];
        *at++ = (uint8_t)alphabet[group >> 12 & 63];
        *at++ = left > 1 ? (uint8_t)alphabet[group >> 6 & 63] : '=';
        *at++ = left > 2 ? (uint8_t)alphabet[group & 63] : '=';
    }

    out->len = (size_t)(at - out->data);
    return QVT_OK;
}

qvt_status base64_encode(struct buf *out, qvt_slice bytes)
{
    QVT_TRY(base64_encode_padded(out, bytes));
    out->len -= (3 - bytes.len % 3) % 3;
    return QVT_OK;
}

static uint32_t digit_value(uint8_t digit, bool allow_url_safe)
{
    if (digit >= 'A' && digit <= 'Z') {
        return (uint32_t)digit - 'A';
    }
    if (digit >= 'a' && digit <= 'z') {
        return (uint32_t)digit - 'a' + 26;
    }
    if (digit >= '0' && digit <= '9') {
        return (uint32_t)digit - '0' + 52;
    }
    if (digit == '+' || (digit == '-' && allow_url_safe)) {
        return 62;
    }
    return digit == '/' || (digit == '_' && allow_url_safe) ? 63 : NOT_IN_ALPHABET;
}

/* Cuts padding off; false when it does not complete the last group. */
static bool strip_padding(qvt_slice *text)
{
    size_t padding = 0;
    while (padding < 2 && padding < text->len && text->data[text->len - 1 - padding] == '=') {
        padding++;
    }
    if (padding > 0 && text->len % 4 != 0) {
        return false;
    }
    text->len -= padding;
    return text->len % 4 != 1;
}

bool base64_read(uint8_t *out, size_t *out_len, qvt_slice text, bool allow_url_safe)
{
    uint32_t group = 0;
    unsigned bits = 0;
    *out_len = 0;
    if (!strip_padding(&text)) {
        return false;
    }

    for (size_t i = 0; i < text.len; i++) {
        uint32_t value = digit_value(text.data[i], allow_url_safe);
        if (value == NOT_IN_ALPHABET) {
            return false;
        }

        group = group << 6 | value;
        bits += 6;
        if (bits >= 8) {
            bits -= 8;
            out[(*out_len)++] = (uint8_t)(group >> bits & 0xff);
        }
    }
    return true;
}

qvt_status base64_decode(struct buf *out, qvt_slice text)
{
    size_t len = 0;
    QVT_TRY(buf_reserve(out, base64_bytes_max(text.len)));
    if (!base64_read(out->data + out->len, &len, text, false)) {
        return QVT_INVALID_ARGUMENT;
    }
    out->len += len;
    return QVT_OK;
}

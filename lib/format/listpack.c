/* listpack.c - one element of a listpack (see listpack.h). Fails: damaged bytes are reported. */
#include "lib/format/listpack.h"

bool
listpack_head_read(const uint8_t *p, size_t n, struct listpack_head *h)
{
    static const uint8_t sizes[] = {2, 3, 4, 8};
    uint8_t b = p[0];
    *h = (struct listpack_head){.bytes = 1};
    if (b < 0x80) {
        h->is_number = true;
        h->number = b;
    } else if (b < 0xC0) {
        h->content = b & 0x3F;
    } else if (b < 0xF0) {
        if (n < 2)
            return false;
        h->bytes = 2;
        h->is_number = b < 0xE0;
        h->content = h->is_number ? 0 : (size_t)(b & 0x0F) << 8 | p[1];
        h->number = (b & 0x1F) << 8 | p[1];
        h->number -= h->number >= 4096 ? 8192 : 0;
    } else if (b == 0xF0) {
        if (n < 5)
            return false;
        h->bytes = 5;
        h->content = (size_t)listpack_little(p + 1, 4, false);
    } else if (b <= 0xF4) {
        h->is_number = true;
        h->content = sizes[b - 0xF1];
    } else {
        return false;
    }
    return true;
}

size_t
listpack_int_write(int64_t number, uint8_t out[LISTPACK_HEAD_MAX])
{
    static const struct {
        int64_t limit;
        uint8_t mark, bytes;
    } sizes[] = {
        {1ll << 15, 0xF1, 2}, {1ll << 23, 0xF2, 3}, {1ll << 31, 0xF3, 4}, {INT64_MAX, 0xF4, 8}};
    if (number >= 0 && number <= 127) {
        out[0] = (uint8_t)number;
        return 1;
    }
    if (number >= -4096 && number <= 4095) {
        out[0] = (uint8_t)(0xC0 | (number >> 8 & 0x1F));
        out[1] = (uint8_t)number;
        return 2;
    }
    unsigned i = 0;
    while (i < 3 && (number >= sizes[i].limit || number < -sizes[i].limit))
        i++;
    out[0] = sizes[i].mark;
    memcpy(out + 1, &number, sizes[i].bytes); /* little-endian */
    return 1u + sizes[i].bytes;
}

size_t
listpack_head_write(size_t n, uint8_t out[LISTPACK_HEAD_MAX])
{
    uint32_t v = (uint32_t)n;
    if (n < 64) {
        out[0] = (uint8_t)(0x80 | n);
        return 1;
    }
    if (n < 4096) {
        out[0] = (uint8_t)(0xE0 | n >> 8);
        out[1] = (uint8_t)n;
        return 2;
    }
    out[0] = 0xF0;
    memcpy(out + 1, &v, sizeof v);
    return 5;
}

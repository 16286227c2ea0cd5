/* history.c - see history.h. */
#include "replication/replica/history.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "lib/base/xassert.h"

struct history_end
history_make_end(const char *id, uint64_t offset, bool is_exact)
{
    struct history_end end = {.offset = offset, .is_exact = is_exact};
    snprintf(end.id, sizeof end.id, "%.*s", (int)HISTORY_ID, id);
    return end;
}

void
history_add(struct history_list *h, struct history_end end)
{
    xassert(h->count <= HISTORY_MAX);
    if (h->count == 0 || strcmp(h->end[0].id, end.id) != 0 || h->end[0].offset != end.offset) {
        memmove(h->end + 1, h->end, (HISTORY_MAX - 1) * sizeof end);
        h->count += h->count < HISTORY_MAX;
    }
    h->end[0] = end;
}

const struct history_end *
history_find(const struct history_list *h, const char *id)
{
    const struct history_end *found = NULL;
    for (const struct history_end *e = h->end; e < h->end + h->count; e++)
        if (strcmp(e->id, id) == 0 && (!found || e->offset > found->offset))
            found = e;
    return found;
}

const char *
history_write(const struct history_list *h, char text[HISTORY_TEXT])
{
    size_t n = 0;
    text[0] = '\0';
    for (const struct history_end *e = h->end; e < h->end + h->count; e++)
        n += (size_t)snprintf(text + n, HISTORY_TEXT - n, " %.*s%c%" PRIu64, (int)HISTORY_ID, e->id,
            e->is_exact ? '=' : '~', e->offset);
    return text;
}

struct history_list
history_read(const char *text)
{
    struct history_list h = {0};
    while (h.count < HISTORY_MAX && text[0] == ' ' &&
        strspn(text + 1, "0123456789abcdef") == HISTORY_ID) {
        const char *id = text + 1, *sign = id + HISTORY_ID;
        const size_t digits = *sign == '=' || *sign == '~' ? strspn(sign + 1, "0123456789") : 0;
        int64_t offset;
        if (digits == 0 || !decimal_read(sign + 1, digits, &offset))
            break;
        h.end[h.count++] = history_make_end(id, (uint64_t)offset, *sign == '=');
        text = sign + 1 + digits;
    }
    return h;
}

struct history_list
history_get(const struct history_sh *sh)
{
    for (;;) {
        const uint64_t now = atomic_load(&sh->now);
        const struct history_list h = *(const volatile struct history_list *)&sh->list[now % 2];
        atomic_thread_fence(memory_order_acquire);
        if (atomic_load(&sh->now) == now) /* the master must outlive a damaged count */
            return h.count <= HISTORY_MAX ? h : (struct history_list){0};
    }
}

void
history_set(struct history_sh *sh, const struct history_list *h)
{
    const uint64_t next = atomic_load(&sh->now) + 1;
    sh->list[next % 2] = *h;
    atomic_store(&sh->now, next); /* pairs with history_get */
}

void
history_remember(struct history_sh *sh, struct history_end end)
{
    struct history_list h = history_get(sh);
    history_add(&h, end);
    history_set(sh, &h);
}

void
history_clear(struct history_sh *sh)
{
    atomic_store(&sh->loaded_changes, 0);
    history_set(sh, &(struct history_list){0});
}

const struct history_end *
history_loaded(const struct history_sh *sh, uint64_t changes)
{
    return atomic_load(&sh->loaded_changes) == changes + 1 ? &sh->loaded : NULL;
}

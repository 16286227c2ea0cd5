/* history.c - see history.h. */
#include "tests/play/history.h"

#include "lib/base/xassert.h"

#define TERMS (1 << 16)

static struct {
    int parent;
    uint64_t token;
    int64_t base;      /* the number of writes before this term */
    int64_t confirmed; /* its primary has confirmed its own writes up to here */
} terms[TERMS];
static int count = 1;

void
history_begin(void)
{
    count = 1;
    terms[0].confirmed = 0;
}

struct history
history_begin_term(struct history h, uint64_t token)
{
    xassert(count < TERMS);
    terms[count].parent = h.term;
    terms[count].token = token;
    terms[count].base = terms[count].confirmed = h.end;
    return (struct history){.term = count++, .end = h.end};
}

void
history_confirm(struct history h)
{
    if (h.end > terms[h.term].confirmed)
        terms[h.term].confirmed = h.end;
}

int64_t
history_confirmed(struct history h)
{
    while (h.term && terms[h.term].confirmed == terms[h.term].base)
        h = history_truncate(h, terms[h.term].base);
    return h.end < terms[h.term].confirmed ? h.end : terms[h.term].confirmed;
}

uint64_t
history_token(struct history h)
{
    return terms[h.term].token;
}

int64_t
history_shared(struct history a, struct history b)
{
    while (a.term != b.term) {
        struct history *newer = a.term > b.term ? &a : &b;
        if (terms[newer->term].base < newer->end)
            newer->end = terms[newer->term].base;
        newer->term = terms[newer->term].parent;
    }
    return a.end < b.end ? a.end : b.end;
}

struct history
history_truncate(struct history h, int64_t end)
{
    while (h.term && terms[h.term].base >= end)
        h.term = terms[h.term].parent;
    h.end = end;
    return h;
}

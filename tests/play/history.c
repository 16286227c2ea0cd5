/* history.c - see history.h. */
#include "tests/play/history.h"

#include "lib/base/xassert.h"

#define TERMS (1 << 16)

static struct {
    int parent;
    uint64_t token;
    int64_t base; /* it begins behind so many writes */
} terms[TERMS];
static int count = 1;

void
history_begin(void)
{
    count = 1;
}

struct history
history_lead(struct history h, uint64_t token)
{
    xassert(count < TERMS);
    terms[count].parent = h.term;
    terms[count].token = token;
    terms[count].base = h.end;
    return (struct history){.term = count++, .end = h.end};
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
history_cut(struct history h, int64_t end)
{
    while (h.term && terms[h.term].base >= end)
        h.term = terms[h.term].parent;
    h.end = end;
    return h;
}

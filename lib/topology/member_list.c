/* member_list.c - see member_list.h. */
#include "lib/topology/member_list.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

bool
member_list_read(struct member_list *list, const char *text)
{
    struct member_list read = {0};
    int named, at = 0;
    *list = read;
    if (sscanf(text, "%" SCNu64 " %" SCNu64 " %1d%*1[ ]%n", &read.version.token, &read.version.step,
            &named, &at) != 3)
        return false;
    size_t n = strcspn(text + at, "\r\n");
    if (at == 0 || n >= sizeof read.text || strspn(text + at, " ") >= n)
        return false;
    memcpy(read.text, text + at, n);
    if (member_list_count(read.text) > MEMBER_LIST_MOST)
        return false;
    read.named = named != 0;
    *list = read;
    return true;
}

const char *
member_list_write(const struct member_list *list, char line[MEMBER_LIST_LINE])
{
    snprintf(line, MEMBER_LIST_LINE, "%" PRIu64 " %" PRIu64 " %d %s", list->version.token,
        list->version.step, list->named, list->text);
    return line;
}

void
member_list_copy(struct member_list *to, const struct member_list *from)
{
    memmove(to, from, offsetof(struct member_list, text) + strlen(from->text) + 1);
}

bool
member_list_is_same(const struct member_list *a, const struct member_list *b)
{
    return a->version.token == b->version.token && a->version.step == b->version.step &&
        a->id == b->id && a->named == b->named && strcmp(a->text, b->text) == 0;
}

/* Moves *text to the next address, and returns its length; 0: there is none. */
static size_t
next_address(const char **text)
{
    size_t n = 0;
    while (**text == ' ')
        ++*text;
    while ((*text)[n] && (*text)[n] != ' ')
        n++;
    return n;
}

unsigned
member_list_count(const char *text)
{
    unsigned count = 0;
    for (size_t n; (n = next_address(&text)) != 0; text += n)
        count++;
    return count;
}

static bool
has_address(const char *text, const char *address, size_t len)
{
    for (size_t n; (n = next_address(&text)) != 0; text += n)
        if (n == len && strncasecmp(text, address, n) == 0)
            return true;
    return false;
}

unsigned
member_list_common(const char *text, const char *other)
{
    unsigned common = 0, bit = 1;
    for (size_t n; bit != 0 && (n = next_address(&text)) != 0; text += n, bit <<= 1)
        common |= has_address(other, text, n) ? bit : 0;
    return common;
}

bool
member_list_is_related(const char *a, const char *b)
{
    if (strcmp(a, b) == 0)
        return a[0] != '\0';
    return membership_is_related(member_list_count(a), member_list_count(b),
        (unsigned)__builtin_popcount(member_list_common(a, b)));
}

/* string_options.c - options of commands on strings (contract in string_options.h).
 *
 * Process: workers. Locks: see the header. Crash: changes nothing. Fails: with an error reply.
 */
#include "types/string/string_options.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/exec/replay.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#define DIGEST_DIGITS 16u

#define OF_SETS (STRING_OF_SET | STRING_OF_MSETEX)
#define OF_COMPARING (STRING_OF_SET | STRING_OF_DELEX)
#define OF_TIMED (OF_SETS | STRING_OF_GETEX | STRING_OF_INCREX)
#define CONDITIONS (STRING_NX | STRING_XX | STRING_COMPARES)
#define LASTS (STRING_KEEPTTL | STRING_PERSIST | STRING_TIMES)

/* `value`: where the number of the argument behind the word is kept; 0: the word stands alone. No
 * option has its value in the first member, `flags`. They are compared one by one: the commonest stand
 * first. */
#define VALUE(member) offsetof(struct string_options, member)
static const struct option_word {
    const char *word;
    unsigned flag, not_with, takers;
    size_t value;
} option_words[] = {
    {"ex", STRING_EX, LASTS & ~STRING_EX, OF_TIMED, VALUE(time)},
    {"px", STRING_PX, LASTS & ~STRING_PX, OF_TIMED, VALUE(time)},
    {"nx", STRING_NX, CONDITIONS & ~STRING_NX, OF_SETS, 0},
    {"xx", STRING_XX, CONDITIONS & ~STRING_XX, OF_SETS, 0},
    {"get", STRING_GET, 0, STRING_OF_SET, 0},
    {"keepttl", STRING_KEEPTTL, LASTS & ~STRING_KEEPTTL, OF_SETS, 0},
    {"persist", STRING_PERSIST, LASTS & ~STRING_PERSIST, STRING_OF_GETEX | STRING_OF_INCREX, 0},
    {"exat", STRING_EXAT, LASTS & ~STRING_EXAT, OF_TIMED, VALUE(time)},
    {"pxat", STRING_PXAT, LASTS & ~STRING_PXAT, OF_TIMED, VALUE(time)},
    {"ifeq", STRING_IFEQ, CONDITIONS, OF_COMPARING, VALUE(compare)},
    {"ifne", STRING_IFNE, CONDITIONS, OF_COMPARING, VALUE(compare)},
    {"ifdeq", STRING_IFDEQ, CONDITIONS, OF_COMPARING, VALUE(compare)},
    {"ifdne", STRING_IFDNE, CONDITIONS, OF_COMPARING, VALUE(compare)},
    {"enx", STRING_ENX, STRING_PERSIST, STRING_OF_INCREX, 0},
    {"saturate", STRING_SATURATE, 0, STRING_OF_INCREX, 0},
    {"byint", STRING_BYINT, STRING_BYFLOAT, STRING_OF_INCREX, VALUE(by)},
    {"byfloat", STRING_BYFLOAT, STRING_BYINT, STRING_OF_INCREX, VALUE(by)},
    {"lbound", STRING_LBOUND, 0, STRING_OF_INCREX, VALUE(lower)},
    {"ubound", STRING_UBOUND, 0, STRING_OF_INCREX, VALUE(upper)},
};

static const struct option_word *
option_at(const struct cmd *c, int i, enum string_taker taker, unsigned flags)
{
    for (size_t k = 0; k < sizeof option_words / sizeof *option_words; k++) {
        const struct option_word *w = &option_words[k];
        if (!(w->takers & taker) || (flags & w->not_with) || !cmd_arg_is(c, i, w->word))
            continue;
        if (taker == STRING_OF_INCREX && (flags & w->flag)) /* the others take the last one */
            return NULL;
        return w->value && i == c->argc - 1 ? NULL : w;
    }
    return NULL;
}

/* Reads a digest as DIGEST tells it, in letters of either case. */
static bool
read_digest(const struct resp_arg *a, uint64_t *digest)
{
    char text[DIGEST_DIGITS + 1] = "";
    if (a->len != DIGEST_DIGITS)
        return false;
    memcpy(text, a->data, DIGEST_DIGITS);
    *digest = strtoull(text, NULL, 16);
    return strspn(text, "0123456789abcdefABCDEF") == DIGEST_DIGITS;
}

bool
string_options_read(struct cmd *c, int from, enum string_taker taker, struct string_options *o)
{
    *o = (struct string_options){0};
    for (int i = from; i < c->argc; i++) {
        const struct option_word *w = option_at(c, i, taker, o->flags);
        if (w == NULL) {
            cmd_error_syntax(c);
            return false;
        }
        o->flags |= w->flag;
        if (w->value)
            *(int *)((char *)o + w->value) = ++i;
    }
    if (!(o->flags & (STRING_IFDEQ | STRING_IFDNE)) ||
        read_digest(&c->argv[o->compare], &o->digest))
        return true;
    if (replay_is(c)) /* Redis has taken it for a digest that no value has */
        return true;
    cmd_error(c, "ERR must be exactly 16 hexadecimal characters");
    return false;
}

bool
string_options_time(struct cmd *c, const struct string_options *o, int64_t *when_ms)
{
    int64_t v;
    *when_ms = -1;
    if (!o->time)
        return true;
    if (!cmd_arg_int(c, o->time, &v))
        return false;
    bool seconds = o->flags & (STRING_EX | STRING_EXAT);
    bool relative = o->flags & (STRING_EX | STRING_PX);
    bool bad = v <= 0 || (seconds && v > INT64_MAX / 1000);
    if (!bad && seconds)
        v *= 1000;
    if (!bad && relative)
        bad = __builtin_add_overflow(v, cmd_now(c), &v);
    if (bad) {
        cmd_error(c, "ERR invalid expire time in '%s' command", c->row->name);
        return false;
    }
    *when_ms = v;
    return true;
}

uint64_t
string_digest(const struct string_view *v)
{
    XXH3_state_t state;
    XXH3_64bits_reset(&state);
    for (size_t at = 0, n; at < v->len; at += n) {
        const char *piece = type_string_piece(v, at, &n);
        n = n < v->len - at ? n : v->len - at;
        XXH3_64bits_update(&state, piece, n);
        if (v->region)
            shm_region_rest(v->region);
    }
    return XXH3_64bits_digest(&state);
}

/* Is the string the one that the option names, by its bytes or by its digest? */
static bool
is_same(const struct cmd *c, const struct string_options *o, const struct key_ref *ref)
{
    struct string_view v;
    const struct resp_arg *other = &c->argv[o->compare];
    type_string_view(&v, c->engine->region, ref->place.entry);
    if (o->flags & (STRING_IFEQ | STRING_IFNE))
        return v.len == other->len && type_string_compare(&v, other->data, other->len) == 0;
    return string_digest(&v) == o->digest;
}

bool
string_holds(struct cmd *c, const struct string_options *o, const struct key_ref *ref)
{
    bool found = keyspace_found(ref);
    if ((o->flags & STRING_NX) && found)
        return false;
    if ((o->flags & (STRING_XX | STRING_IFEQ | STRING_IFDEQ)) && !found)
        return false;
    if (!(o->flags & STRING_COMPARES) || !found)
        return true;
    return is_same(c, o, ref) == !!(o->flags & (STRING_IFEQ | STRING_IFDEQ));
}

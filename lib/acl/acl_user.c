/* acl_user.c - users in private memory (see acl_user.h). */
#include "lib/acl/acl_user.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/xassert.h"

#define INDEXED_FROM 16 /* items; a linear search is as fast for fewer */

/* ---- lists --------------------------------------------------------------------------------------
 * */

static bool
is_text(const struct acl_item *i, const char *text, size_t len)
{
    return i->len == len && memcmp(i->text, text, len) == 0;
}

/* The index entry that has the item with this text, or the free entry for it. */
static uint32_t *
find_index_entry(const struct acl_items *l, const char *text, size_t len)
{
    unsigned mask = 2 * l->room - 1;
    for (unsigned i = (unsigned)XXH3_64bits(text, len);; i++) {
        uint32_t *place = &l->place[i & mask];
        if (*place == 0 || is_text(l->at[*place - 1], text, len))
            return place;
    }
}

int
acl_items_find(const struct acl_items *l, const char *text, size_t len)
{
    if (l->place)
        return (int)*find_index_entry(l, text, len) - 1;
    for (unsigned i = 0; i < l->n; i++)
        if (is_text(l->at[i], text, len))
            return (int)i;
    return -1;
}

/* Of items with the same text the first one counts. */
static void
index_item(struct acl_items *l, unsigned i)
{
    uint32_t *place = find_index_entry(l, l->at[i]->text, l->at[i]->len);
    if (*place == 0)
        *place = i + 1;
}

/* Without memory for the index, searches stay linear. */
static void
build_index(struct acl_items *l)
{
    if (l->n < INDEXED_FROM)
        return;
    l->place = calloc(2 * (size_t)l->room, sizeof *l->place);
    for (unsigned i = 0; l->place && i < l->n; i++)
        index_item(l, i);
}

static void
drop_index(struct acl_items *l)
{
    free(l->place);
    l->place = NULL;
}

bool
acl_items_add(struct acl_items *l, uint32_t what, const char *text, size_t len)
{
    if (l->n == l->room) {
        unsigned room = l->room ? l->room * 2 : 4;
        struct acl_item **more = realloc(l->at, room * sizeof *more);
        if (!more)
            return false;
        l->at = more;
        l->room = room;
        drop_index(l);
    }
    struct acl_item *i = malloc(sizeof *i + len + 1);
    if (!i)
        return false;
    i->what = what;
    i->len = (uint32_t)len;
    memcpy(i->text, text, len);
    i->text[len] = '\0';
    l->at[l->n++] = i;
    if (l->place)
        index_item(l, l->n - 1);
    else
        build_index(l);
    return true;
}

void
acl_items_remove(struct acl_items *l, unsigned i)
{
    drop_index(l);
    free(l->at[i]);
    l->n--;
    for (; i < l->n; i++)
        l->at[i] = l->at[i + 1];
}

void
acl_items_clear(struct acl_items *l)
{
    for (unsigned i = 0; i < l->n; i++)
        free(l->at[i]);
    free(l->at);
    free(l->place);
    *l = (struct acl_items){0};
}

static bool
copy_items(struct acl_items *to, const struct acl_items *from)
{
    for (unsigned i = 0; i < from->n; i++)
        if (!acl_items_add(to, from->at[i]->what, from->at[i]->text, from->at[i]->len))
            return false;
    return true;
}

/* ---- selectors ------------------------------------------------------------------------------- */

struct acl_selector *
acl_user_add_selector(struct acl_user *u, bool all_channels)
{
    struct acl_selector *more = realloc(u->selector, (u->selectors + 1) * sizeof *more);
    if (!more) {
        u->failed = true;
        return NULL;
    }
    u->selector = more;
    more[u->selectors] = (struct acl_selector){
        .flags = ACL_ALL_DATABASES | (all_channels ? ACL_ALL_CHANNELS : 0)};
    return &more[u->selectors++];
}

static void
clear_selector(struct acl_selector *s)
{
    acl_items_clear(&s->keys);
    acl_items_clear(&s->channels);
    acl_items_clear(&s->databases);
    acl_items_clear(&s->firsts);
    acl_items_clear(&s->rules);
}

void
acl_user_clear_selectors(struct acl_user *u)
{
    while (u->selectors > 1)
        clear_selector(&u->selector[--u->selectors]);
}

static bool
copy_selector(struct acl_user *to, const struct acl_selector *from)
{
    struct acl_selector *s = acl_user_add_selector(to, false);
    if (!s)
        return false;
    s->flags = from->flags;
    s->commands = from->commands;
    return copy_items(&s->keys, &from->keys) && copy_items(&s->channels, &from->channels) &&
        copy_items(&s->firsts, &from->firsts) && copy_items(&s->rules, &from->rules) &&
        copy_items(&s->databases, &from->databases);
}

/* ---- users ----------------------------------------------------------------------------------- */

struct acl_user *
acl_user_new(const char *name, size_t len, bool all_channels)
{
    struct acl_user *u = calloc(1, sizeof *u);
    if (!u)
        return NULL;
    u->flags = ACL_USER_OFF;
    u->name = malloc(len + 1);
    if (!u->name || !acl_user_add_selector(u, all_channels)) {
        acl_user_free(u);
        return NULL;
    }
    memcpy(u->name, name, len);
    u->name[len] = '\0';
    u->name_len = len;
    return u;
}

static void
clear_user(struct acl_user *u)
{
    acl_items_clear(&u->passwords);
    for (unsigned i = 0; i < u->selectors; i++)
        clear_selector(&u->selector[i]);
    free(u->selector);
    u->selector = NULL;
    u->selectors = 0;
}

void
acl_user_free(struct acl_user *u)
{
    if (!u)
        return;
    clear_user(u);
    free(u->name);
    free(u);
}

void
acl_user_copy(struct acl_user *to, const struct acl_user *from)
{
    clear_user(to);
    to->flags = from->flags;
    to->id = from->id;
    to->changed = from->changed;
    bool ok = copy_items(&to->passwords, &from->passwords);
    for (unsigned i = 0; i < from->selectors && ok; i++)
        ok = copy_selector(to, &from->selector[i]);
    to->failed |= !ok;
}

bool
acl_selector_allows(const struct acl_selector *s, unsigned command, const char *first, size_t len)
{
    if (acl_set_has(&s->commands, command))
        return true;
    for (unsigned i = 0; first && i < s->firsts.n; i++) {
        const struct acl_item *has = s->firsts.at[i];
        if (has->what == command && has->len == len && strncasecmp(has->text, first, len) == 0)
            return true;
    }
    return false;
}

bool
acl_user_is_unlimited(const struct acl_user *u)
{
    const uint32_t all = ACL_ALL_KEYS | ACL_ALL_CHANNELS | ACL_ALL_COMMANDS | ACL_ALL_DATABASES;
    for (unsigned i = 0; i < u->selectors; i++)
        if ((u->selector[i].flags & all) == all)
            return true;
    return false;
}

/* ---- passwords ------------------------------------------------------------------------------- */

void
acl_hash(const char *password, size_t len, char hash[ACL_HASH_DIGITS])
{
    static const char digits[] = "0123456789abcdef";
    unsigned char digest[EVP_MAX_MD_SIZE];
    unsigned int n = 0;
    int ok = EVP_Digest(password, len, digest, &n, EVP_sha256(), NULL);
    xassert(ok == 1 && n == ACL_HASH_DIGITS / 2);
    for (unsigned i = 0; i < n; i++) {
        hash[2 * i] = digits[digest[i] >> 4];
        hash[2 * i + 1] = digits[digest[i] & 15];
    }
}

bool
acl_user_has_password(const struct acl_user *u, const char *password, size_t len)
{
    char hash[ACL_HASH_DIGITS];
    bool found = false;
    acl_hash(password, len, hash);
    for (unsigned i = 0; i < u->passwords.n; i++) {
        unsigned char differs = 0;
        for (unsigned k = 0; k < ACL_HASH_DIGITS; k++)
            differs |= (unsigned char)(hash[k] ^ u->passwords.at[i]->text[k]);
        found |= differs == 0;
    }
    return found;
}

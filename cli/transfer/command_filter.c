/* command_filter.c - does the filter take a command of a log? (see command_filter.h)
 *
 * The idea: where a command's keys are is known to the server alone, whose table is asked for once and kept sorted by name. From it the keys
 * of most commands are counted here; the others are sent as they are to COMMAND GETKEYS. A command is taken or left as a whole: what
 * is about keys of both kinds can be neither, and the caller says so.
 */
#include "cli/transfer/command_filter.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { AT_NAME, AT_ARITY, AT_FLAGS, AT_FIRST, AT_LAST, AT_STEP, AT_END }; /* of an entry of COMMAND */

struct command_place {
    const char *name;
    int64_t first, last, step; /* first 0: to be asked for */
    bool has_keys;
};

static int
by_name(const void *a, const void *b)
{
    const struct command_place *x = a, *y = b;
    return strcasecmp(x->name, y->name);
}

/* Are the keys where the numbers say, and nowhere else? */
static bool
is_fixed(const struct resp_value *flags)
{
    for (size_t i = 0; i < flags->count; i++)
        if (flags->child[i].text != NULL && strcmp(flags->child[i].text, "movablekeys") == 0)
            return false;
    return true;
}

bool
command_filter_take_table(struct command_filter *cf, struct resp_value *reply)
{
    cf->reply = reply;
    cf->place = calloc(cf->reply->count + 1, sizeof *cf->place);
    for (size_t i = 0; cf->place != NULL && i < cf->reply->count; i++) {
        const struct resp_value *c = &cf->reply->child[i];
        if (c->count < AT_END || c->child[AT_NAME].text == NULL)
            continue;
        struct command_place *p = &cf->place[cf->places++];
        *p = (struct command_place){ .name = c->child[AT_NAME].text, .last = c->child[AT_LAST].integer, .step = c->child[AT_STEP].integer };
        p->first = is_fixed(&c->child[AT_FLAGS]) && p->step > 0 ? c->child[AT_FIRST].integer : 0;
        p->has_keys = p->first > 0 || !is_fixed(&c->child[AT_FLAGS]);
    }
    if (cf->places == 0) {
        snprintf(cf->error, sizeof cf->error, "cannot find the keys of commands: the server did not answer COMMAND");
        return false;
    }
    qsort(cf->place, cf->places, sizeof *cf->place, by_name);
    cf->ready = true;
    return true;
}

static bool
lost(struct command_filter *cf)
{
    snprintf(cf->error, sizeof cf->error, "%s", cf->link.error);
    return false;
}

static bool
connect_once(struct command_filter *cf, const struct link_address *address)
{
    cf->is_linked = cf->is_linked || link_open(&cf->link, address);
    return cf->is_linked || lost(cf);
}

static bool
load(struct command_filter *cf, const struct link_address *address)
{
    if (!connect_once(cf, address))
        return false;
    struct resp_value *reply = link_command(&cf->link, 1, &(struct resp_arg){ .data = "COMMAND", .len = 7 });
    return reply != NULL ? command_filter_take_table(cf, reply) : lost(cf);
}

static const struct command_place *
find(const struct command_filter *cf, const struct resp_arg *name)
{
    char text[64];
    if (name->len >= sizeof text)
        return NULL;
    memcpy(text, name->data, name->len);
    text[name->len] = '\0';
    return bsearch(&(struct command_place){ .name = text }, cf->place, cf->places, sizeof *cf->place, by_name);
}

static enum command_filter_result
judge(uint64_t keys, uint64_t matching)
{
    return keys == 0 || (matching > 0 && matching < keys) ? COMMAND_FILTER_BETWEEN : matching > 0 ? COMMAND_FILTER_TAKEN : COMMAND_FILTER_LEFT;
}

static void
visit_fixed(const struct command_place *p, const struct item *item, command_key_fn *fn, void *arg)
{
    int64_t last = p->last < 0 ? item->argc + p->last : p->last;
    for (int64_t i = p->first; i <= last && i < item->argc; i += p->step)
        fn(arg, item->argv[i]);
}

static bool
visit_asked(struct command_filter *cf, const struct item *item, command_key_fn *fn, void *arg)
{
    struct buf out;
    buf_init(&out);
    buf_printf(&out, "*%d\r\n$7\r\nCOMMAND\r\n$7\r\nGETKEYS\r\n", item->argc + 2);
    for (int i = 0; i < item->argc; i++) {
        buf_printf(&out, "$%zu\r\n", item->argv[i].len);
        buf_append(&out, item->argv[i].data, item->argv[i].len);
        buf_append(&out, "\r\n", 2);
    }
    bool sent = link_send(&cf->link, &out);
    buf_destroy(&out);
    struct resp_value *reply = sent ? link_read(&cf->link) : NULL;
    if (reply == NULL)
        return lost(cf);
    /* Other errors mean that the server can name no keys of this command. */
    const bool is_busy = reply->type == RESP_ERROR && (strstr(reply->text, "BUSY ") != NULL || strstr(reply->text, "max number of clients") != NULL);
    if (is_busy)
        snprintf(cf->error, sizeof cf->error, "the server has refused COMMAND GETKEYS: %.500s", reply->text);
    for (size_t i = 0; reply->type == RESP_ARRAY && i < reply->count; i++)
        if (reply->child[i].text != NULL)
            fn(arg, (struct resp_arg){ .data = reply->child[i].text, .len = reply->child[i].len });
    resp_value_destroy(reply);
    return !is_busy;
}

bool
command_filter_each_key(struct command_filter *cf, const struct link_address *address, const struct item *item, command_key_fn *fn, void *arg)
{
    if (!cf->ready && !load(cf, address))
        return false;
    const struct command_place *p = find(cf, &item->argv[0]);
    if (p == NULL || p->first <= 0)
        return connect_once(cf, address) && visit_asked(cf, item, fn, arg);
    visit_fixed(p, item, fn, arg);
    return true;
}

bool
command_filter_knows_keys(const struct command_filter *cf, const struct item *item)
{
    const struct command_place *p = cf->ready ? find(cf, &item->argv[0]) : NULL;
    return p != NULL && p->has_keys;
}

struct tally {
    const struct filter *filter;
    uint64_t keys, matching;
};

static void
count_key(void *arg, struct resp_arg key)
{
    struct tally *t = arg;
    t->keys++;
    t->matching += filter_takes_key(t->filter, key.data, key.len);
}

enum command_filter_result
command_filter_match(struct command_filter *cf, const struct link_address *address, const struct filter *f, const struct item *item)
{
    struct tally t = { .filter = f };
    return command_filter_each_key(cf, address, item, count_key, &t) ? judge(t.keys, t.matching) : COMMAND_FILTER_LOST;
}

void
command_filter_close(struct command_filter *cf)
{
    if (cf->is_linked || cf->link.reader != NULL)
        link_close(&cf->link);
    resp_value_destroy(cf->reply);
    free(cf->place);
}

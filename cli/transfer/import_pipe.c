/* import_pipe.c - requests of an import on their way to the server (see import_pipe.h). */
#include "cli/transfer/import_pipe.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "lib/base/file_mode.h"
#include "lib/base/xassert.h"
#include "cli/transfer/import_index.h"
#include "cli/transfer/import_log.h"
#include "cli/transfer/import_request.h"
#include "cli/json.h"
#include "cli/plain.h"
#include "cli/transfer/value_commands.h"
#include "lib/format/aof_check.h"

#define TEXT_MAX 256u
#define EXISTS "the key exists (use --replace or --skip-existing)"
#define TOO_LONG "it contains a string longer than the server accepts (proto-max-bulk-len)"

/* ---- rejects -------------------------------------------------------------------------------------------------------------------- */

static void
put_line(struct buf *to, bool key, uint64_t db, const char *name, size_t n, uint64_t place, const char *why)
{
    json_put(to, json_pack("{s:I, s:o, s:I, s:o}", "db", (json_int_t)db, key ? "key" : "command", json_bytes_text(name, n),
                           "place", (json_int_t)place, "error", json_bytes_text(why, strlen(why))), JSON_COMPACT);
    buf_append_str(to, "\n");
}

/* NULL with errno. */
static FILE *
open_rejects(const struct import_pipe *p)
{
    const int fd = file_mode_create(AT_FDCWD, p->rejects_path, O_WRONLY | (p->o->resume ? O_APPEND : O_TRUNC), FILE_MODE);
    FILE *f = fd < 0 ? NULL : fdopen(fd, "w");
    if (fd >= 0 && f == NULL)
        close(fd);
    return f;
}

static bool
write_reject(struct import_pipe *p, bool key, uint64_t db, const char *name, size_t n, uint64_t place, const char *why)
{
    struct buf line;
    p->counts.rejected++;
    p->state->rejected++;
    if (p->rejects_path == NULL) {
        plain_printf(stderr, "rejected: '%.*s' in database %" PRIu64 ": %s\n", (int)(n < TEXT_MAX ? n : TEXT_MAX), name, db, why);
        return true;
    }
    if (p->rejects == NULL)
        p->rejects = open_rejects(p);
    buf_init(&line);
    put_line(&line, key, db, name, n, place, why);
    bool ok = p->rejects != NULL && !buf_failed(&line) && fwrite(buf_head(&line), 1, buf_pending(&line), p->rejects) == buf_pending(&line) &&
              fflush(p->rejects) == 0;
    buf_destroy(&line);
    if (!ok) {
        char told[TEXT_MAX + 64];
        snprintf(told, sizeof told, "%.200s: the list of rejects cannot be written: %s", p->rejects_path, strerror(errno));
        return import_request_stop(p, told);
    }
    return true;
}

bool
import_pipe_reject(struct import_pipe *p, const struct item *item, const char *why)
{
    char shown[AOF_CHECK_COMMAND_MAX] = "";
    if (item == NULL)
        return write_reject(p, false, 0, "", 0, 0, why);
    if (item->kind == ITEM_COMMAND)
        aof_check_show(item->argv, item->argc, shown);
    bool key = item->kind == ITEM_KEY;
    return write_reject(p, key, item->db, key ? item->key.data : shown, key ? item->key.len : strlen(shown), item->place, why);
}

/* ---- replies -------------------------------------------------------------------------------------------------------------------- */

/* Errors that would befall whatever follows. */
static bool
ends_all(const char *error)
{
    static const char *const codes[] = { "OOM ", "NOAUTH ", "NOPERM ", "READONLY ", "MISCONF ", "LOADING ", "MASTERDOWN ", "CLUSTERDOWN ",
                                         "MOVED ", "BUSY ", "NOREPLICAS ", "WRONGPASS " };
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++)
        if (strncmp(error, codes[i], strlen(codes[i])) == 0)
            return true;
    return false;
}

static bool
in_doubt(const struct import_pipe *p, uint64_t place)
{
    return place > p->doubt_from && place <= p->doubt_to;
}

static bool
count_item(struct import_pipe *p, const struct import_open *w)
{
    if (w->purpose == IMPORT_FUNCTION) {
        p->counts.functions += w->moves_place; /* once, at the last primary */
    } else if (w->purpose == IMPORT_INDEX || w->purpose == IMPORT_INDEX_TRY) {
        p->counts.indexes++;
    } else {
        p->counts.keys++;
        p->state->keys++;
    }
    return true;
}

/* The key, library or index exists: an earlier run may have brought it. */
static bool
take_existing(struct import_pipe *p, const struct import_open *w, const char *name, const char *why)
{
    if (in_doubt(p, w->place)) {
        p->counts.doubtful++;
        return count_item(p, w);
    }
    p->counts.existing++;
    return p->o->skip_existing || write_reject(p, w->purpose != IMPORT_FUNCTION, w->db, name, w->name, w->place, why);
}

/* Deletes what was built of a key. */
static bool
clean_build(struct import_pipe *p, const struct import_open *w, const char *name)
{
    char built[BUILD_NAME_MAX];
    struct import_open open = { .purpose = IMPORT_CLEAN, .place = w->place, .db = w->db, .moves_place = true };
    build_name(&p->build_names, p->state->fingerprint, w->place, name, w->name, built);
    return import_request_follow(p, w->link, 2, (struct resp_arg[]){ import_text("DEL"), import_text(built) }, open, import_text(""));
}

/* All commands of a key are answered: it gets its name, or goes. */
static bool
finish_build(struct import_pipe *p, const struct import_open *w, const char *name)
{
    char built[BUILD_NAME_MAX];
    struct resp_arg key = { .data = name, .len = w->name };
    struct import_open open = { .purpose = IMPORT_RENAME, .place = w->place, .db = w->db, .moves_place = true, .expires_ms = w->expires_ms };
    if (w->spoiled || p->refused || p->failed_build == w->place)
        return clean_build(p, w, name);
    build_name(&p->build_names, p->state->fingerprint, w->place, name, w->name, built);
    const char *rename = p->o->replace ? "RENAME" : "RENAMENX";
    return import_request_follow(p, w->link, 3, (struct resp_arg[]){ import_text(rename), import_text(built), key }, open, key);
}

/* RENAMENX said no. */
static bool
drop_build(struct import_pipe *p, const struct import_open *w, const char *name)
{
    return (p->refused || take_existing(p, w, name, EXISTS)) && clean_build(p, w, name);
}

/* FUNCTION LOAD's error if the library is there. Another library's function of the same name is another error. */
static bool
is_library_there(const char *error)
{
    static const char end[] = "already exists";
    size_t n = strlen(error);
    return strncmp(error, "ERR Library '", 13) == 0 && n > sizeof end && strcmp(error + n - (sizeof end - 1), end) == 0;
}

/* An error that is the item's own. */
static bool
take_own_error(struct import_pipe *p, const struct import_open *w, const char *name, const char *error)
{
    if (w->purpose == IMPORT_RESTORE && strncmp(error, "BUSYKEY", 7) == 0)
        return take_existing(p, w, name, EXISTS);
    if (w->purpose == IMPORT_RENAME && strcmp(error, "ERR no such key") == 0 && w->expires_ms > 0 && w->expires_ms <= clock_wall_ms()) {
        p->counts.expired++; /* before it had its name */
        return true;
    }
    if (w->purpose == IMPORT_FUNCTION && is_library_there(error))
        return take_existing(p, w, name, error);
    if (w->purpose == IMPORT_INDEX_TRY && strstr(error, "already exists") != NULL && strstr(error, "alias") == NULL) {
        p->index_exists = true;
        return true;
    }
    if (w->purpose == IMPORT_INDEX && strstr(error, "already exists") != NULL)
        return take_existing(p, w, name, "the search index exists (use --replace or --skip-existing)");
    if (w->purpose == IMPORT_PART) {
        if (p->failed_build == w->place)
            return true;
        p->failed_build = w->place;
    }
    bool key = w->purpose != IMPORT_COMMAND && w->purpose != IMPORT_SELECT && w->purpose != IMPORT_FUNCTION;
    return write_reject(p, key, w->db, name, w->name, w->place, error);
}

static bool
take_error(struct import_pipe *p, const struct import_open *w, const char *name, const char *error)
{
    if (w->purpose == IMPORT_CLEAN)
        return true;
    if (import_request_is_closing(error))
        return import_request_stop_closed(p, name, w->name, error);
    if (ends_all(error) && !p->refused) {
        snprintf(p->error, sizeof p->error, "the server refused at '%.*s': %.300s%s", (int)(w->name < 100 ? w->name : 100), name, error,
                 strncmp(error, "MOVED ", 6) == 0 && !p->o->cluster ? "; --cluster sends each key to its primary" : "");
        p->refused = true;
    }
    bool built = w->purpose == IMPORT_PART_LAST || w->purpose == IMPORT_RENAME;
    return (p->refused || take_own_error(p, w, name, error)) && (!built || clean_build(p, w, name));
}

/* EXEC's reply has those of its commands. */
static bool
take_nested(struct import_pipe *p, const struct import_open *w, const char *name, const struct resp_value *reply)
{
    for (size_t i = 0; i < reply->count; i++)
        if (reply->child[i].type == RESP_ERROR && !take_error(p, w, name, reply->child[i].text))
            return false;
    return true;
}

static bool
take_success(struct import_pipe *p, const struct import_open *w, const char *name, const struct resp_value *reply)
{
    switch (w->purpose) {
    case IMPORT_RESTORE:
    case IMPORT_FUNCTION:
    case IMPORT_INDEX:
    case IMPORT_INDEX_TRY:
        return count_item(p, w);
    case IMPORT_RENAME:
        return reply->type == RESP_INT && reply->integer == 0 ? drop_build(p, w, name) : count_item(p, w);
    case IMPORT_ABSENT:
        return reply->integer == 0 ? count_item(p, w) : take_existing(p, w, name, EXISTS);
    case IMPORT_PART_LAST:
        return finish_build(p, w, name);
    case IMPORT_COMMAND:
        p->counts.commands++;
        p->counts.doubtful += in_doubt(p, w->place);
        return reply->type != RESP_ARRAY || take_nested(p, w, name, reply);
    default:
        return true;
    }
}

/* The reply to the oldest request. */
static bool
take_reply(struct import_pipe *p)
{
    struct import_open w = p->open[p->first];
    struct resp_value *reply = link_read(&w.link->link);
    if (reply == NULL)
        return import_request_stop(p, w.link->link.error);
    p->first = (p->first + 1) % p->cap;
    p->count--;
    w.link->open--;
    char small[TEXT_MAX], *name = w.name < sizeof small ? small : malloc(w.name + 1);
    bool ok = name != NULL || import_request_stop(p, "out of memory for a key");
    if (ok) {
        if (w.name > 0)
            memcpy(name, buf_head(&p->names), w.name);
        buf_consume(&p->names, w.name);
        ok = reply->type == RESP_ERROR ? take_error(p, &w, name, reply->text) : take_success(p, &w, name, reply);
    }
    if (ok && w.moves_place && !p->refused)
        p->state->done = w.place > p->state->done ? w.place : p->state->done;
    if (name != small)
        free(name);
    resp_value_destroy(reply);
    return ok;
}

bool
import_pipe_drain_to(struct import_pipe *p, size_t left)
{
    while (p->count > left) {
        if (!import_request_send(p) || !take_reply(p))
            return false;
    }
    buf_compact(&p->names);
    return import_state_write(p->state) || import_request_stop(p, "cannot write the import state file: is the disk full?");
}

bool
import_pipe_drain(struct import_pipe *p)
{
    bool ok = import_pipe_drain_to(p, 0);
    p->after_keys = false;
    return ok && !p->refused;
}

/* ---- requests ------------------------------------------------------------------------------------------------------------------- */

/* A command of several that build a key. */
struct building {
    struct import_pipe *p;
    struct import_link *link;
    const struct item *item;
    bool too_long; /* it has an element that the server does not take */
};

static bool
put_part(void *arg, int argc, const struct resp_arg *argv)
{
    struct building *b = arg;
    struct import_open open = { .purpose = item_word_is(argv, "exists") ? IMPORT_ABSENT : IMPORT_PART, .place = b->item->place, .db = b->item->db };
    for (int i = 0; i < argc; i++)
        b->too_long = b->too_long || argv[i].len > b->p->bulk_max;
    return !b->too_long && import_request_put(b->p, b->link, argc, argv, open, b->item->key);
}

/* Begins the key under its other name, without what an import that was killed left there. */
static bool
begin_build(struct building *b, char built[BUILD_NAME_MAX])
{
    struct import_pipe *p = b->p;
    const struct resp_arg *key = &b->item->key;
    build_name(&p->build_names, p->state->fingerprint, b->item->place, key->data, key->len, built);
    b->link = import_request_link_of(p, b->item);
    return b->link != NULL && put_part(b, 2, (struct resp_arg[]){ import_text("DEL"), import_text(built) });
}

static bool
put_built(struct import_pipe *p, const struct item *item)
{
    char built[BUILD_NAME_MAX], why[VALUE_ERROR_MAX];
    struct item under = *item;
    struct building b = { .p = p, .item = item };
    if (!begin_build(&b, built))
        return false;
    under.key = import_text(built);
    bool made = value_to_commands(&p->value, &under, put_part, &b, why);
    if (!made && !p->refused && (p->stopped || !import_pipe_reject(p, item, b.too_long ? TOO_LONG : why)))
        return false;
    struct import_open last = { .purpose = IMPORT_PART_LAST, .place = item->place, .db = item->db, .spoiled = !made, .expires_ms = item->expires_ms };
    p->after_keys = true;
    return import_request_follow(p, b.link, 2, (struct resp_arg[]){ import_text("EXISTS"), under.key }, last, item->key);
}

static bool
put_pieces(struct import_pipe *p, const struct item *item)
{
    struct building b = { .p = p, .item = item, .link = import_request_link_of(p, item) };
    const struct resp_arg build[] = { import_text("KVSTASH"), import_text("RESTORE"), import_text("BUILD"), item->key };
    const struct resp_arg built[] = { build[0], build[1], import_text("BUILT") };
    if (put_part(&b, 4, build) && value_pieces_make(item, put_part, &b) && put_part(&b, 3, built))
        return true;
    return !p->refused && !p->stopped && import_pipe_reject(p, item, b.too_long ? TOO_LONG : "out of memory for its pieces");
}

static bool
put_value(struct import_pipe *p, const struct item *item)
{
    /* A series is one RESTORE in either way, and under another name it would lose its rules. */
    if (p->o->commands && !item_is_series(item))
        return put_built(p, item);
    if (item->value.len + IMPORT_PAYLOAD_BYTES <= p->bulk_max)
        return (!p->after_keys || import_pipe_drain(p)) && import_request_restore(p, item);
    return put_built(p, item) && import_pipe_drain(p); /* keys behind it would be done before it has its name */
}

/* A hash or set whose members may expire, in the server's form; one that knows no such times gets the values. */
static bool
put_timed(struct import_pipe *p, const struct item *item)
{
    struct item made;
    char told[FIELD_TIMES_TOLD_MAX];
    const enum field_times_reader reader = rdb_form(item->form)->family == RDB_SET ? p->set_reader : p->reader;
    if (!field_times_make(&p->times, item, reader, &made, told))
        return import_pipe_reject(p, item, told);
    if (told[0] != '\0' && reader == FIELD_TIMES_UNKNOWN && p->timeless++ == 0)
        snprintf(p->first_timeless, sizeof p->first_timeless, "'%.*s': %s", (int)(item->key.len < 100 ? item->key.len : 100), item->key.data, told);
    return put_value(p, &made);
}

bool
import_pipe_is_expired(const struct import_pipe *p, const struct item *key)
{
    return key->expires_ms >= 0 && key->expires_ms <= clock_wall_ms() && !p->o->keeps_expired;
}

static bool
put_key(struct import_pipe *p, const struct item *item)
{
    char built[BUILD_NAME_MAX];
    if (in_doubt(p, item->place) && !begin_build(&(struct building){ .p = p, .item = item }, built))
        return false;
    if (import_pipe_is_expired(p, item)) {
        p->counts.expired++;
        return true;
    }
    if (value_pieces_apply(&p->pieces, item))
        return put_pieces(p, item);
    return field_times_in(item->form) ? put_timed(p, item) : put_value(p, item);
}

bool
import_pipe_skips(const struct item *item)
{
    return reserved_is(item_reserved(item), RESERVED_HIDDEN);
}

static bool
put_function(struct import_pipe *p, const struct item *item)
{
    struct import_open open = { .purpose = IMPORT_FUNCTION, .place = item->place };
    struct resp_arg word[4] = { import_text("FUNCTION"), import_text("LOAD"), import_text("REPLACE") };
    if (import_pipe_skips(item))
        return true;
    int argc = p->o->replace ? 4 : 3;
    word[argc - 1] = item->value;
    bool ok = !p->after_keys || import_pipe_drain(p);
    unsigned servers = p->links.primaries != NULL ? p->links.count : 1;
    for (unsigned i = 0; i < servers && ok; i++) {
        open.moves_place = i + 1 == servers;
        ok = import_request_put(p, import_request_link(p, i), argc, word, open, import_text("FUNCTION LOAD"));
    }
    return ok;
}

/* ---- all ------------------------------------------------------------------------------------------------------------------------ */

/* Has it a word that cannot be sent? The server would close the connection. */
static bool
is_too_long(const struct import_pipe *p, const struct item *item)
{
    if (item->kind != ITEM_COMMAND)
        return (item->kind == ITEM_KEY ? item->key.len : item->value.len) > p->bulk_max;
    for (int i = 0; i < item->argc; i++)
        if (item->argv[i].len > p->bulk_max)
            return true;
    return false;
}

static bool
put_item(struct import_pipe *p, const struct item *item)
{
    if (is_too_long(p, item))
        return import_pipe_reject(p, item, TOO_LONG);
    if (p->links.primaries != NULL && item->kind == ITEM_COMMAND)
        return import_request_stop(p, "an append-only file cannot be imported into a cluster: load the file into a server and export from there");
    if (p->links.primaries != NULL && (item->kind == ITEM_KEY || item->kind == ITEM_INDEX) && item->db != 0)
        return import_pipe_reject(p, item, "a cluster has only database 0");
    switch (item->kind) {
    case ITEM_KEY:
        return put_key(p, item);
    case ITEM_FUNCTION:
        return put_function(p, item);
    case ITEM_INDEX:
        return import_index_put(p, item);
    case ITEM_COMMAND:
        return import_log_put(p, item);
    }
    never_reached("every kind of item is above");
}

bool
import_pipe_put(struct import_pipe *p, const struct item *item)
{
    if (p->stopped || p->refused)
        return false;
    p->place = item->place;
    p->item = item;
    bool ok = put_item(p, item);
    p->item = NULL;
    return ok;
}

/* How long a word of a request may be. Where that may not be asked, it is taken for the default. */
static uint64_t
ask_bulk_max(struct link *link)
{
    int64_t bytes = RESP_BULK_DEFAULT_MAX;
    struct resp_value *reply = link_command(link, 3, (struct resp_arg[]){ { .data = "CONFIG", .len = 6 }, { .data = "GET", .len = 3 },
                                                                          { .data = "proto-max-bulk-len", .len = 18 } });
    if (reply != NULL && reply->count == 2 && reply->child[1].text != NULL)
        decimal_read(reply->child[1].text, reply->child[1].len, &bytes);
    resp_value_destroy(reply);
    return (uint64_t)bytes;
}

/* A server that does not let this be asked counts as one that has the command, and refuses what it does not know. */
static bool
has_command(struct link *link, const char *name)
{
    struct resp_value *known = link_command(link, 3, (struct resp_arg[]){ { .data = "COMMAND", .len = 7 }, { .data = "INFO", .len = 4 },
                                                                          { .data = name, .len = strlen(name) } });
    bool none = known == NULL || (known->type == RESP_ARRAY && known->count == 1 && known->child[0].type == RESP_NULL);
    resp_value_destroy(known);
    return !none;
}

/* Does the server know fields that expire, and in whose form? */
static enum field_times_reader
ask_reader(struct link *link)
{
    if (!has_command(link, "HPEXPIREAT"))
        return FIELD_TIMES_UNKNOWN;
    struct resp_value *info = link_command(link, 2, (struct resp_arg[]){ { .data = "INFO", .len = 4 }, { .data = "server", .len = 6 } });
    bool valkey = info != NULL && info->text != NULL && strstr(info->text, "\nvalkey_version:") != NULL;
    resp_value_destroy(info);
    return valkey ? FIELD_TIMES_VALKEY : FIELD_TIMES_REDIS;
}

bool
import_pipe_begin(struct import_pipe *p, const struct tool_options *o, struct import_state *state, const char *rejects_path)
{
    *p = (struct import_pipe){ .links = { .address = cli_address(&o->at) }, .o = o, .state = state, .rejects_path = rejects_path,
                               .cap = (size_t)o->pipeline + 1 };
    p->doubt_from = state->done;
    p->doubt_to = state->sent;
    p->open = calloc(p->cap, sizeof *p->open);
    if (p->open == NULL)
        return import_request_stop(p, "out of memory");
    if (!import_links_begin(&p->links, o->cluster))
        return import_request_stop(p, p->links.error);
    struct import_link *link = import_request_link(p, 0);
    if (link != NULL) {
        p->bulk_max = ask_bulk_max(&link->link);
        p->reader = ask_reader(&link->link);
        p->set_reader = has_command(&link->link, "SPEXPIREAT") ? FIELD_TIMES_REDIS : FIELD_TIMES_UNKNOWN;
    }
    return link != NULL;
}

void
import_pipe_end(struct import_pipe *p)
{
    import_links_close(&p->links);
    if (p->rejects != NULL)
        fclose(p->rejects);
    buf_destroy(&p->names);
    rdb_value_free(&p->value);
    field_times_free(&p->times);
    free(p->open);
}

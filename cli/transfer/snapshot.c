/* snapshot.c - see snapshot.h.
 *
 * The snapshots of a cluster's primaries are of different moments. A key that moves between two of
 * them could be in neither, so a slot that is moving, or has moved, fails the whole run.
 */
#include "cli/transfer/snapshot.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/transfer/full_copy.h"
#include "cli/transfer/import_request.h"
#include "cli/interrupt.h"
#include "cli/transfer/library_set.h"
#include "cli/nameless.h"
#include "cli/out_file.h"
#include "cli/plain.h"
#include "cli/transfer/primaries.h"
#include "lib/base/keyslot.h"
#include "lib/format/rdb_in.h"
#include "lib/format/rdb_out.h"

#define HEADER_BYTES 9 /* "REDIS0010" */
/* A lost machine closes no connection, and a CronJob starts no backup while the last one runs. */
#define SILENCE_MS 60000

struct snapshot {
    bool quiet;
    bool spares_disk; /* for a move: Redis must not leave the former data in its dump.rdb */
    bool is_valkey;
    struct out_file out;
    struct primaries *primaries;
    struct file_map *parts; /* the snapshot of each primary */
    struct library_set libraries;
    bool incomplete; /* the file is written, but lacks something */
    char error[2 * LINK_ERROR_MAX];
};

__attribute__((format(printf, 2, 3))) static bool
fail(struct snapshot *s, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(s->error, sizeof s->error, format, ap);
    va_end(ap);
    return false;
}

/* With rdb-only the server does not count this client as a replica, and sends no stream.
 * redis-server refuses a SYNC that comes before it has sent the reply to REPLCONF. */
static bool
ask_for_copy(const struct snapshot *s, struct link *link)
{
    static const char sync[] = "*1\r\n$4\r\nSYNC\r\n";
    const struct resp_arg words[] = {import_text("REPLCONF"), import_text("rdb-only"),
        import_text("1"), import_text("capa"), import_text("eof")};
    struct buf out = {0};
    if (s->is_valkey && !full_copy_tell_valkey_version(link))
        return false;
    link_request(&out, s->spares_disk ? 5 : 3, words);
    const bool ok = link_send(link, &out) && link_receive(link) &&
        link_send_bytes(link, sync, sizeof sync - 1);
    buf_destroy(&out);
    return ok;
}

static bool
download(struct snapshot *s, const struct link_address *address, int fd)
{
    struct link link;
    struct progress progress;
    struct full_copy copy;
    bool ok = link_open(&link, address) && ask_for_copy(s, &link) && full_copy_await(&link, &copy);
    if (ok) {
        progress_begin(&progress, "snapshot", PROGRESS_BYTES, 0, copy.bytes, s->quiet);
        ok = full_copy_receive(&link, &copy, fd, &progress);
        progress_end(&progress);
    }
    if (!ok)
        fail(s, "%s", link.error);
    link_close(&link);
    return ok;
}

/* ---- the parts of a cluster ------------------------------------------------------------------ */

/* Into a file without a name, on the disk of the output if that is a file. */
static bool
download_part(struct snapshot *s, unsigned primary)
{
    const struct link_address address = primaries_address(s->primaries, primary);
    char beside[PATH_MAX];
    struct nameless part;
    snprintf(beside, sizeof beside, "%s", s->out.aside ? s->out.aside : "");
    const char *directory = dirname(beside);
    if (!nameless_create_in(&part, directory))
        return fail(s, "a temporary file cannot be created in %s: %s", directory, strerror(errno));
    bool ok = download(s, &address, part.fd) &&
        file_map_open(&s->parts[primary], part.path, s->error);
    nameless_drop(&part);
    return ok;
}

/* Only the two nodes of a move show its marks: [slot->-node] and [slot-<-node]. */
static bool
check_no_slot_moves(struct snapshot *s, unsigned primary)
{
    const struct resp_arg words[] = {{.data = "CLUSTER", .len = 7}, {.data = "NODES", .len = 5}};
    const struct link_address address = primaries_address(s->primaries, primary);
    struct link link;
    struct resp_value *nodes = link_open(&link, &address) ? link_command(&link, 2, words) : NULL;
    bool ok = false;
    if (!nodes)
        fail(s, "%s", link.error);
    else if (nodes->type != RESP_BULK)
        fail(s, "CLUSTER NODES: %s", nodes->text ? nodes->text : "the reply is not a string");
    else if (strstr(nodes->text, "->-") || strstr(nodes->text, "-<-"))
        fail(s, "a slot of %s:%" PRId64 " is moving: try again when the migration has finished",
            address.host, address.port);
    else
        ok = true;
    resp_value_destroy(nodes);
    link_close(&link);
    return ok;
}

static bool
check_slots(struct snapshot *s)
{
    for (unsigned i = 0; i < s->primaries->count; i++)
        if (!check_no_slot_moves(s, i))
            return false;
    struct primaries *now = primaries_ask(&s->primaries->asked, s->error);
    bool ok = now &&
        (primaries_are_same(now, s->primaries) ||
            fail(s,
                "slots moved to another primary during the snapshot, so keys may be missing: try "
                "again"));
    free(now);
    return ok;
}

/* ---- one file of them ------------------------------------------------------------------------ */

/* Each part has the lowest version that its values need, and the file needs the highest. */
static bool
put_header(struct snapshot *s)
{
    const char *header = s->parts[0].bytes;
    for (unsigned i = 0; i < s->primaries->count; i++) {
        const struct file_map *part = &s->parts[i];
        if (part->n < HEADER_BYTES || part->bytes[0] != header[0])
            return fail(s, "the primaries send different formats: copy each without --cluster");
        if (memcmp(part->bytes, header, HEADER_BYTES) > 0)
            header = part->bytes;
    }
    buf_append(&s->out.buf, header, HEADER_BYTES);
    return true;
}

static void
leave_out(struct snapshot *s, const char *what)
{
    plain_printf(stderr, "kvstash-cli: left out: %s\n", what);
    s->incomplete = true;
}

static bool
is_new_library(struct snapshot *s, unsigned primary, const struct rdb_string *code)
{
    enum library_verdict verdict = library_set_add(
        &s->libraries, s->primaries, primary, rdb_string_bytes(code), code->len);
    if (verdict == LIBRARY_LEFT_OUT)
        leave_out(s, s->libraries.why);
    return verdict == LIBRARY_NEW;
}

/* A primary may have copies of keys whose slot is on its way to it. AUX fields and sizes describe
 * one server, and would be wrong for the file; but all primaries have the same search indexes. */
static bool
is_wanted(struct snapshot *s, unsigned primary, const struct rdb_in *in, enum rdb_in_item item)
{
    if (item == RDB_IN_FUNCTION)
        return is_new_library(s, primary, &in->value);
    if (item == RDB_IN_AUX)
        return primary == 0 && rdb_in_aux_is(in, "kvstash-search");
    if (item == RDB_IN_KEY)
        return s->primaries->of_slot[keyslot_of(rdb_string_bytes(&in->key), in->key.len)] ==
            primary;
    return item == RDB_IN_DATABASE || (primary == 0 && item == RDB_IN_MODULE_AUX);
}

/* A long record does not go through the buffer. */
static bool
put_record(struct out_file *out, const char *bytes, size_t n)
{
    if (n > UINT16_MAX)
        return out_file_flush(out, true) && out_file_write(out, bytes, n);
    buf_append(&out->buf, bytes, n);
    return out_file_flush(out, false);
}

/* The primaries' templates have the same ids, so the file gets a usual hash. The key's record
 * begins at `from`. Damage ends the reading of `in`. */
static bool
put_compact_hash(struct out_file *out, struct rdb_in *in, size_t from)
{
    struct rdb_read value = rdb_in_value(in);
    buf_append(&out->buf, in->r.bytes + from, in->type_at - from);
    rdb_out_byte(&out->buf, RDB_FORM_HASH);
    rdb_out_string(&out->buf, rdb_string_bytes(&in->key), in->key.len, RDB_PLAIN);
    if (!rdb_compact_expand(&value, in->type, &out->buf))
        rdb_read_fail(&in->r, value.wrong);
    return out_file_flush(out, false);
}

static bool
put_part(struct snapshot *s, unsigned primary)
{
    const struct file_map *part = &s->parts[primary];
    struct rdb_in in;
    enum rdb_in_item item = rdb_in_open(&in, part->bytes, part->n) ? RDB_IN_AUX : RDB_IN_WRONG;
    bool written = true;
    while (written && item != RDB_IN_END && item != RDB_IN_WRONG) {
        size_t from = in.r.at;
        item = rdb_in_next(&in);
        if (is_wanted(s, primary, &in, item))
            written = item == RDB_IN_KEY && rdb_compact_is(in.type)
                ? put_compact_hash(&s->out, &in, from)
                : put_record(&s->out, part->bytes + from, in.r.at - from);
    }
    bool whole = item == RDB_IN_END && rdb_in_sum_fits(&in);
    rdb_in_close(&in);
    if (!written)
        return fail(s, "%s", s->out.error);
    const struct primary *p = &s->primaries->all[primary];
    return whole || fail(s, "the snapshot of %s:%" PRId64 " is damaged", p->host, p->port);
}

static bool
join_parts(struct snapshot *s)
{
    s->out.sum = true;
    if (!put_header(s))
        return false;
    for (unsigned i = 0; i < s->primaries->count; i++)
        if (!put_part(s, i))
            return false;
    rdb_out_end(&s->out.buf);
    bool ok = out_file_flush(&s->out, true);
    rdb_out_sum(&s->out.buf, s->out.crc);
    return ok || fail(s, "%s", s->out.error);
}

static bool
download_cluster(struct snapshot *s, const struct link_address *address)
{
    if (!(s->primaries = primaries_ask(address, s->error)))
        return false;
    unsigned count = s->primaries->count, mapped = 0;
    s->parts = calloc(count, sizeof *s->parts);
    bool ok = s->parts ? check_slots(s) : fail(s, "out of memory");
    while (ok && mapped < count && (ok = download_part(s, mapped)))
        mapped++;
    ok = ok && check_slots(s) && join_parts(s);
    for (unsigned i = 0; ok && i < count; i++)
        if (primaries_has_strays(s->primaries, i, s->error))
            leave_out(s, s->error);
    if (ok && primaries_slotless_has_strays(s->primaries, s->error))
        leave_out(s, s->error);
    library_set_destroy(&s->libraries);
    while (mapped > 0)
        file_map_close(&s->parts[--mapped]);
    free(s->parts);
    free(s->primaries);
    return ok;
}

int
snapshot_main(const struct tool_options *o, int count, char **paths)
{
    struct link_address address = cli_address(&o->at);
    struct snapshot s = {
        .quiet = o->quiet, .spares_disk = o->to != NULL, .is_valkey = o->is_valkey};
    (void)count;
    address.silence_ms = SILENCE_MS;
    if (o->database != 0)
        plain_printf(stderr, "kvstash-cli: -n has no effect: a snapshot has all databases\n");
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes without MSG_NOSIGNAL, also when it closes */
    interrupt_catch();
    bool ok = out_file_open(&s.out, paths[0]) || fail(&s, "%s", s.out.error);
    ok = ok && (o->cluster ? download_cluster(&s, &address) : download(&s, &address, s.out.fd));
    if (!ok)
        out_file_abandon(&s.out);
    else if (out_file_commit(&s.out))
        return s.incomplete ? EXIT_FAILURE : EXIT_SUCCESS;
    plain_printf(
        stderr, "kvstash-cli: %s; %s was not written\n", ok ? s.out.error : s.error, paths[0]);
    return EXIT_FAILURE;
}

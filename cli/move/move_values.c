/* move_values.c - see move_values.h. */
#include "cli/move/move_values.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "cli/transfer/import_request.h"

#define KEPT_BYTES (1u << 20)
#define PIPELINE_BYTES (8u << 20)
#define NO_KEY (-2) /* PEXPIRETIME's reply */

static bool
is_asked(const struct move_value *v, unsigned shard)
{
    return v->shard == shard && v->state == MOVE_VALUE_UNREAD;
}

static void
request(struct buf *out, const char *command, struct resp_arg key, enum move_values_way way)
{
    if (way == MOVE_VALUES_ASKING)
        link_request(out, 1, (struct resp_arg[]){import_text("ASKING")});
    link_request(out, 2, (struct resp_arg[]){import_text(command), key});
}

static bool
send_requests(struct move_side *s, unsigned shard, const struct move_value *values, size_t count,
    enum move_values_way way)
{
    struct buf out = {0};
    uint64_t db = UINT64_MAX;
    char number[24];
    for (const struct move_value *v = values; v < values + count; v++) {
        if (!is_asked(v, shard))
            continue;
        if (v->key->db != db) {
            snprintf(number, sizeof number, "%" PRIu64, db = v->key->db);
            request(&out, "SELECT", import_text(number), MOVE_VALUES_WHOLE);
        }
        if (way != MOVE_VALUES_NO_DUMP)
            request(&out, "DUMP", v->key->name, way);
        request(&out, "PEXPIRETIME", v->key->name, way);
    }
    struct link *link = move_side_link(s, shard);
    const bool ok = (out.len == 0 && !buf_failed(&out)) || link_send(link, &out);
    buf_destroy(&out);
    return ok || move_fail_as(s->fault, link->error);
}

static bool
is_redirect(const char *error)
{
    return strncmp(error, "MOVED ", 6) == 0 || strncmp(error, "ASK ", 4) == 0 ||
        strncmp(error, "TRYAGAIN ", 9) == 0;
}

/* The next reply, after that to ASKING. It is no other error than a redirection. */
static struct resp_value *
read_reply(struct move_side *s, unsigned shard, enum move_values_way way)
{
    struct link *link = move_side_link(s, shard);
    struct resp_value *reply = link_read(link);
    if (reply && reply->type != RESP_ERROR && way == MOVE_VALUES_ASKING) {
        resp_value_destroy(reply);
        reply = link_read(link);
    }
    if (reply && (reply->type != RESP_ERROR || is_redirect(reply->text)))
        return reply;
    if (reply)
        restore_servers_fail(&s->servers, "%s has refused to show a value: %.500s",
            s->servers.all[shard].name, reply->text);
    move_fail_as(s->fault, reply ? s->servers.error : link->error);
    resp_value_destroy(reply);
    return NULL;
}

static bool
read_value(struct move_side *s, struct move_value *v, enum move_values_way way)
{
    resp_value_destroy(v->dump);
    v->dump = NULL;
    if (way != MOVE_VALUES_NO_DUMP && !(v->dump = read_reply(s, v->shard, way)))
        return false;
    struct resp_value *time = read_reply(s, v->shard, way);
    if (!time)
        return false;
    if (time->type == RESP_INT && !(v->dump && v->dump->type == RESP_ERROR)) {
        const bool is_absent = time->integer == NO_KEY || (v->dump && v->dump->type != RESP_BULK);
        v->state = is_absent ? MOVE_VALUE_ABSENT : MOVE_VALUE_PRESENT;
        v->expires_ms = time->integer;
    }
    resp_value_destroy(time);
    return true;
}

static bool
read_replies(struct move_side *s, unsigned shard, struct move_value *values, size_t count,
    enum move_values_way way)
{
    uint64_t db = UINT64_MAX;
    for (struct move_value *v = values; v < values + count; v++) {
        if (!is_asked(v, shard))
            continue;
        if (v->key->db != db) {
            struct resp_value *selected = read_reply(s, shard, MOVE_VALUES_WHOLE);
            if (!selected)
                return false;
            resp_value_destroy(selected);
            db = v->key->db;
        }
        if (!read_value(s, v, way))
            return false;
    }
    return true;
}

bool
move_values_ask(
    struct move_side *s, const struct move_value *values, size_t count, enum move_values_way way)
{
    bool ok = true;
    for (unsigned shard = 0; shard < move_side_count(s) && ok; shard++)
        ok = send_requests(s, shard, values, count, way);
    return ok;
}

bool
move_values_receive(
    struct move_side *s, struct move_value *values, size_t count, enum move_values_way way)
{
    bool ok = true;
    for (unsigned shard = 0; shard < move_side_count(s) && ok; shard++)
        ok = read_replies(s, shard, values, count, way);
    return ok;
}

bool
move_values_read(
    struct move_side *s, struct move_value *values, size_t count, enum move_values_way way)
{
    return move_values_ask(s, values, count, way) && move_values_receive(s, values, count, way);
}

size_t
move_values_next_count(const struct move_value *values, size_t count, size_t allowed)
{
    size_t bytes = 1;
    for (size_t i = 0; i < count; i++)
        bytes += values[i].dump ? values[i].dump->len : 0;
    if (bytes > PIPELINE_BYTES)
        return MAX(count * PIPELINE_BYTES / bytes, 1);
    return count < allowed || bytes > PIPELINE_BYTES / 2 ? allowed
                                                         : MIN(2 * allowed, MOVE_VALUES_MAX);
}

void
move_values_free(struct move_value *values, size_t count)
{
    for (size_t i = 0; i < count; i++)
        resp_value_destroy(values[i].dump);
}

/* ---- payloads -------------------------------------------------------------------------------- */

bool
move_payload_read(struct move_payload *room, struct resp_arg dump, struct item *item)
{
    if (dump.len <= IMPORT_PAYLOAD_BYTES)
        return false;
    const uint8_t *footer = (const uint8_t *)dump.data + dump.len - (IMPORT_PAYLOAD_BYTES - 1);
    const unsigned version = footer[0] | (unsigned)footer[1] << 8;
    item->form = rdb_form_of_byte((uint8_t)dump.data[0], version >= RDB_VERSION_VALKEY);
    item->value = (struct resp_arg){.data = dump.data + 1, .len = dump.len - IMPORT_PAYLOAD_BYTES};
    struct rdb_read r = rdb_read_of(item->value.data, 0, item->value.len);
    return rdb_form(item->form) && item_expand(item, &r, &room->expanded);
}

struct resp_arg
move_payload_make(struct move_payload *room, const struct item *item, enum move_product reader)
{
    struct item made = *item;
    char told[FIELD_TIMES_TOLD_MAX], footer[IMPORT_PAYLOAD_BYTES - 1];
    const bool is_hash = rdb_form(item->form)->family == RDB_HASH;
    if (is_hash && field_times_in(item->form) &&
        !field_times_make(&room->times, item,
            reader == MOVE_VALKEY ? FIELD_TIMES_VALKEY : FIELD_TIMES_REDIS, &made, told))
        return (struct resp_arg){0};
    const char form = import_request_frame(&made, footer);
    buf_clear(&room->made, KEPT_BYTES);
    buf_append(&room->made, &form, 1);
    buf_append(&room->made, made.value.data, made.value.len);
    buf_append(&room->made, footer, sizeof footer);
    return (struct resp_arg){
        .data = room->made.data, .len = buf_failed(&room->made) ? 0 : room->made.len};
}

void
move_payload_free(struct move_payload *room)
{
    buf_destroy(&room->expanded);
    buf_destroy(&room->made);
    field_times_free(&room->times);
}

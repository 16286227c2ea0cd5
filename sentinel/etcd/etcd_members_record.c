/* etcd_members_record.c - reads and writes etcd's key `engine`, the record of its members
 * (etcd_members.h).
 *
 * The record is {"members": [{"id", "client", "relays"}, ...], "joins": ID or "", "leaves": ID or
 * ""}. Each write compares the revision, so one sentinel joins and one leaves at a time.
 */
#include <string.h>

#include "lib/base/buf.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_members_internal.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/need.h"

const char *
etcd_members_text(const json_t *m, const char *field)
{
    return json_string_value(json_object_get(m, field)) ?: "";
}

const json_t *
etcd_members_find(const json_t *list, const char *field, const char *text)
{
    size_t i = 0;
    while (i < json_array_size(list) &&
        strcmp(etcd_members_text(json_array_get(list, i), field), text) != 0)
        i++;
    return json_array_get(list, i);
}

const char *
etcd_members_joiner(const struct etcd_cluster *e)
{
    return etcd_members_text(e->record, "joins");
}

const char *
etcd_members_leaver(const struct etcd_cluster *e)
{
    return etcd_members_text(e->record, "leaves");
}

const json_t *
etcd_members_recorded(const struct etcd_cluster *e)
{
    return json_object_get(e->record, "members");
}

bool
etcd_members_are_stable(const struct etcd_cluster *e)
{
    return json_array_size(etcd_members_recorded(e)) == PLACEMENT_MEMBERS &&
        !etcd_members_joiner(e)[0] && !etcd_members_leaver(e)[0];
}

const json_t *
etcd_members_get(const struct etcd_cluster *e, const char *id)
{
    return etcd_members_find(etcd_members_recorded(e), "id", id);
}

bool
etcd_members_include(const struct sentinel *s, const char *id)
{
    return etcd_members_get(etcd_of(s), id) != NULL;
}

bool
etcd_members_need_route(const struct sentinel *s, const char *id)
{
    const struct etcd_cluster *e = etcd_of(s);
    return !e->record || strcmp(id, s->id) == 0 || strcmp(id, etcd_members_joiner(e)) == 0 ||
        etcd_members_get(e, id);
}

void
etcd_members_update_urls(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    struct buf b;
    size_t i;
    const json_t *m;
    buf_init(&b);
    if (e->member && !e->learner[0])
        buf_append_str(&b, e->process.client);
    json_array_foreach(etcd_members_recorded(e), i, m)
    {
        const char *url = etcd_members_text(m, "client");
        if (strcmp(etcd_members_text(m, "id"), s->id) == 0)
            continue; /* the record may have its previous address */
        if (url[0] && strcmp(url, e->process.client) != 0)
            buf_printf(&b, "%s%s", b.len ? "," : "", url);
        if (url[0] && json_is_true(json_object_get(m, "relays")))
            transport_add(s, etcd_members_text(m, "id"), url);
    }
    if (etcd_members_joiner(e)[0] && !transport_is_known(s, etcd_members_joiner(e)) &&
        strcmp(etcd_members_joiner(e), s->id) != 0)
        /* its etcd needs the relays before it has a URL */
        transport_add(s, etcd_members_joiner(e), "");
    buf_append(&b, "", 1);
    if (b.len > 1)
        etcd_cluster_set_urls(e, b.data);
    buf_destroy(&b);
}

void
etcd_members_set_record(struct sentinel *s, const json_t *value, int64_t revision)
{
    struct etcd_cluster *e = etcd_of(s);
    if (revision <= e->revision || !json_is_array(json_object_get(value, "members")))
        return;
    json_decref(e->record);
    e->record = needed(json_deep_copy(value));
    e->revision = revision;
    etcd_members_update_urls(s);
}

static void
written(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    (void)a;
    etcd_of(s)->busy = false;
    consensus_sync_now(s); /* the next read fetches the new record */
}

void
etcd_members_write(struct sentinel *s, json_t *list, const char *who, const char *leaves)
{
    struct etcd_cluster *e = etcd_of(s);
    struct store_txn *t = store_begin(e->store);
    store_if(t, "engine", e->revision);
    store_put(t, "engine",
        needed(json_pack("{s:o, s:s, s:s}", "members", list, "joins", who, "leaves", leaves)));
    e->busy = true;
    store_send(t, ETCD_MEMBERS_TIMEOUT_MS, written, s);
}

json_t *
etcd_members_without(const struct etcd_cluster *e, const char *id)
{
    json_t *list = needed(json_array());
    size_t i;
    const json_t *m;
    json_array_foreach(etcd_members_recorded(e), i, m) if (strcmp(etcd_members_text(m, "id"), id) !=
        0) json_array_append_new(list, needed(json_deep_copy(m)));
    return list;
}

json_t *
etcd_members_with_local(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    json_t *list = etcd_members_without(e, s->id);
    json_array_append_new(list,
        needed(
            json_pack("{s:s, s:s, s:b}", "id", s->id, "client", e->process.client, "relays", 1)));
    return list;
}

bool
etcd_members_has_local(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    const json_t *m = etcd_members_get(e, s->id);
    return m && strcmp(etcd_members_text(m, "client"), e->process.client) == 0 &&
        json_is_true(json_object_get(m, "relays"));
}

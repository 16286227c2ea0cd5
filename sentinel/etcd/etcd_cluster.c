/* etcd_cluster.c - see etcd_cluster.h. */
#include "sentinel/etcd/etcd_cluster.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/conf/conf.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/etcd/certs.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/etcd/legacy_ports.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/groups/identity.h"
#include "sentinel/need.h"
#include "sentinel/groups/owner.h"
#include "sentinel/front/config_save.h"
#include "sentinel/tls.h"
#include "sentinel/unsaved.h"

#define VERSION_MS 500   /* between requests to an etcd that does not answer yet */
#define TIMEOUT_MS 2000  /* timeout: a member that has just started does not reply */
#define LOST_MS 10000    /* an etcd that is silent for so long may be lost for good */
#define DOUBLINGS_MAX 5u /* that time doubles with each etcd that never answers, up to 320 s */
#define UNFIT_MS 600000  /* after failing to create etcd, a sentinel lets others try for so long */
#define COUNT_MS 1000    /* between counts of etcd's voters */
/* The same while no change of members is expected. */
#define CALM_COUNT_MS 10000
#define PREFIX "/kvstash/"
/* The distance from the sentinel port to etcd's client port, and from that to its peer port. It
 * keeps sentinels on neighbouring ports from colliding, and stays below the ephemeral ports. */
#define PORT_OFFSET 1000

struct etcd_cluster *
etcd_of(const struct sentinel *s)
{
    return s->etcd;
}

struct store *
etcd_store(const struct sentinel *s)
{
    return s->etcd->is_good ? s->etcd->store : NULL;
}

/* ---- etcd's version -------------------------------------------------------------------------- */

/* In these versions the members' data may diverge (etcd issue 13766). */
static bool
is_harmful(const char *version)
{
    int major = 0, minor = 0, patch = 0;
    sscanf(version, "%d.%d.%d", &major, &minor, &patch);
    return major < 3 || (major == 3 && minor < 4) || (major == 3 && minor == 4 && patch == 21) ||
        (major == 3 && minor == 5 && patch < 6);
}

static void
take_version(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    struct etcd_cluster *e = s->etcd;
    const char *version = json_string_value(
        json_object_get(answer, "version") ?: json_object_get(answer, "etcdserver"));
    e->busy = false;
    if (status != 200 || !version) {
        if (!e->troubled && e->store)
            log_notice("waiting for etcd at %s: %s", e->urls, why);
        e->troubled = true;
        return;
    }
    e->is_good = !is_harmful(version);
    if (!e->is_good)
        log_warning("etcd at %s is version %s, which may lose data: use 3.4.22, 3.5.6 or a newer "
                    "one; until then %s",
            e->urls, version, groups_without_etcd(s));
}

/* Some releases of 3.5 and 3.6 report their status only to root. /version needs no login. */
static void
take_status(void *arg, long status, const json_t *answer, const char *why)
{
    struct store *store = etcd_of(arg)->store;
    if (status == HTTP_FORBIDDEN && store)
        store_call(store, "/version", NULL, TIMEOUT_MS, take_version, arg);
    else
        take_version(arg, status, answer, why);
}

static void
ask_version(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    if (!e->store || e->is_good || e->busy || clock_ms() - e->tried_ms < VERSION_MS)
        return;
    e->tried_ms = clock_ms();
    e->busy = true;
    store_call(
        e->store, "/v3/maintenance/status", needed(json_object()), TIMEOUT_MS, take_status, s);
}

/* ---- files ----------------------------------------------------------------------------------- */

static unsigned
count_urls(const char *urls)
{
    unsigned n = 1;
    for (; *urls; urls++)
        n += *urls == ',';
    return n;
}

static void
name_files(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    const struct settings *x = &s->settings;
    char dir[PATH_MAX];
    snprintf(dir, sizeof dir, "%s", x->file);
    *strrchr(dir, '/') = '\0'; /* the configuration file's directory, not the current one */
    snprintf(e->process.dir, sizeof e->process.dir, "%.3900s/kvstash-sentinel-%d",
        x->dir ? x->dir : dir, (int)(x->port ? x->port : x->tls_port));
    snprintf(e->authority, sizeof e->authority, "%s/authority.pem", e->process.dir);
    snprintf(e->authority_key, sizeof e->authority_key, "%s/authority.key", e->process.dir);
    snprintf(e->cert, sizeof e->cert, "%s/own.pem", e->process.dir);
    snprintf(e->key, sizeof e->key, "%s/own.key", e->process.dir);
    snprintf(e->file, sizeof e->file, "%s/engine.json", e->process.dir);
}

static bool
write_file(const char *path, const char *text)
{
    struct buf b;
    buf_init(&b);
    buf_append_str(&b, text);
    bool good = config_save_text(path, &b);
    chmod(path, 0600);
    buf_destroy(&b);
    return good;
}

/* The string fields of engine.json. Commit 6b70a199 writes and requires the first six. */
static const struct {
    const char *name;
    size_t at, size;
} texts[] = {
#define TEXT(name, field)                                                                          \
    {                                                                                              \
        name, offsetof(struct etcd_cluster, field), sizeof((struct etcd_cluster *)0)->field        \
    }
    TEXT("name", process.name),
    TEXT("client", process.client),
    TEXT("peer", process.peer),
    TEXT("members", process.members),
    TEXT("learner", learner),
    TEXT("left", left),
    TEXT("identity", lost),
#undef TEXT
};
#define TEXTS (sizeof texts / sizeof *texts)

void
etcd_cluster_save(struct etcd_cluster *e)
{
    json_t *all = needed(json_pack("{s:s, s:b, s:b, s:s, s:i}", "urls", e->urls ? e->urls : "",
        "member", e->member, "joins", e->process.joins, "ways",
        e->saved_addresses ? e->saved_addresses : "", "voters", e->voters));
    for (unsigned i = 0; i < TEXTS; i++)
        json_object_set_new(all, texts[i].name, needed(json_string((const char *)e + texts[i].at)));
    if (e->identity[0])
        json_object_set_new(all, "identity", needed(json_string(e->identity)));
    if (e->groups)
        json_object_set_new(all, "groups", needed(json_string(e->groups)));
    char *text = needed(json_dumps(all, JSON_INDENT(2)));
    write_file(e->file, text);
    free(text);
    json_decref(all);
}

void
etcd_cluster_set_tls_files(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    bool tls = e->urls && strstr(e->urls, "https://") != NULL;
    e->keys = (struct http_keys){"", "", "", ""};
    if (tls && e->is_external)
        e->keys = (struct http_keys){tls_file(s, "tls-ca-cert-file"), tls_file(s, "tls-cert-file"),
            tls_file(s, "tls-key-file"), tls_file(s, "tls-key-file-pass")};
    else if (tls)
        e->keys = (struct http_keys){e->authority, e->cert, e->key, ""};
}

static void
open_store(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    consensus_reset_silence(s);
    etcd_cluster_set_tls_files(s);
    if (!e->store) {
        e->store = e->spare;
        e->spare = NULL;
    }
    if (e->store)
        store_set_urls(e->store, e->urls);
    else
        e->store = store_open(e->http, e->urls, s->settings.etcd_prefix ?: PREFIX, &e->keys);
}

void
etcd_cluster_set_urls(struct etcd_cluster *e, const char *urls)
{
    if (strcmp(e->urls, urls) == 0)
        return;
    need_replace(&e->urls, urls);
    store_set_urls(e->store, urls);
    etcd_cluster_save(e);
}

/* A member that has lost its data would create a second cluster under the same name, so it must
 * join again. */
static void
look_for_data(struct etcd_cluster *e)
{
    if (!e->member || count_urls(e->urls) == 1 || etcd_process_has_data(&e->process))
        return;
    log_warning("%s/data is lost: restoring it from the other etcd members", e->process.dir);
    e->member = false;
    e->learner[0] = '\0';
}

/* Loads engine.json. False: it names no etcd cluster. */
static bool
load_state(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    json_t *all = json_load_file(e->file, 0, NULL);
    if (!all)
        return false;
    const char *urls = json_string_value(json_object_get(all, "urls"));
    const char *addresses = json_string_value(json_object_get(all, "ways"));
    if (!urls) {
        log_warning("%s is damaged: this sentinel will discover its etcd cluster again", e->file);
        json_decref(all);
        return false;
    }
    need_replace(&e->urls, urls);
    need_replace(&e->saved_addresses, addresses);
    need_replace(&e->groups, json_string_value(json_object_get(all, "groups")));
    identity_recall(s, e->groups ?: "");
    for (unsigned i = 0; i < TEXTS; i++)
        snprintf((char *)e + texts[i].at, texts[i].size, "%s",
            json_string_value(json_object_get(all, texts[i].name)) ?: "");
    e->member = json_is_true(json_object_get(all, "member"));
    e->process.joins = json_is_true(json_object_get(all, "joins"));
    e->voters = (int)json_integer_value(json_object_get(all, "voters"));
    e->added_ms = clock_ms(); /* in case the member is still a learner */
    json_decref(all);
    if (!e->urls)
        return false;
    look_for_data(e);
    transport_decode(s, e->saved_addresses ? e->saved_addresses : "");
    if (e->member)
        transport_add(s, s->id, e->process.client);
    return true;
}

/* ---- the local member ------------------------------------------------------------------------ */

bool
etcd_cluster_name_member(struct sentinel *s)
{
    struct etcd_process *x = &s->etcd->process;
    char ip[ENDPOINT_HOST];
    int port, etcd_port = (int)s->settings.etcd_port;
    if (!hello_own_address(s, ip, &port))
        return false;
    int step = port + 2 * PORT_OFFSET <= 65535 ? PORT_OFFSET : -PORT_OFFSET;
    etcd_port = etcd_port ? etcd_port : port + step;
    const char *form = strchr(ip, ':') ? "https://[%s]:%d" : "https://%s:%d";
    snprintf(x->name, sizeof x->name, "%s", s->id);
    snprintf(x->client, sizeof x->client, form, ip, etcd_port);
    snprintf(x->peer, sizeof x->peer, TRANSPORT_PEER_URL, s->id);
    return true;
}

bool
etcd_cluster_sign_cert(struct sentinel *s)
{
    const struct etcd_cluster *e = s->etcd;
    char ip[ENDPOINT_HOST];
    int port;
    return hello_own_address(s, ip, &port) &&
        certs_sign(e->authority, e->authority_key, ip, e->cert, e->key);
}

static bool
make_dir(const struct etcd_cluster *e)
{
    bool good = mkdir(e->process.dir, 0700) == 0 || errno == EEXIST;
    if (good)
        unsaved_end(e->process.dir);
    else
        unsaved_report(e->process.dir, errno);
    return good;
}

static void
create_cluster(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    e->since_ms = clock_ms(); /* delays the next attempt if this one fails */
    e->cannot_write_files = !make_dir(e) || !certs_make_authority(e->authority, e->authority_key) ||
        !etcd_cluster_name_member(s) || !etcd_cluster_sign_cert(s);
    if (e->cannot_write_files)
        return;
    snprintf(
        e->process.members, sizeof e->process.members, "%s=%s", e->process.name, e->process.peer);
    e->process.joins = false;
    e->member = e->is_new = true;
    need_replace(&e->urls, e->process.client);
    etcd_cluster_save(e);
    transport_add(s, s->id, e->process.client);
    open_store(s);
    log_notice(
        "creating an etcd cluster at %s, with data in %s", e->process.client, e->process.dir);
}

/* ---- other sentinels ------------------------------------------------------------------------- */

static void
count_voters(void *arg, long status, const json_t *answer, const char *why)
{
    struct etcd_cluster *e = etcd_of(arg);
    const json_t *m, *all = json_object_get(answer, "members");
    int n = 0, had = e->voters;
    bool own = false;
    size_t i;
    (void)status;
    (void)why;
    if (!all || !e->member)
        return; /* the count stays valid: a cluster of two cannot add a voter without this member */
    json_array_foreach(all, i, m)
    {
        const char *name = json_string_value(json_object_get(m, "name"));
        bool votes = !json_is_true(json_object_get(m, "isLearner"));
        own |= votes && name && strcmp(name, e->process.name) == 0;
        n += votes;
    }
    legacy_ports_take_members(arg, all);
    e->voters = own ? n : 0;
    e->has_voted = own;
    if (e->voters != had)
        etcd_cluster_save(e); /* etcd does not answer after a start without a majority */
}

void
etcd_cluster_call_local(
    struct sentinel *s, const char *path, json_t *body, long timeout_ms, http_done *done)
{
    const struct etcd_cluster *e = s->etcd;
    char url[sizeof e->process.client + 64];
    snprintf(url, sizeof url, "%s%s", e->process.client, path);
    http_post(e->http, url, needed(body), &e->keys, timeout_ms, done, s);
}

/* Does etcd answer in time, with all its members, and has no sentinel announced a change? */
static bool
etcd_is_calm(const struct sentinel *s)
{
    const struct etcd_cluster *e = s->etcd;
    return e->has_voted && e->voters == PLACEMENT_MEMBERS && etcd_members_are_stable(e) &&
        consensus_silent_ms(s) <= consensus_period_ms(s) * 3 / 2;
}

/* Asks the local member, which knows the voters even without a majority. The membership record
 * lists a new member only a second later, and may be unreadable by then. */
static void
ask_voters(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    if (!e->member || clock_ms() - e->counted_ms < (etcd_is_calm(s) ? CALM_COUNT_MS : COUNT_MS))
        return;
    e->counted_ms = clock_ms();
    etcd_cluster_call_local(s, "/v3/cluster/member/list", json_object(), TIMEOUT_MS, count_voters);
}

/* Would etcd lose its majority without the local member? That includes a cluster of two. */
static bool
needs_local_member(const struct etcd_cluster *e)
{
    return e->member && !e->learner[0] && e->voters > 0 && e->voters <= 2;
}

/* Stops the local member and renames its directory. Of the clusters that never answered, only the
 * last one's directory is kept, for its log. */
static void
put_aside(struct sentinel *s, const char *why)
{
    const struct etcd_cluster *e = s->etcd;
    char old[PATH_MAX + 64];
    etcd_process_stop(&s->etcd->process);
    transport_close(s);
    if (e->is_new) {
        snprintf(old, sizeof old, "%s.left", e->process.dir);
        etcd_process_delete_dir(old);
    } else {
        snprintf(old, sizeof old, "%s.left-%lld", e->process.dir, (long long)clock_wall_ms());
    }
    if (rename(e->process.dir, old) == 0)
        log_warning("%s; the old etcd data was moved to %s", why, old);
}

/* Abandons the current etcd cluster. */
static void
abandon_cluster(struct sentinel *s, const char *why)
{
    struct etcd_cluster *e = s->etcd;
    owner_leave(s, needs_local_member(e));
    put_aside(s, why);
    e->member = e->is_good = e->is_new = e->busy = e->troubled = false;
    e->learner[0] = '\0';
    need_replace(&e->urls, NULL);
    need_replace(&e->saved_addresses, NULL);
    json_decref(e->record);
    e->record = NULL;
    e->revision = 0;
    e->voters = 0;
    http_discard_replies(e->http);
    e->spare = e->store; /* requests in flight still use it */
    e->store = NULL;
    e->since_ms = clock_ms();
    if (e->left[0] && make_dir(e))
        etcd_cluster_save(e); /* this process may exit before it has another etcd */
    consensus_restart(s);
}

static void
use_cluster(struct sentinel *s, const char *urls, const char *authority, const char *key,
    const char *addresses)
{
    struct etcd_cluster *e = s->etcd;
    char ip[ENDPOINT_HOST];
    int port;
    if (!make_dir(e) || !hello_own_address(s, ip, &port))
        return;
    if (authority[0]) {
        e->cannot_write_files = !write_file(e->authority, authority) ||
            !write_file(e->authority_key, key) || !etcd_cluster_sign_cert(s);
        if (e->cannot_write_files)
            return;
    }
    need_replace(&e->urls, urls);
    need_replace(&e->saved_addresses, addresses); /* this process may exit before etcd answers */
    e->is_new = true;
    etcd_cluster_save(e);
    transport_decode(s, addresses);
    open_store(s);
    log_notice("using the etcd cluster of the other sentinels: %s", urls);
}

/* Compares an authority's certificate with the local one, like strcmp; 0 also if either is
 * missing. */
static int
compare_authority(const struct etcd_cluster *e, const char *authority)
{
    char error[CONF_ERROR_MAX];
    size_t n;
    char *own = conf_load(e->authority, &n, error);
    int order = own && authority[0] ? strcmp(authority, own) : 0;
    free(own);
    return order;
}

/* Does the other etcd cluster win over the current one? One that owns servers wins. Both sides come
 * to the same result, even if one of them gets servers meanwhile. */
static bool
is_better(const struct etcd_cluster *e, const char *urls, const char *authority, bool owns)
{
    unsigned a = count_urls(urls), b = count_urls(e->urls);
    int order = compare_authority(e, authority);
    return order != 0 && (owns != e->owns ? owns : a != b ? a > b : order < 0);
}

/* Has this sentinel created an etcd cluster that has never answered? */
static bool
is_starting(const struct etcd_cluster *e)
{
    return e->member && e->is_new;
}

static bool
runs_voter(const struct etcd_cluster *e)
{
    return e->member && !e->is_new && !e->learner[0] && !etcd_process_keeps_failing(&e->process);
}

/* Do the sentinels report that a majority of the members is running? Then etcd will answer again.
 * The URLs may lack a member that was just promoted. */
static bool
majority_runs(const struct etcd_cluster *e)
{
    unsigned all = count_urls(e->urls), voters = (unsigned)e->voters;
    unsigned part = runs_voter(e) + etcd_discovery_count_members(e, &voters);
    return 2 * part > (voters > all ? voters : all);
}

/* Has etcd been silent for long, so that it may never answer again? */
static bool
is_lost(const struct sentinel *s)
{
    const struct etcd_cluster *e = s->etcd;
    return e->store && !e->is_external && !s->node &&
        consensus_silent_ms(s) > (LOST_MS << e->silent_clusters) && !majority_runs(e);
}

void
etcd_cluster_consider(struct sentinel *s, const struct resp_value *reply)
{
    struct etcd_cluster *e = s->etcd;
    const char *urls = etcd_discovery_field(reply, "urls"),
               *authority = etcd_discovery_field(reply, "authority");
    bool owns = strcmp(etcd_discovery_field(reply, "owns"), "yes") == 0;
    bool lost = is_lost(s) && compare_authority(e, authority) != 0;
    if (e->store && (lost || is_better(e, urls, authority, owns)))
        abandon_cluster(s, "the other sentinels have a different etcd cluster: switching to it");
    if (!e->store)
        use_cluster(s, urls, authority, etcd_discovery_field(reply, "key"),
            etcd_discovery_field(reply, "ways"));
    else if (!consensus_is_fresh(s) && !e->member && compare_authority(e, authority) == 0) {
        transport_decode(s, etcd_discovery_field(reply, "ways"));
        etcd_cluster_set_urls(e, urls); /* all members were replaced while this sentinel was away */
    }
}

/* ---- periodic work --------------------------------------------------------------------------- */

/* Saves the members' addresses: after a restart the sentinel needs them before it can read from
 * etcd. */
static void
save_addresses(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    struct buf b;
    if (!consensus_is_fresh(s))
        return;
    if (is_starting(e))
        e->unfit_until_ms = 0; /* etcd was only slow */
    e->is_new = false;
    e->silent_clusters = 0;
    buf_init(&b);
    transport_encode(s, &b);
    if (strcmp(e->saved_addresses ? e->saved_addresses : "", b.data) != 0) {
        need_replace(&e->saved_addresses, b.data);
        etcd_cluster_save(e);
    }
    buf_destroy(&b);
}

/* Saves the group IDs: after a restart the sentinel contacts servers before it can read the groups'
 * records. */
static void
save_group_ids(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    char *groups = identity_of_groups(s);
    if (strcmp(e->groups ?: "{}", groups) != 0) {
        need_replace(&e->groups, groups);
        etcd_cluster_save(e);
    }
    free(groups);
}

/* An etcd cluster that has lost its majority for good never answers again, but a sentinel cannot
 * distinguish that from an outage. So it abandons the cluster only if it runs no working member, or
 * if other sentinels have no etcd. If the old cluster returns and owns the group's servers, the
 * sentinels switch back to it. */
static void
give_up_lost(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    if (!is_lost(s) || ((runs_voter(e) || is_starting(e)) && !etcd_discovery_any_without(s)))
        return;
    if (is_starting(e))
        e->unfit_until_ms = clock_ms() + UNFIT_MS; /* lets another sentinel try */
    e->silent_clusters += e->is_new && e->silent_clusters < DOUBLINGS_MAX;
    abandon_cluster(s, "the etcd cluster is lost: looking for another one");
}

/* A configuration file was copied with its ID, and etcd_advert.c has chosen this sentinel to change
 * it. */
static void
take_new_id(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    log_warning("another sentinel also has the ID %s (was the configuration file copied?): "
                "generating a new ID",
        s->id);
    sentinel_make_id(s->id);
    e->process.name[0] = '\0';
    e->needs_new_id = false;
    e->before[0] = '\0';
    e->duplicate_seen_ms = 0;
    e->voters = 0; /* the other sentinel's member runs on, so the cluster survives */
    if (!e->is_external && e->store)
        abandon_cluster(s, "this sentinel's etcd data belongs to another sentinel");
    config_save_file(s);
}

void
etcd_cluster_turn(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    char ip[ENDPOINT_HOST];
    int port;
    if (e->needs_new_id && !s->node)
        take_new_id(s);
    ask_version(s);
    if (e->is_external)
        return;
    give_up_lost(s);
    bool waits = !s->node && etcd_discovery_poll(s); /* a cluster node joins only on request */
    if (e->member)
        etcd_process_turn(&e->process);
    ask_voters(s);
    if (e->store) {
        transport_turn(s);
        save_addresses(s);
        save_group_ids(s);
        etcd_members_turn(s);
        return;
    }
    if (s->node || !hello_own_address(s, ip, &port))
        return;
    if (!e->since_ms)
        e->since_ms = clock_ms();
    if (!waits && clock_ms() - e->since_ms > ETCD_DISCOVERY_QUIET_MS)
        create_cluster(s);
}

void
etcd_cluster_open(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd = need(sizeof *e);
    e->http = http_open(s->loop);
    e->process.loop = s->loop;
    name_files(s);
    e->is_external = s->settings.etcd != NULL;
    if (e->is_external)
        need_replace(&e->urls, s->settings.etcd);
    if (e->is_external || load_state(s))
        open_store(s);
    if (e->is_external && s->settings.etcd_user)
        store_set_login(e->store, s->settings.etcd_user, s->settings.etcd_password ?: "");
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        etcd_discovery_add(s, o->id, o->at.host, o->at.port);
}

void
etcd_cluster_close(struct sentinel *s)
{
    struct etcd_cluster *e = s->etcd;
    etcd_process_stop(&e->process); /* first: it needs the relays to transfer its Raft leadership */
    transport_close(s);
    http_close(e->http);
    etcd_discovery_close(s);
    store_close(e->store);
    store_close(e->spare);
    json_decref(e->record);
    free(e->urls);
    free(e->saved_addresses);
    free(e->groups);
    free(e);
    s->etcd = NULL;
}

/* ---- for a cluster node ---------------------------------------------------------------------- */

bool
etcd_cluster_create(struct sentinel *s)
{
    create_cluster(s);
    return s->etcd->store != NULL;
}

bool
etcd_cluster_join(struct sentinel *s, const struct resp_value *reply)
{
    if (!etcd_discovery_field(reply, "urls")[0])
        return false;
    use_cluster(s, etcd_discovery_field(reply, "urls"), etcd_discovery_field(reply, "authority"),
        etcd_discovery_field(reply, "key"), etcd_discovery_field(reply, "ways"));
    return s->etcd->store != NULL;
}

bool
etcd_cluster_is_same(const struct sentinel *s, const struct resp_value *reply)
{
    char error[CONF_ERROR_MAX];
    size_t n;
    char *own = conf_load(s->etcd->authority, &n, error);
    bool same = own && strcmp(own, etcd_discovery_field(reply, "authority")) == 0;
    free(own);
    return same;
}

void
etcd_cluster_drop(struct sentinel *s)
{
    put_aside(s, "this node has left the etcd cluster");
}

/* ---- SENTINEL ENGINE ------------------------------------------------------------------------- */

static void
put_file(struct client *c, const char *name, const char *path)
{
    char error[CONF_ERROR_MAX];
    size_t n;
    char *text = conf_load(path, &n, error);
    resp_out_bulk_str(&c->out, name);
    resp_out_bulk_str(&c->out, text ? text : "");
    free(text);
}

/* Reports whether this sentinel runs a voting member, and of which etcd cluster, or that it cannot
 * run one. */
static void
put_membership(struct client *c, const struct etcd_cluster *e, bool fails)
{
    char voters[16];
    resp_out_bulk_str(&c->out, "part");
    resp_out_bulk_str(&c->out, runs_voter(e) ? "yes" : fails ? "unfit" : "no");
    resp_out_bulk_str(&c->out, "voters");
    snprintf(voters, sizeof voters, "%d", e->voters);
    resp_out_bulk_str(&c->out, voters);
    put_file(c, "authority", e->authority);
}

static void
put_access(struct client *c, const struct etcd_cluster *e)
{
    struct buf addresses;
    put_membership(c, e, false);
    put_file(c, "key", e->authority_key);
    buf_init(&addresses);
    transport_encode(c->sentinel, &addresses);
    resp_out_bulk_str(&c->out, "ways");
    resp_out_bulk_str(&c->out, addresses.data);
    buf_destroy(&addresses);
}

void
cmd_etcd(struct client *c, const struct request *q)
{
    const struct etcd_cluster *e = c->sentinel->etcd;
    (void)q;
    if (!e->store && !advert_is_unfit(c->sentinel)) {
        resp_out_null(&c->out);
        return;
    }
    /* a sentinel with no member and no reply from etcd would otherwise advertise a lost cluster for
     * ever */
    if (!e->store || is_lost(c->sentinel) ||
        (!e->is_external && !e->member && !c->sentinel->node && !consensus_is_fresh(c->sentinel))) {
        resp_out_map(&c->out, 4);
        resp_out_bulk_str(&c->out, "urls");
        resp_out_bulk_str(&c->out, "");
        put_membership(c, e, !e->store || is_starting(e));
        return;
    }
    resp_out_map(&c->out, e->is_external ? 3 : 8);
    resp_out_bulk_str(&c->out, "urls");
    resp_out_bulk_str(&c->out, e->urls);
    resp_out_bulk_str(&c->out, "owns");
    resp_out_bulk_str(&c->out, e->owns ? "yes" : "no");
    if (!e->is_external)
        put_access(c, e);
    char *groups = identity_of_groups(c->sentinel);
    resp_out_bulk_str(&c->out, "groups");
    resp_out_bulk_str(&c->out, groups);
    free(groups);
}

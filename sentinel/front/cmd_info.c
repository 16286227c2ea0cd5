/* cmd_info.c - the sentinel's INFO command: redis-sentinel's fields, etcd's state and recent
 * failovers.
 */
#include <inttypes.h>
#include <string.h>
#include <strings.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "lib/base/build_id.h"
#include "lib/base/clock.h"
#include "lib/base/version.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/front/channels.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/failover_history.h"
#include "sentinel/groups/scripts.h"
#include "sentinel/version.h"

#define SECOND_MS 1000
#define DAY_S 86400
#define FAILOVERS_SHOWN 3u /* of each group */

static void
put_server(struct buf *b, const struct sentinel *s)
{
    struct utsname os = {0};
    int64_t up = (clock_ms() - s->started_ms) / SECOND_MS;
    uname(&os);
    buf_printf(b,
        "redis_version:" REDIS_VERSION "\r\nredis_mode:sentinel\r\nkvstash_version:" KVSTASH_VERSION
        "\r\nos:%s %s %s\r\narch_bits:%zu\r\nprocess_id:%d\r\nrun_id:%s\r\ntcp_port:%" PRId64
        "\r\nserver_time_usec:%" PRId64 "\r\nuptime_in_seconds:%" PRId64
        "\r\nuptime_in_days:%" PRId64 "\r\nconfig_file:%s\r\n",
        os.sysname, os.release, os.machine, 8 * sizeof(void *), (int)getpid(), s->run_id,
        s->settings.port, clock_wall_ms() * 1000, up, up / DAY_S, s->settings.file);
    buf_printf(b, "kvstash_commit:%s\r\nkvstash_build_id:" BUILD_ID_FORMAT "\r\n", build_commit(),
        build_id_shown());
}

static void
put_clients(struct buf *b, const struct sentinel *s)
{
    buf_printf(b, "connected_clients:%u\r\nmaxclients:%" PRId64 "\r\nblocked_clients:0\r\n",
        s->clients->count, s->settings.max_clients);
}

static void
put_stats(struct buf *b, const struct sentinel *s)
{
    unsigned channels, patterns;
    channels_count(s, &channels, &patterns);
    buf_printf(b,
        "total_connections_received:%" PRIu64 "\r\ntotal_commands_processed:%" PRIu64
        "\r\ntotal_net_input_bytes:%" PRIu64 "\r\nrejected_connections:%" PRIu64
        "\r\npubsub_channels:%u\r\npubsub_patterns:%u\r\n",
        s->clients->accepted, s->clients->requests, s->clients->bytes_in, s->clients->refused,
        channels, patterns);
}

static void
put_cpu(struct buf *b, const struct sentinel *s)
{
    struct rusage own, children;
    (void)s;
    getrusage(RUSAGE_SELF, &own);
    getrusage(RUSAGE_CHILDREN, &children);
    const struct timeval *const times[] = {
        &own.ru_stime, &own.ru_utime, &children.ru_stime, &children.ru_utime};
    static const char *const names[] = {
        "used_cpu_sys", "used_cpu_user", "used_cpu_sys_children", "used_cpu_user_children"};
    for (unsigned i = 0; i < 4; i++)
        buf_printf(
            b, "%s:%ld.%06ld\r\n", names[i], (long)times[i]->tv_sec, (long)times[i]->tv_usec);
}

const char *
cmd_status(const struct group *g)
{
    return g->odown ? "odown" : g->primary->down ? "sdown" : "ok";
}

static void
put_sentinel(struct buf *b, const struct sentinel *s)
{
    unsigned i = 0;
    buf_printf(b,
        "sentinel_masters:%u\r\nsentinel_tilt:0\r\nsentinel_tilt_since_seconds:-1\r\n"
        "sentinel_running_scripts:%u\r\nsentinel_scripts_queue_length:%u\r\n"
        "sentinel_simulate_failure_flags:%u\r\n",
        group_count(s), scripts_running(s), scripts_count(s), s->fails);
    for (const struct group *g = s->groups; g; g = g->next) {
        char text[CKQUORUM_TEXT];
        if (!cmd_can_fail_over(g, text))
            buf_printf(b, "master%u_cannot_be_replaced:%s\r\n", i, text);
        buf_printf(b, "master%u:name=%s,status=%s,address=%s:%d,slaves=%u,sentinels=%u\r\n", i++,
            g->name, cmd_status(g), endpoint_shown(&g->primary->at, s->settings.announce_names),
            g->primary->at.port, member_count(g), other_count(g) + 1);
    }
}

static void
put_etcd(struct buf *b, const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    buf_printf(b, "engine_status:%s\r\nengine_urls:%s\r\nengine_process_id:%d\r\n",
        !e->store                   ? "none"
            : consensus_is_fresh(s) ? "ok"
                                    : "silent",
        e->store ? e->urls : "", e->member ? e->process.pid : 0);
}

/* The newest first. */
static void
put_failovers(struct buf *b, const struct sentinel *s)
{
    unsigned n = 0;
    for (const struct group *g = s->groups; g; g = g->next) {
        const struct failover_history *p = &g->history;
        for (unsigned i = 0; i < p->n && i < FAILOVERS_SHOWN; i++) {
            const struct failover_entry *x = &p->failover[i];
            buf_printf(b,
                "failover%u:name=%s,time=%" PRId64 ",from=%s,to=%s,reason=%s,pause_ms=%" PRId64
                ",sentinel=%s\r\n",
                n++, g->name, x->at_ms / SECOND_MS, x->from, x->to, cause_name(x->cause),
                x->pause_ms, x->by);
        }
    }
}

static const struct {
    const char *name, *title;
    void (*put)(struct buf *b, const struct sentinel *s);
} sections[] = {{"server", "Server", put_server}, {"clients", "Clients", put_clients},
    {"stats", "Stats", put_stats}, {"cpu", "CPU", put_cpu}, {"sentinel", "Sentinel", put_sentinel},
    {"engine", "Engine", put_etcd}, {"failovers", "Failovers", put_failovers}};

static bool
is_wanted(const struct request *q, const char *section)
{
    static const char *const all[] = {"all", "default", "everything"};
    for (int i = 1; i < q->argc; i++) {
        if (strcasecmp(q->argv[i], section) == 0)
            return true;
        for (unsigned k = 0; k < 3; k++)
            if (strcasecmp(q->argv[i], all[k]) == 0)
                return true;
    }
    return q->argc == 1;
}

void
cmd_info(struct client *c, const struct request *q)
{
    struct buf b;
    buf_init(&b);
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
        if (!is_wanted(q, sections[i].name))
            continue;
        buf_printf(&b, "%s# %s\r\n", b.len ? "\r\n" : "", sections[i].title);
        sections[i].put(&b, c->sentinel);
    }
    resp_out_verbatim(&c->out, "txt", b.data, b.len);
    buf_destroy(&b);
}

/* tls_keeper.c - certificates, keys and their time (see tls_keeper.h).
 *
 * What was read is wiped as soon as it is in the vault. A ticket's key is in use for a while and
 * taken for as long again, so that every ticket is good for its session's time, and none that was
 * caught on the way can be read for ever by who gets hold of the key.
 */
#include "master/tls_keeper.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/tls/tls_vault.h"
#include "lib/base/tls/tls_watch.h"
#include "master/ports.h"
#include "master/supervise/resize.h"
#include "master/settings/tls_files.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/order.h"

#define SECOND_NS 1000000000LL
#define KEY_MIN_S 3600
#define KEY_MAX_S 86400
#define DAY_S 86400

/* The process's only one, as the vault is. */
static struct {
    struct tls_material found;     /* too large for the stack; wiped after each use */
    struct config_sh config;       /* what it was read by */
    const struct tls_vault *vault; /* NULL: nothing is in force yet */
    struct tls_ends ends;          /* of the certificates in force */
    time_t told;                   /* that it ends */
    struct tls_watch watch;
    int64_t looked_ns, turned_ns;
} keeper;

static void
wipe(void)
{
    OPENSSL_cleanse(&keeper.found, tls_material_bytes(&keeper.found));
}

/* What new files would take the place of. */
static const struct tls_material *
in_force(void)
{
    return keeper.vault && keeper.vault->materials > 0 ? &keeper.vault->material : NULL;
}

/* Reads what the settings name. */
static bool
read_settled(const struct settings *s, struct tls_ends *ends, char error[SETTINGS_ERROR_MAX])
{
    struct tls_trouble trouble;
    if (tls_files_read(&keeper.found, &s->values, in_force(), ends, &trouble))
        return true;
    int named = trouble.id;
    if (s->source[named] == SETTINGS_DEFAULT) /* then who wants TLS is to be told */
        named = tls_spoken_by(&s->values);
    const char *where = s->where[named];
    return settings_fail(error, "%s%s%s", where, where[0] ? ": " : "", trouble.text);
}

/* Some clients may need what has ended, so it is told, once. */
static void
tell_ended(void)
{
    char day[32];
    struct tm tm;
    if (keeper.ends.others > time(NULL))
        return;
    strftime(day, sizeof day, "%Y-%m-%d", gmtime_r(&keeper.ends.others, &tm));
    log_notice("TLS: tls-cert-file has a chain certificate that expired on %s: clients that know a "
               "newer one do not need it",
        day);
}

bool
tls_keeper_check(const struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    struct tls_ends ends;
    bool ok = !tls_is_spoken(&s->values) || read_settled(s, &ends, error);
    wipe();
    return ok;
}

bool
tls_keeper_open(struct heritage *h, const struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    bool speaks = tls_is_spoken(&s->values);
    if (!speaks && !settings_text(s, PARAM_TLS_CERT_FILE)[0])
        return true;
    h->tls = tls_vault_create(); /* which CONFIG SET tls-port may fill */
    if (!h->tls || !tls_vault_turn_keys(h->tls))
        return settings_fail(
            error, "cannot initialize TLS: out of memory or no random bytes available");
    keeper.turned_ns = clock_ns();
    keeper.vault = h->tls;
    if (!speaks)
        return true;
    bool ok = read_settled(s, &keeper.ends, error);
    if (ok) {
        tls_vault_put(h->tls, &keeper.found);
        tell_ended();
    }
    wipe();
    return ok;
}

void
tls_keeper_leave(const struct heritage *h)
{
    if (h->tls && h->tls->tickets > 0)
        conn_table_note(&h->tls->ticket[0], sizeof h->tls->ticket[0]);
}

void
tls_keeper_resume(const struct heritage *h)
{
    static const struct tls_ticket_key none;
    struct tls_ticket_key left;
    if (h->tls && conn_table_noted(&left, sizeof left) && memcmp(&left, &none, sizeof left) != 0)
        tls_vault_add_key(h->tls, &left);
    OPENSSL_cleanse(&left, sizeof left);
}

/* ---- changes ------------------------------------------------------------------------------- */

/* Could the server speak TLS by these parameters, if they want it to? */
static bool
suits_tls(const struct heritage *h, const struct config_sh *c, struct tls_trouble *trouble)
{
    struct tls_ends ends;
    if (!tls_is_spoken(c))
        return true;
    if (!h->tls) {
        trouble->id = tls_spoken_by(c);
        snprintf(trouble->text, sizeof trouble->text,
            "the server was started without a tls-cert-file: start it with one");
        return false;
    }
    bool good = tls_files_read(&keeper.found, c, in_force(), &ends, trouble);
    wipe();
    return good;
}

/* Would these parameters do? Nothing is changed yet. While names are looked up there is no answer. */
static void
answer(const struct heritage *h, struct control_sh *control, uint64_t number)
{
    struct tls_change_sh *t = &control->tls;
    struct tls_trouble trouble;
    const char *why = NULL;
    int id = -1;
    config_copy(&keeper.config, &t->wish);
    if (!ports_find(&keeper.config))
        return;
    bool good = suits_tls(h, &keeper.config, &trouble);
    if (good)
        why = resize_refusal(h, control, &keeper.config, &id);
    if (good && !why)
        why = ports_prepare(h, &keeper.config, &id);
    t->refused = good ? id : trouble.id;
    if (good)
        snprintf(t->refusal, sizeof t->refusal, "%s", why ? why : "");
    else
        snprintf(t->refusal, sizeof t->refusal, "Unable to update TLS configuration: %.1200s",
            trouble.text);
    order_answer(order_of(control, ORDER_TRY_CONFIG), number, 0);
}

static void
use_found(struct tls_vault *vault, const struct tls_ends *ends)
{
    tls_vault_put(vault, &keeper.found);
    keeper.ends = *ends;
    keeper.told = 0;
    log_notice("TLS: certificate and key were reloaded");
    tell_ended();
}

/* What cannot be used changes nothing. */
static void
read_anew(struct tls_vault *vault)
{
    struct tls_trouble trouble;
    struct tls_ends ends;
    if (tls_files_read(&keeper.found, &keeper.config, in_force(), &ends, &trouble))
        use_found(vault, &ends);
    else
        log_warning("TLS reload failed, keeping the current certificate: %s", trouble.text);
    wipe();
}

static void
reload_if_renewed(struct tls_vault *vault, struct control_sh *control)
{
    struct tls_trouble trouble;
    struct tls_ends ends;
    const int64_t interval_s = config_value(&control->config.live, PARAM_TLS_AUTO_RELOAD_INTERVAL);
    if (!in_force() || !tls_watch_is_due(&keeper.watch, interval_s, clock_ms()) ||
        !config_snapshot(&control->config, &keeper.config) || !tls_is_spoken(&keeper.config))
        return;
    const bool readable = tls_files_collect(&keeper.found, &keeper.config, &trouble);
    if (tls_watch_has_change(&keeper.watch, readable ? &keeper.found : NULL, in_force())) {
        if (readable &&
            tls_files_check_renewal(&keeper.found, &keeper.config, in_force(), &ends, &trouble))
            use_found(vault, &ends);
        else
            tls_watch_warn(&keeper.watch, trouble.text);
    }
    wipe();
}

/* Puts in force what was published. False: it is just being changed. */
static bool
follow(const struct heritage *h, struct control_sh *control)
{
    struct order_sh *order = order_of(control, ORDER_USE_CONFIG);
    uint64_t generation = atomic_load(&control->config.generation);
    bool due = order_is_open(order) && order_last(order).number <= generation;
    if (due && !config_snapshot(&control->config, &keeper.config))
        return false;
    if (due && h->tls && tls_is_spoken(&keeper.config))
        read_anew(h->tls);
    if (due) {
        ports_take(h, control, &keeper.config);
        resize_take(h, control, &keeper.config);
    }
    order_answer(order, generation, 0);
    return true;
}

/* ---- time ------------------------------------------------------------------------------------ */

static void
turn_keys(struct tls_vault *vault, int64_t now_ns, int64_t session_s)
{
    int64_t s = session_s < KEY_MIN_S ? KEY_MIN_S : session_s > KEY_MAX_S ? KEY_MAX_S : session_s;
    if (now_ns - keeper.turned_ns > s * SECOND_NS && tls_vault_turn_keys(vault))
        keeper.turned_ns = now_ns;
}

static void
warn_of(const char *certificate, time_t end, time_t now)
{
    char day[32];
    struct tm tm;
    if (end - now > TLS_WARN_S)
        return;
    keeper.told = now;
    strftime(day, sizeof day, "%Y-%m-%d %H:%M:%S", gmtime_r(&end, &tm));
    log_warning("TLS: the certificate%s %s on %s UTC: replace it and send SIGHUP", certificate,
        end > now ? "expires" : "has expired", day);
}

/* Once a day. */
static void
warn(time_t now, bool auto_reloads)
{
    if (keeper.ends.own == 0 || now - keeper.told < DAY_S ||
        (auto_reloads && !tls_expiry_is_near(&keeper.vault->expiry, now)))
        return;
    warn_of("", keeper.ends.own, now);
    const time_t client = keeper.vault->expiry.at[TLS_ROLE_CLIENT];
    if (client && client != keeper.ends.own)
        warn_of(" of tls-client-cert-file", client, now);
}

void
tls_keeper_look(const struct heritage *h, struct control_sh *control)
{
    int64_t now_ns = clock_ns();
    const struct order_sh *order = order_of(control, ORDER_TRY_CONFIG);
    bool asked = order_is_open(order);
    /* in this order: a question makes ready other listeners than those of the change before it */
    if (follow(h, control) && asked)
        answer(h, control, order_last(order).number);
    reload_if_renewed(h->tls, control);
    if (!h->tls || now_ns - keeper.looked_ns < SECOND_NS)
        return;
    keeper.looked_ns = now_ns;
    turn_keys(h->tls, now_ns, config_value(&control->config.live, PARAM_TLS_SESSION_CACHE_TIMEOUT));
    warn(time(NULL), config_value(&control->config.live, PARAM_TLS_AUTO_RELOAD_INTERVAL) > 0);
}

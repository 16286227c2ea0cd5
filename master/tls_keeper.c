/* tls_keeper.c - reloads certificates, rotates ticket keys and warns of expiry (see tls_keeper.h).
 *
 * The master wipes what it has read as soon as that is in the vault. A ticket key encrypts for one
 * period and is accepted for another. So every ticket is valid for its session's time, and a stolen
 * key opens the recorded tickets of a limited time only.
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

/* The master has one keeper, as it has one vault. */
static struct {
    struct tls_material found;     /* too large for the stack; wiped after each use */
    struct config_sh config;       /* the parameters that named its files */
    const struct tls_vault *vault; /* NULL: nothing is in force yet */
    struct tls_ends ends;          /* of the certificates in force */
    time_t told;                   /* when the log last warned of the expiry */
    struct tls_watch watch;
    int64_t looked_ns, turned_ns;
} keeper;

static void
wipe_material(void)
{
    OPENSSL_cleanse(&keeper.found, tls_material_bytes(&keeper.found));
}

/* The certificates and keys that new files would replace; NULL: none. */
static const struct tls_material *
material_in_force(void)
{
    return keeper.vault && keeper.vault->materials > 0 ? &keeper.vault->material : NULL;
}

/* Reads the files that the settings name. */
static bool
read_configured_files(
    const struct settings *s, struct tls_ends *ends, char error[SETTINGS_ERROR_MAX])
{
    struct tls_trouble trouble;
    if (tls_files_read(&keeper.found, &s->values, material_in_force(), ends, &trouble))
        return true;
    int named = trouble.id;
    if (s->source[named] == SETTINGS_DEFAULT) /* then name the setting that turns TLS on */
        named = tls_spoken_by(&s->values);
    const char *where = s->where[named];
    return settings_fail(error, "%s%s%s", where, where[0] ? ": " : "", trouble.text);
}

/* Some clients may need an expired chain certificate, so the log reports it once. */
static void
log_expired_chain(void)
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
    bool ok = !tls_is_spoken(&s->values) || read_configured_files(s, &ends, error);
    wipe_material();
    return ok;
}

bool
tls_keeper_open(struct heritage *h, const struct settings *s, char error[SETTINGS_ERROR_MAX])
{
    bool speaks = tls_is_spoken(&s->values);
    if (!speaks && !settings_text(s, PARAM_TLS_CERT_FILE)[0])
        return true;
    h->tls = tls_vault_create(); /* which CONFIG SET tls-port may fill */
    if (!h->tls || !tls_vault_rotate_keys(h->tls))
        return settings_fail(
            error, "cannot initialize TLS: out of memory or no random bytes available");
    keeper.turned_ns = clock_ns();
    keeper.vault = h->tls;
    if (!speaks)
        return true;
    bool ok = read_configured_files(s, &keeper.ends, error);
    if (ok) {
        tls_vault_put(h->tls, &keeper.found);
        log_expired_chain();
    }
    wipe_material();
    return ok;
}

void
tls_keeper_save_ticket_key(const struct heritage *h)
{
    if (h->tls && h->tls->tickets > 0)
        conn_table_note(&h->tls->ticket[0], sizeof h->tls->ticket[0]);
}

void
tls_keeper_restore_ticket_key(const struct heritage *h)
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
    bool good = tls_files_read(&keeper.found, c, material_in_force(), &ends, trouble);
    wipe_material();
    return good;
}

/* Checks the values that CONFIG SET proposes, and puts none in force yet. It does not answer while
 * a name lookup runs. */
static void
answer_try_config(const struct heritage *h, struct control_sh *control, uint64_t number)
{
    struct tls_change_sh *t = &control->tls;
    struct tls_trouble trouble;
    const char *why = NULL;
    int id = -1;
    config_copy(&keeper.config, &t->wish);
    if (!ports_resolve(&keeper.config))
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
install_material(struct tls_vault *vault, const struct tls_ends *ends)
{
    tls_vault_put(vault, &keeper.found);
    keeper.ends = *ends;
    keeper.told = 0;
    log_notice("TLS: certificate and key were reloaded");
    log_expired_chain();
}

/* If the new files are unusable, the old certificate stays. */
static void
reload_files(struct tls_vault *vault)
{
    struct tls_trouble trouble;
    struct tls_ends ends;
    if (tls_files_read(&keeper.found, &keeper.config, material_in_force(), &ends, &trouble))
        install_material(vault, &ends);
    else
        log_warning("TLS reload failed, keeping the current certificate: %s", trouble.text);
    wipe_material();
}

static void
reload_if_renewed(struct tls_vault *vault, struct control_sh *control)
{
    struct tls_trouble trouble;
    struct tls_ends ends;
    const int64_t interval_s = config_value(&control->config.live, PARAM_TLS_AUTO_RELOAD_INTERVAL);
    if (!material_in_force() || !tls_watch_is_due(&keeper.watch, interval_s, clock_ms()) ||
        !config_snapshot(&control->config, &keeper.config) || !tls_is_spoken(&keeper.config))
        return;
    const bool readable = tls_files_collect(&keeper.found, &keeper.config, &trouble);
    if (tls_watch_has_change(&keeper.watch, readable ? &keeper.found : NULL, material_in_force())) {
        if (readable &&
            tls_files_check_renewal(
                &keeper.found, &keeper.config, material_in_force(), &ends, &trouble))
            install_material(vault, &ends);
        else
            tls_watch_warn(&keeper.watch, trouble.text);
    }
    wipe_material();
}

/* Applies the published parameters. False: a worker is just changing them. */
static bool
apply_config(const struct heritage *h, struct control_sh *control)
{
    struct order_sh *order = order_of(control, ORDER_USE_CONFIG);
    uint64_t generation = atomic_load(&control->config.generation);
    bool due = order_is_open(order) && order_last(order).number <= generation;
    if (due && !config_snapshot(&control->config, &keeper.config))
        return false;
    if (due && h->tls && tls_is_spoken(&keeper.config))
        reload_files(h->tls);
    if (due) {
        ports_apply(h, control, &keeper.config);
        resize_apply(h, control, &keeper.config);
    }
    order_answer(order, generation, 0);
    return true;
}

/* ---- time ------------------------------------------------------------------------------------ */

static void
rotate_ticket_keys(struct tls_vault *vault, int64_t now_ns, int64_t session_s)
{
    int64_t s = session_s < KEY_MIN_S ? KEY_MIN_S : session_s > KEY_MAX_S ? KEY_MAX_S : session_s;
    if (now_ns - keeper.turned_ns > s * SECOND_NS && tls_vault_rotate_keys(vault))
        keeper.turned_ns = now_ns;
}

static void
warn_if_expiring(const char *certificate, time_t end, time_t now)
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

/* Warns at most once a day. */
static void
warn_of_expiry(time_t now, bool auto_reloads)
{
    if (keeper.ends.own == 0 || now - keeper.told < DAY_S ||
        (auto_reloads && !tls_expiry_is_near(&keeper.vault->expiry, now)))
        return;
    warn_if_expiring("", keeper.ends.own, now);
    const time_t client = keeper.vault->expiry.at[TLS_ROLE_CLIENT];
    if (client && client != keeper.ends.own)
        warn_if_expiring(" of tls-client-cert-file", client, now);
}

void
tls_keeper_turn(const struct heritage *h, struct control_sh *control)
{
    int64_t now_ns = clock_ns();
    const struct order_sh *order = order_of(control, ORDER_TRY_CONFIG);
    bool asked = order_is_open(order);
    /* Apply first: checking the next change discards the listeners that were prepared for this
     * one. */
    if (apply_config(h, control) && asked)
        answer_try_config(h, control, order_last(order).number);
    reload_if_renewed(h->tls, control);
    if (!h->tls || now_ns - keeper.looked_ns < SECOND_NS)
        return;
    keeper.looked_ns = now_ns;
    rotate_ticket_keys(
        h->tls, now_ns, config_value(&control->config.live, PARAM_TLS_SESSION_CACHE_TIMEOUT));
    warn_of_expiry(
        time(NULL), config_value(&control->config.live, PARAM_TLS_AUTO_RELOAD_INTERVAL) > 0);
}

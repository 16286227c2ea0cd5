/* tls_files.c - see tls_files.h.
 *
 * From a directory of authorities the master reads only the files that OpenSSL itself would find
 * there, by the hash of their subject, so both trust the same authorities. It refuses a file that
 * is not regular, because it must not wait for a pipe. It also refuses a file that changes during
 * the read, because its writer has not finished.
 */
#include "master/settings/tls_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/tls/tls_check.h"
#include "runtime/config/tls_change.h"

#define FILE_MAX TLS_TEXT_MAX
#define HASH_DIGITS 8 /* 5ed36f99.0 */

static const char *
text_of(const struct config_sh *c, enum param_id id)
{
    return c->text[params[id].text];
}

/* Writes a text such as "tls-key-file '/etc/x.key' ", followed by the problem. Returns false. */
static bool set_trouble(struct tls_trouble *t, const struct config_sh *c, enum param_id id,
    const char *format, ...) __attribute__((format(printf, 4, 5)));

static bool
set_trouble(
    struct tls_trouble *t, const struct config_sh *c, enum param_id id, const char *format, ...)
{
    va_list ap;
    int n = snprintf(t->text, sizeof t->text, "%s '%.900s' ", params[id].name,
        params[id].flags & PARAM_SECRET ? "(hidden)" : text_of(c, id));
    va_start(ap, format);
    vsnprintf(t->text + n, sizeof t->text - (size_t)n, format, ap);
    va_end(ap);
    t->id = (int)id;
    return false;
}

/* ---- files ----------------------------------------------------------------------------------- */

/* Has nobody written to it since? */
static bool
is_file_unchanged(int fd, const struct stat *before)
{
    struct stat now;
    return fstat(fd, &now) == 0 && now.st_size == before->st_size &&
        now.st_mtim.tv_sec == before->st_mtim.tv_sec &&
        now.st_mtim.tv_nsec == before->st_mtim.tv_nsec;
}

/* Appends a file's bytes. Returns NULL, or the reason for a failure. */
static const char *
add_file(struct buf *to, const char *path)
{
    struct stat st = {0};
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    const char *why = NULL;
    if (fd < 0 || fstat(fd, &st) != 0)
        why = strerror(errno);
    else if (!S_ISREG(st.st_mode))
        why = "it is not a regular file";
    else if (st.st_size > FILE_MAX)
        why = "it is larger than 2 MiB";
    while (!why) {
        ssize_t n = buf_reserve(to, 4096) ? read(fd, to->data + to->len, to->cap - to->len) : -1;
        if (n < 0)
            why = buf_failed(to) ? "no memory" : strerror(errno);
        if (n <= 0)
            break;
        to->len += (size_t)n;
    }
    if (!why && !is_file_unchanged(fd, &st))
        why = "it is still being written: try again";
    if (fd >= 0)
        close(fd);
    return why;
}

static bool
read_file(struct buf *to, const struct config_sh *c, enum param_id id, struct tls_trouble *t)
{
    const char *path = text_of(c, id);
    if (!path[0])
        return true;
    const char *why = add_file(to, path);
    return !why ||
        set_trouble(
            t, c, id, "cannot be read by the server (user %u): %s", (unsigned)geteuid(), why);
}

static int
is_hashed(const struct dirent *d)
{
    size_t n = strspn(d->d_name, "0123456789abcdef");
    const char *number = d->d_name + n + 1;
    return n == HASH_DIGITS && d->d_name[n] == '.' && number[0] &&
        number[strspn(number, "0123456789")] == '\0';
}

static bool
read_directory(struct buf *to, const struct config_sh *c, struct tls_trouble *t)
{
    const char *dir = text_of(c, PARAM_TLS_CA_CERT_DIR), *why = NULL;
    char path[PARAM_TEXT_MAX + 300];
    struct dirent **found;
    if (!dir[0])
        return true;
    int n = scandir(dir, &found, is_hashed, alphasort);
    if (n < 0)
        return set_trouble(t, c, PARAM_TLS_CA_CERT_DIR,
            "cannot be read by the server (user %u): %s", (unsigned)geteuid(), strerror(errno));
    int added = 0;
    for (int i = 0; i < n; i++) {
        snprintf(path, sizeof path, "%s/%s", dir, found[i]->d_name);
        /* OpenSSL too skips the link of a certificate that was removed. */
        if (!why && (access(path, F_OK) == 0 || errno != ENOENT)) {
            buf_append_str(to, "\n"); /* the previous file may lack its last newline */
            why = add_file(to, path);
            added++;
        }
        free(found[i]);
    }
    free(found);
    if (why)
        return set_trouble(
            t, c, PARAM_TLS_CA_CERT_DIR, "has a certificate that cannot be read: %s", why);
    return added > 0 ||
        set_trouble(t, c, PARAM_TLS_CA_CERT_DIR,
            "has no certificates with hashed file names: run openssl rehash on it");
}

/* ---- the material ---------------------------------------------------------------------------- */

/* Adds a buffer's bytes as the next part, and wipes the buffer, because they may be secret. */
static bool
add_part(struct tls_material *m, struct buf *b, const struct config_sh *c, enum param_id id,
    struct tls_trouble *t)
{
    bool ok = tls_material_add(m, b->cap ? buf_head(b) : "", buf_pending(b));
    if (b->cap)
        OPENSSL_cleanse(b->data, b->cap);
    buf_destroy(b);
    return ok || set_trouble(t, c, id, "is too large in combination with the other TLS files");
}

static bool
add_named(
    struct tls_material *m, const struct config_sh *c, enum param_id id, struct tls_trouble *t)
{
    struct buf b;
    buf_init(&b);
    if (read_file(&b, c, id, t))
        return add_part(m, &b, c, id, t);
    buf_destroy(&b);
    return false;
}

static bool
add_trusted(struct tls_material *m, const struct config_sh *c, struct tls_trouble *t)
{
    struct buf b;
    buf_init(&b);
    if (read_file(&b, c, PARAM_TLS_CA_CERT_FILE, t) && read_directory(&b, c, t))
        return add_part(m, &b, c, PARAM_TLS_CA_CERT_FILE, t);
    buf_destroy(&b);
    return false;
}

static bool
add_text(struct tls_material *m, const struct config_sh *c, enum param_id id, struct tls_trouble *t)
{
    return tls_material_add(m, text_of(c, id), strlen(text_of(c, id))) ||
        set_trouble(t, c, id, "is too long");
}

/* In the order of enum tls_part. */
static bool
collect_material(struct tls_material *m, const struct config_sh *c, struct tls_trouble *t)
{
    static const enum tls_clients clients[] = {
        TLS_CLIENTS_UNKNOWN, TLS_CLIENTS_PROVE, TLS_CLIENTS_MAY_PROVE}; /* no, yes, optional */
    m->clients = clients[config_value(c, PARAM_TLS_AUTH_CLIENTS)];
    m->own_order = config_value(c, PARAM_TLS_PREFER_SERVER_CIPHERS) != 0;
    m->resume = config_value(c, PARAM_TLS_SESSION_CACHING) != 0;
    m->sessions = (long)config_value(c, PARAM_TLS_SESSION_CACHE_SIZE);
    m->session_s = (long)config_value(c, PARAM_TLS_SESSION_CACHE_TIMEOUT);
    m->parts = 0;
    return add_named(m, c, PARAM_TLS_CERT_FILE, t) && add_named(m, c, PARAM_TLS_KEY_FILE, t) &&
        add_text(m, c, PARAM_TLS_KEY_FILE_PASS, t) && add_trusted(m, c, t) &&
        add_named(m, c, PARAM_TLS_DH_PARAMS_FILE, t) && add_text(m, c, PARAM_TLS_PROTOCOLS, t) &&
        add_text(m, c, PARAM_TLS_CIPHERS, t) && add_text(m, c, PARAM_TLS_CIPHERSUITES, t) &&
        add_named(m, c, PARAM_TLS_CLIENT_CERT_FILE, t) &&
        add_named(m, c, PARAM_TLS_CLIENT_KEY_FILE, t) &&
        add_text(m, c, PARAM_TLS_CLIENT_KEY_FILE_PASS, t);
}

/* ---- checks ---------------------------------------------------------------------------------- */

/* Do the parameters name all files that a server needs? */
static bool
has_required_files(const struct config_sh *c, struct tls_trouble *t)
{
    int by = tls_spoken_by(c);
    const char *before = by == PARAM_TLS_PORT ? "there is a " : "";
    const char *behind = by == PARAM_TLS_PORT ? "" : " is yes";
    for (unsigned i = 0; i < 2; i++) {
        enum param_id id = i == 0 ? PARAM_TLS_CERT_FILE : PARAM_TLS_KEY_FILE;
        if (!text_of(c, id)[0])
            return set_trouble(t, c, id, "is empty: it is required because %s%s%s", before,
                params[by].name, behind);
    }
    if (text_of(c, PARAM_TLS_CA_CERT_FILE)[0] || text_of(c, PARAM_TLS_CA_CERT_DIR)[0])
        return true;
    if (config_value(c, PARAM_TLS_AUTH_CLIENTS))
        return set_trouble(t, c, PARAM_TLS_CA_CERT_FILE,
            "is empty, and so is tls-ca-cert-dir: set one to verify client certificates, or set "
            "tls-auth-clients to no");
    return !config_value(c, PARAM_TLS_REPLICATION) ||
        set_trouble(t, c, PARAM_TLS_CA_CERT_FILE,
            "is empty, and so is tls-ca-cert-dir: set one to verify the primary's certificate, "
            "since tls-replication is yes");
}

/* Clients use only those certificates of the chain that they need (RFC 8446 4.4.2): an old root
 * that has signed a newer one may have expired long ago. */
static struct tls_ends
expiry_times(SSL_CTX *ctx)
{
    STACK_OF(X509) *chain = NULL;
    struct tls_ends ends = {.own = tls_certificate_end(SSL_CTX_get0_certificate(ctx))};
    ends.others = ends.own;
    SSL_CTX_get0_chain_certs(ctx, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        time_t end = tls_certificate_end(sk_X509_value(chain, i));
        ends.others = end < ends.others ? end : ends.others;
    }
    return ends;
}

static const enum param_id part_params[TLS_PARTS] = {[TLS_CERT] = PARAM_TLS_CERT_FILE,
    [TLS_KEY] = PARAM_TLS_KEY_FILE,
    [TLS_PASSWORD] = PARAM_TLS_KEY_FILE_PASS,
    [TLS_TRUSTED] = PARAM_TLS_CA_CERT_FILE,
    [TLS_DH_PARAMS] = PARAM_TLS_DH_PARAMS_FILE,
    [TLS_PROTOCOLS] = PARAM_TLS_PROTOCOLS,
    [TLS_CIPHERS] = PARAM_TLS_CIPHERS,
    [TLS_SUITES] = PARAM_TLS_CIPHERSUITES,
    [TLS_CLIENT_CERT] = PARAM_TLS_CLIENT_CERT_FILE,
    [TLS_CLIENT_KEY] = PARAM_TLS_CLIENT_KEY_FILE,
    [TLS_CLIENT_PASSWORD] = PARAM_TLS_CLIENT_KEY_FILE_PASS};

bool
tls_files_collect(struct tls_material *m, const struct config_sh *c, struct tls_trouble *trouble)
{
    return has_required_files(c, trouble) && collect_material(m, c, trouble);
}

static bool
check_material(const struct tls_material *m, const struct config_sh *c,
    const struct tls_material *in_force, struct tls_ends *ends, struct tls_trouble *trouble)
{
    struct tls_fault fault;
    char day[32];
    struct tm tm;
    SSL_CTX *ctx = tls_context_make(m, &fault);
    SSL_CTX *client = ctx ? tls_context_make_client(m, &fault) : NULL;
    bool good = client && tls_check(ctx, m, in_force, &fault);
    if (good)
        *ends = expiry_times(ctx);
    SSL_CTX_free(ctx);
    SSL_CTX_free(client);
    if (!good)
        return set_trouble(trouble, c, part_params[fault.part], "%s", fault.why);
    if (ends->own > time(NULL))
        return true;
    strftime(day, sizeof day, "%Y-%m-%d %H:%M:%S", gmtime_r(&ends->own, &tm));
    return set_trouble(
        trouble, c, PARAM_TLS_CERT_FILE, "has a certificate that expired on %s UTC: renew it", day);
}

bool
tls_files_read(struct tls_material *m, const struct config_sh *c,
    const struct tls_material *in_force, struct tls_ends *ends, struct tls_trouble *trouble)
{
    return tls_files_collect(m, c, trouble) && check_material(m, c, in_force, ends, trouble);
}

bool
tls_files_check_renewal(const struct tls_material *m, const struct config_sh *c,
    const struct tls_material *in_force, struct tls_ends *ends, struct tls_trouble *trouble)
{
    struct tls_fault fault;
    if (!tls_check_renewal(m, in_force, &fault))
        return set_trouble(trouble, c, part_params[fault.part], "%s", fault.why);
    return check_material(m, c, in_force, ends, trouble);
}

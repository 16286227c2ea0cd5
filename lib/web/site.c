/* site.c - see site.h. */
#include "lib/web/site.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "lib/base/address.h"
#include "lib/base/log/audit_line.h"
#include "lib/base/loopback.h"
#include "lib/web/mhd.h"
#include "lib/web/request_deadline.h"

#define IDLE_TIMEOUT_S 10u /* closes a connection on which nothing moves */
#define TURN_MS 1000u      /* between two checks for slow clients, at most */
#define TEXT_KEPT 65536    /* bytes of the page's buffer that stay between two requests */
#define CONTENT_POLICY                                                                             \
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; " \
    "frame-ancestors 'none'; base-uri 'none'; form-action 'none'"

/* ---- access control -------------------------------------------------------------------------- */

/* Does the request name the server by an address, or as localhost? A foreign page could point its
 * own name here (DNS rebinding), and the browser would let it read the answers. */
static bool
is_called_directly(struct MHD_Connection *c)
{
    const char *host = mhd.lookup_connection_value(c, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST);
    struct in6_addr address;
    char name[INET6_ADDRSTRLEN];
    if (!host)
        return true; /* no browser leaves it out */
    bool six = host[0] == '[';
    size_t len = strcspn(host + six, six ? "]" : ":");
    if (len >= sizeof name)
        return false;
    memcpy(name, host + six, len);
    name[len] = '\0';
    return strcasecmp(name, "localhost") == 0 ||
        inet_pton(six ? AF_INET6 : AF_INET, name, &address);
}

enum access
site_judge(struct site *s, struct MHD_Connection *c, const char *const command[2])
{
    const union MHD_ConnectionInfo *peer = mhd.get_connection_info(
        c, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    char *password = NULL, *name = mhd.basic_auth_get_username_password(c, &password);
    struct reader r = {.here = peer && loopback_is(peer->client_addr) && is_called_directly(c),
        .proven = https_has_trusted_client(c),
        .name = name,
        .password = password};
    enum access access = s->judge(s->owner, &r, command);
    mhd.free(name);
    mhd.free(password);
    return access;
}

/* A browser first asks without a login, to learn that it needs one. That is no refusal. */
static void
audit_refusal(struct MHD_Connection *c, const struct page *p, enum access access)
{
    const union MHD_ConnectionInfo *info = mhd.get_connection_info(
        c, MHD_CONNECTION_INFO_CONNECTION_FD);
    char local[ADDRESS_TEXT], peer[ADDRESS_TEXT] = "";
    char *password = NULL, *name = mhd.basic_auth_get_username_password(c, &password);
    if (info)
        address_ends(info->connect_fd, local, peer);
    if (name || access != ACCESS_UNKNOWN)
        audit_line_log(access == ACCESS_UNKNOWN ? "login refused" : "refused page",
            name && name[0] ? name : "default", peer, p->path);
    mhd.free(name);
    mhd.free(password);
}

/* Returns the HTTP status; 200: the client may read the page. */
static unsigned
check_page_access(struct site *s, struct MHD_Connection *c, const struct page *p)
{
    static const struct {
        unsigned status;
        const char *why;
    } answers[] = {
        [ACCESS_GIVEN] = {MHD_HTTP_OK, ""},
        [ACCESS_UNKNOWN] = {MHD_HTTP_UNAUTHORIZED,
            "authentication required: send the name and password of a server user\n"},
        [ACCESS_DENIED] = {MHD_HTTP_FORBIDDEN,
            "this user may not run the command that this page requires\n"},
        [ACCESS_PROTECTED] = {MHD_HTTP_FORBIDDEN,
            "the server has no password, so it accepts only local requests (protected-mode)\n"},
    };
    enum access access = p->command[0] ? site_judge(s, c, p->command) : ACCESS_GIVEN;
    if (access != ACCESS_GIVEN && s->audits(s->owner))
        audit_refusal(c, p, access);
    buf_append_str(&s->text, answers[access].why);
    return answers[access].status;
}

/* ---- answering ------------------------------------------------------------------------------- */

static bool
is_get_or_head(const char *method)
{
    return strcmp(method, MHD_HTTP_METHOD_GET) == 0 || strcmp(method, MHD_HTTP_METHOD_HEAD) == 0;
}

static unsigned
write_page(struct site *s, struct MHD_Connection *c, const char *path, const char *method,
    const char **type)
{
    const struct page *p = s->pages;
    while (p->path && strcmp(path, p->path) != 0)
        p++;
    if (!is_get_or_head(method)) {
        buf_append_str(&s->text, "only GET and HEAD are supported\n");
        return MHD_HTTP_METHOD_NOT_ALLOWED;
    }
    if (!p->path) {
        buf_printf(&s->text, "not found; available paths: %s\n", s->places);
        return MHD_HTTP_NOT_FOUND;
    }
    unsigned status = check_page_access(s, c, p);
    if (status != MHD_HTTP_OK)
        return status;
    *type = p->type;
    return p->write(s, c, p, type);
}

static void
add_headers(struct MHD_Response *r, unsigned status, const char *type)
{
    mhd.add_response_header(r, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    mhd.add_response_header(r, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    mhd.add_response_header(r, "Content-Security-Policy", CONTENT_POLICY);
    mhd.add_response_header(r, "X-Content-Type-Options", "nosniff");
    if (status == MHD_HTTP_METHOD_NOT_ALLOWED)
        mhd.add_response_header(r, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    if (status == MHD_HTTP_UNAUTHORIZED)
        mhd.add_response_header(
            r, MHD_HTTP_HEADER_WWW_AUTHENTICATE, "Basic realm=\"kv-stash\", charset=\"UTF-8\"");
}

/* The library calls this for a request's head, then for each piece of its body, then for its end.
 * An answer to the head closes the connection, which is right for any method but GET and HEAD. */
static enum MHD_Result
answer_request(void *site, struct MHD_Connection *c, const char *path, const char *method,
    const char *version, const char *body, size_t *body_len, void **own)
{
    struct site *s = site;
    const char *type = PAGE_PLAIN;
    (void)version;
    (void)body;
    if (!*own && is_get_or_head(method)) {
        *own = s; /* marks the head as seen */
        return MHD_YES;
    }
    if (*body_len > 0)
        return MHD_NO;
    buf_clear(&s->text, TEXT_KEPT);
    unsigned status = write_page(s, c, path, method, &type);
    if (buf_failed(&s->text))
        return MHD_NO; /* closes the connection */
    struct MHD_Response *r = mhd.create_response_from_buffer(
        buf_pending(&s->text), (void *)buf_head(&s->text), MHD_RESPMEM_MUST_COPY);
    if (!r)
        return MHD_NO;
    add_headers(r, status, type);
    enum MHD_Result queued = mhd.queue_response(c, status, r);
    mhd.destroy_response(r);
    return queued;
}

/* ---- for pages ------------------------------------------------------------------------------- */

enum metric_form
site_form(struct MHD_Connection *c)
{
    const char *accepts = mhd.lookup_connection_value(c, MHD_HEADER_KIND, MHD_HTTP_HEADER_ACCEPT);
    return accepts && strstr(accepts, "application/openmetrics-text") ? METRIC_OPENMETRICS
                                                                      : METRIC_PROMETHEUS;
}

unsigned
site_file(struct site *s, struct MHD_Connection *c, const struct page *p, const char **type)
{
    (void)c;
    (void)type;
    buf_append(&s->text, p->text, (size_t)(p->end - p->text));
    return MHD_HTTP_OK;
}

/* ---- the site -------------------------------------------------------------------------------- */

/* Without TLS the HTTP server accepts connections itself, from a duplicate of the listener, because
 * it closes that. With TLS, https.c passes them to it. */
bool
site_open(struct site *s, int listener, https_context *context, void *arg)
{
    int own = context ? -1 : dup(listener);
    buf_init(&s->text);
    if (context ? !https_open(listener, context, arg) : own < 0)
        return false; /* the library would open a socket of its own */
    unsigned flags = MHD_USE_EPOLL | (context ? MHD_USE_NO_LISTEN_SOCKET : 0);
    struct MHD_OptionItem socket[] = {
        {context ? MHD_OPTION_END : MHD_OPTION_LISTEN_SOCKET, own, NULL},
        {MHD_OPTION_END, 0, NULL}};
    s->http = mhd.start_daemon(flags, 0, NULL, NULL, answer_request, s, MHD_OPTION_ARRAY, socket,
        MHD_OPTION_CONNECTION_LIMIT, REQUEST_DEADLINE_CONNECTIONS, MHD_OPTION_NOTIFY_CONNECTION,
        request_deadline_on_connection, NULL, MHD_OPTION_NOTIFY_COMPLETED,
        request_deadline_on_completed, NULL, MHD_OPTION_CONNECTION_TIMEOUT, IDLE_TIMEOUT_S,
        MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1, MHD_OPTION_END);
    if (!s->http && own >= 0)
        close(own);
    return s->http != NULL;
}

void
site_close(struct site *s)
{
    mhd.stop_daemon(s->http);
    https_close();
    buf_destroy(&s->text);
}

void
site_events(const struct site *s, int fd[2])
{
    fd[0] = mhd.get_daemon_info(s->http, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    fd[1] = https_events();
}

unsigned
site_run(struct site *s)
{
    MHD_UNSIGNED_LONG_LONG ms;
    request_deadline_enforce();
    https_run(s->http);
    mhd.run(s->http);
    https_run(s->http); /* forwards the answers */
    return mhd.get_timeout(s->http, &ms) == MHD_YES && ms < TURN_MS ? (unsigned)ms : TURN_MS;
}

/* site.h - a small HTTP server that runs in a process's own loop, and never blocks.
 *
 * libmicrohttpd handles HTTP, in the caller's thread. A page is written whole into one buffer, and
 * copied for its connection, of which there are few. A client that reads or sends slowly is
 * disconnected (request_deadline.h). A Content-Security-Policy forbids the browser to load anything
 * from elsewhere, so that a text that looks like a script stays a text.
 *
 * Each page names a command, and a user that may run the command may read the page. Name and
 * password come by HTTP Basic authentication (RFC 7617); a certificate can replace the password
 * (https.h).
 *
 * Process: any; one site each. Locks: none. Fails: without memory the connection is closed.
 */
#ifndef KVSTASH_WEB_SITE_H
#define KVSTASH_WEB_SITE_H

#include <microhttpd.h>
#include <stdbool.h>

#include "lib/base/buf.h"
#include "lib/web/https.h"
#include "lib/web/metric_text.h"

/* The client that requests a page. */
struct reader {
    bool here;            /* it is on this machine, and no foreign web page has made the request */
    bool proven;          /* it has a trusted certificate */
    const char *name;     /* NULL: it has sent none */
    const char *password; /* likewise */
};

enum access {
    ACCESS_GIVEN,
    ACCESS_UNKNOWN,   /* a name and its password are needed */
    ACCESS_DENIED,    /* this user may not run the command */
    ACCESS_PROTECTED, /* there is no password, and the client is not local */
};

struct site;
struct page;
/* Appends the page to s->text, sets *type if it is not the page's, and returns the HTTP status. */
typedef unsigned page_fn(
    struct site *s, struct MHD_Connection *c, const struct page *p, const char **type);

struct page {
    const char *path; /* NULL ends the table */
    const char *type;
    page_fn *write;
    const char
        *command[2]; /* its name, and its subcommand's or NULL; no name: everybody may read */
    const char *text, *end; /* of a file */
};
#define PAGE_PLAIN "text/plain; charset=utf-8"
#define PAGE_JSON "application/json"

/* The caller fills in the fields above `text`. */
struct site {
    void *owner; /* for the pages and the callbacks */
    const struct page *pages;
    const char *places; /* for the answer to an unknown path: "/, /metrics and /health" */
    enum access (*judge)(void *owner, const struct reader *r, const char *const command[2]);
    bool (*audits)(void *owner); /* is acl-audit on? */
    struct buf text;
    struct MHD_Daemon *http;
};

/* Call it after mhd_load. The caller owns the listener, which must outlive the site. context: NULL
 * for plain HTTP. False: no memory or no descriptors. */
bool site_open(struct site *s, int listener, https_context *context, void *arg);
void site_close(struct site *s);
/* Two descriptors that are readable when there is something for site_run; -1: none. */
void site_events(const struct site *s, int fd[2]);
/* Does the work that is ready. Returns the ms after which it must run again, even without an
 * event. */
unsigned site_run(struct site *s);

/* ---- for pages ---- */

enum access site_judge(struct site *s, struct MHD_Connection *c, const char *const command[2]);
/* The form of metrics that the client asks for. */
enum metric_form site_form(struct MHD_Connection *c);
/* A page that is a file. */
page_fn site_file;
/* The files that all sites serve (files.S). */
extern const char web_css[], web_css_end[], web_parts[], web_parts_end[];
#define SITE_SHARED                                                                                \
    {"/page.css", "text/css; charset=utf-8", site_file, {NULL, NULL}, web_css, web_css_end},       \
    {                                                                                              \
        "/parts.js", "text/javascript; charset=utf-8", site_file, {NULL, NULL}, web_parts,         \
            web_parts_end                                                                          \
    }

#endif

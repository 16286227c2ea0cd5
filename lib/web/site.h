/* site.h - a few pages over HTTP, answered between a process's other work: nothing here waits.
 *
 * libmicrohttpd speaks HTTP, in the caller's thread. A page is written whole into one buffer, and
 * copied for its connection, of which there are few; who reads or asks slowly is ended (patience.h).
 * The browser is told to take nothing from elsewhere, so that a text that looks like a script stays a
 * text.
 *
 * Who may read a page is told by a command: who may run that may read it. Name and password are HTTP's
 * (Basic, RFC 7617); a certificate can stand for the password (https.h).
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

/* Who asks for a page. */
struct reader {
    bool here;            /* on this machine, and nobody's page from elsewhere asks for him */
    bool proven;          /* by a certificate */
    const char *name;     /* NULL: he tells none */
    const char *password; /* likewise */
};

enum access {
    ACCESS_GIVEN,
    ACCESS_UNKNOWN,   /* a name and its password are needed */
    ACCESS_DENIED,    /* this user may not run the command */
    ACCESS_PROTECTED, /* there is no password, and he is elsewhere */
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

/* The caller fills what stands above `text`. */
struct site {
    void *owner; /* the pages' */
    const struct page *pages;
    const char *places; /* for who asks for something else: "/, /metrics and /health" */
    enum access (*judge)(void *owner, const struct reader *r, const char *const command[2]);
    bool (*audits)(void *owner); /* is acl-audit on? */
    struct buf text;
    struct MHD_Daemon *http;
};

/* After mhd_load. listener: stays the caller's, as long as the site. context: NULL: in the clear.
 * False: no memory or no descriptors. */
bool site_open(struct site *s, int listener, https_context *context, void *arg);
void site_close(struct site *s);
/* Two descriptors that are readable when there is something for site_run; -1: none. */
void site_events(const struct site *s, int fd[2]);
/* Does what can be done at once. Returns ms until it is to run again, whatever the descriptors say. */
unsigned site_run(struct site *s);

/* ---- for pages ---- */

enum access site_judge(struct site *s, struct MHD_Connection *c, const char *const command[2]);
/* The form of metrics that is asked for. */
enum metric_form site_form(struct MHD_Connection *c);
/* A page that is a file. */
page_fn site_file;
/* Texts of all sites: files.S */
extern const char web_css[], web_css_end[], web_parts[], web_parts_end[];
#define SITE_SHARED                                                                                \
    {"/page.css", "text/css; charset=utf-8", site_file, {NULL, NULL}, web_css, web_css_end},       \
    {                                                                                              \
        "/parts.js", "text/javascript; charset=utf-8", site_file, {NULL, NULL}, web_parts,         \
            web_parts_end                                                                          \
    }

#endif

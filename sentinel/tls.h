/* tls.h - loads and reloads the sentinel's TLS contexts: for clients, and for data servers and
 * sentinels (`tls-replication yes`).
 *
 * Process: sentinel; it reads the files at its start, at SIGHUP, and by tls-auto-reload-interval.
 * Fails: returned, as a sentence.
 */
#ifndef KVSTASH_SENTINEL_TLS_H
#define KVSTASH_SENTINEL_TLS_H

#include "lib/base/tls/tls_expiry.h"
#include "sentinel/sentinel.h"

/* Stores a tls- directive. */
bool tls_set(struct sentinel *s, const char *name, const char *value, char *why, size_t size);
/* How often tls_turn looks for renewed files; 0: never. */
void tls_set_reload_interval(struct sentinel *s, int64_t seconds);
/* Creates the contexts that the directives require. */
bool tls_open(struct sentinel *s, char *why, size_t size);
/* Reads the files again, for new connections. */
void tls_reload_files(struct sentinel *s);
/* When the certificates in use expire. */
struct tls_expiry tls_dates(const struct sentinel *s);
#define TLS_WARNING_TEXT 160
/* Does a certificate expire soon, or has it expired? Then `text` gets a sentence. */
bool tls_expiry_warning(const struct sentinel *s, char text[TLS_WARNING_TEXT]);
/* Loads renewed files, and logs that sentence once a day. */
void tls_turn(struct sentinel *s);
SSL_CTX *tls_server(const struct sentinel *s);
/* For the page (web/https.h); NULL: prometheus-tls is no. */
SSL_CTX *tls_page(const struct sentinel *s);
/* NULL: connections to servers are in the clear. */
SSL_CTX *tls_client(const struct sentinel *s);
/* The same for connections to other sentinels. */
SSL_CTX *tls_sentinels(const struct sentinel *s);
/* For those connections of a cluster's node that are not to servers of its group; NULL: none. */
SSL_CTX *tls_any(const struct sentinel *s);
/* The file that this directive names, for other users of TLS; "": none. */
const char *tls_file(const struct sentinel *s, const char *name);

#endif

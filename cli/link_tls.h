/* link_tls.h - TLS of the programs for people: its flags, and a connection over it.
 *
 * The flags are redis-cli's. As there, the server's certificate must come from an authority that is
 * trusted, and need not bear the server's name.
 *
 * Process: the programs of cli/. Fails: with a sentence, or with errno as the calls for plain
 * sockets do.
 */
#ifndef KVSTASH_CLI_LINK_TLS_H
#define KVSTASH_CLI_LINK_TLS_H

#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

struct link_tls_options {
    bool on, insecure;
    const char *name, *trusted, *trusted_dir, *cert, *key, *ciphers, *suites; /* NULL: not given */
    const char *key_pass; /* NULL: OpenSSL asks at the terminal, if the key needs one */
};

/* Rows of a table of flags (flag.h); `in` is the options' struct link_tls_options. */
#define LINK_TLS_ROWS(in)                                                                          \
    {"tls", 0, FLAG_ON, FIELD(in.on), NULL, NULL, 0, 0, "Connect with TLS"},                       \
        {"cacert", 0, FLAG_TEXT, FIELD(in.trusted), "file", NULL, 0, 0,                            \
            "CA certificates to verify the server with; without this or --cacertdir, the "         \
            "system's are used"},                                                                  \
        {"cacertdir", 0, FLAG_TEXT, FIELD(in.trusted_dir), "directory", NULL, 0, 0,                \
            "Directory of CA certificates, named by hash"},                                        \
        {"insecure", 0, FLAG_ON, FIELD(in.insecure), NULL, NULL, 0, 0,                             \
            "Do not verify the server's certificate (insecure)"},                                  \
        {"cert", 0, FLAG_TEXT, FIELD(in.cert), "file", NULL, 0, 0, "Client certificate"},          \
        {"key", 0, FLAG_TEXT, FIELD(in.key), "file", NULL, 0, 0,                                   \
            "Private key of the client certificate"},                                              \
        {"sni", 0, FLAG_TEXT, FIELD(in.name), "host", NULL, 0, 0, "Server name to send (SNI)"},    \
        {"tls-ciphers", 0, FLAG_TEXT, FIELD(in.ciphers), "list", NULL, 0, 0,                       \
            "Ciphers up to TLS 1.2"},                                                              \
    {                                                                                              \
        "tls-ciphersuites", 0, FLAG_TEXT, FIELD(in.suites), "list", NULL, 0, 0,                    \
            "Ciphers of TLS 1.3"                                                                   \
    }

/* The handshake on a connected, blocking socket, which stays the caller's. All connections of a
 * process have the same options. NULL with a reason in why. */
SSL *link_tls_open(int fd, const struct link_tls_options *o, char *why, size_t size);
void link_tls_close(SSL *ssl);
/* As send(2) and recv(2). A send that found no room is to be repeated with the same bytes. */
ssize_t link_tls_send(SSL *ssl, const char *bytes, size_t n);
ssize_t link_tls_recv(SSL *ssl, char *to, size_t room);
/* Why the last of these calls failed. */
const char *link_tls_reason(void);

#endif

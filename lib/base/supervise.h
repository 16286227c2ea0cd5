/* supervise.h - notifies systemd or upstart that the server is ready, reloads, stops, or needs more
 * time.
 *
 * systemd names a socket for that in NOTIFY_SOCKET; upstart waits for the process to stop itself.
 * The parameter `supervised` says which one is in use.
 *
 * Process: master. Fails: never; an absent supervisor is no error. Source: sd_notify(3).
 */
#ifndef KVSTASH_BASE_SUPERVISE_H
#define KVSTASH_BASE_SUPERVISE_H

#include <stdint.h>

/* mode: the parameter's value. */
void supervise_begin(int64_t mode);
/* The supervisor already knows that this process is ready, so upstart gets no second signal. */
void supervise_already_ready(void);
void supervise_ready(const char *status);
void supervise_reloading(void);
void supervise_ending(void);
/* Asks for more time while a long operation makes progress. Call it once a second. */
void supervise_extend(const char *status);

#endif

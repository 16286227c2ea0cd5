/* supervise.h - what the supervisor of a service is told: that it is ready, reloads, ends, and
 * needs more time.
 *
 * systemd names a socket in NOTIFY_SOCKET for that, upstart waits for the process to stop itself;
 * the parameter `supervised` says which one there is. Process: master. Fails: never; a supervisor
 * that is not there misses nothing. Source: sd_notify(3).
 */
#ifndef KVSTASH_BASE_SUPERVISE_H
#define KVSTASH_BASE_SUPERVISE_H

#include <stdint.h>

/* mode: the parameter's value. */
void supervise_begin(int64_t mode);
/* It was told already that this process is ready: upstart is not told again. */
void supervise_known(void);
void supervise_ready(const char *status);
void supervise_reloading(void);
void supervise_ending(void);
/* Something takes long and goes on: so much time more than now is wanted. Once a second. */
void supervise_extend(const char *status);

#endif

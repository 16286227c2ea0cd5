/* request_deadline.h - closes HTTP connections that take too long to send a request, however busy
 * they seem.
 *
 * The HTTP library's own timeout restarts with every byte. So a few clients that send one now and
 * then would occupy all connections, and a health check would get no answer from a healthy server.
 *
 * Process: exporter. Locks: none; one thread.
 */
#ifndef KVSTASH_WEB_REQUEST_DEADLINE_H
#define KVSTASH_WEB_REQUEST_DEADLINE_H

#include <microhttpd.h>

#define REQUEST_DEADLINE_CONNECTIONS 32u

/* For MHD_OPTION_NOTIFY_CONNECTION and MHD_OPTION_NOTIFY_COMPLETED; cls is not used. */
void request_deadline_on_connection(void *cls, struct MHD_Connection *connection, void **place,
    enum MHD_ConnectionNotificationCode what);
void request_deadline_on_completed(void *cls, struct MHD_Connection *connection, void **request,
    enum MHD_RequestTerminationCode how);
/* Closes the connections that have sent no whole request for too long. Call it every second or more
 * often. */
void request_deadline_enforce(void);

#endif

/* patience.h - ends connections that take too long over a request, however busy they seem.
 *
 * The HTTP library's own timeout begins anew with every byte, so a few clients that send one now and
 * then would keep all places, and a health check would find a healthy server silent.
 *
 * Process: exporter. Locks: none; one thread.
 */
#ifndef KVSTASH_WEB_PATIENCE_H
#define KVSTASH_WEB_PATIENCE_H

#include <microhttpd.h>

#define PATIENCE_CONNECTIONS 32u

/* For MHD_OPTION_NOTIFY_CONNECTION and MHD_OPTION_NOTIFY_COMPLETED; cls is not used. */
void patience_connection(void *cls, struct MHD_Connection *connection, void **place,
    enum MHD_ConnectionNotificationCode what);
void patience_completed(void *cls, struct MHD_Connection *connection, void **request,
    enum MHD_RequestTerminationCode how);
/* Ends who has sent no whole request for too long. Call it every second or more often. */
void patience_look(void);

#endif

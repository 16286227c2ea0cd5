/* early_reply.h - sends a large value from the region while its command runs, to save a copy.
 *
 * The worker writes other replies into the connection's buffer, and sends them at the end of the
 * turn. For a value of a megabyte this copy takes half of the time. So GET leaves the value's place
 * in the buffer empty, and this module sends the reply from the region while GET holds the lock of
 * the value's shard:
 *
 *     out   | header | (not written) | CR LF |     the first conn->early bytes are sent
 *
 * All other code sees a buffer with a reply in it, until the next flush (conn.c) drops the sent
 * bytes. GET copies the part that the socket did not accept to its place in the buffer.
 *
 * The reply is copied as usual if the socket has no room for all of it, because the client reads
 * slowly or is far away; if other processes wait for the lock; or if the reply must wait for the
 * disk or for replicas (hold.h). A client may get an early reply a moment before INFO counts it.
 *
 * Process: worker. Locks: the shard's is held. Crash: before it sends, the worker notes where the
 * reply will end (struct conn_slot_sh). Its successor asks the kernel how much was sent. If all
 * was, the request has run; if nothing was, it runs again. The connection closes if the kernel was
 * short of memory and took only a part, and the worker dies before the rest is in the buffer.
 */
#ifndef KVSTASH_WORKER_EARLY_REPLY_H
#define KVSTASH_WORKER_EARLY_REPLY_H

#include "worker/conn.h"

/* Installs the hook that GET calls. */
void early_reply_start(struct worker *w);
/* Clears the note about the connection's last early reply. None may be under way. */
void early_reply_forget(struct conn *c);

#endif

/* exposition.h - writes the server's metrics as text (web/metric_text.h).
 *
 * Process: exporter. Locks: none. Fails: a buffer without memory has failed (buf_failed).
 */
#ifndef KVSTASH_EXPORTER_EXPOSITION_H
#define KVSTASH_EXPORTER_EXPOSITION_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"
#include "lib/web/metric_text.h"

/* Appends all metrics, as they are now. */
void exposition_write(struct buf *out, struct engine *e, enum metric_form form);

#endif

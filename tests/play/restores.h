/* restores.h - simulates and checks restores of a voting group from backups, by kvstash-cli restore
 * and by --restore-from.
 *
 * A restore consists of ordinary writes on the primary, so judge.h allows no loss for it. The
 * members' restore tools decide with lib/topology/backup_rule.h. The model that checks them uses no
 * receipts: it numbers the operator's orders, and keeps the numbers with the data. An "argument" is
 * a value of --restore-from. The model checks that
 *
 *     no order replaces data that it was already applied to, or came too late for
 *     no argument replaces the data of a primary that has served for much more than a minute
 *     a member finishes a restore that it has begun
 *     a group that starts with a new argument gets the backup, in any order of starts
 */
#ifndef KVSTASH_PLAY_RESTORES_H
#define KVSTASH_PLAY_RESTORES_H

#include <stdbool.h>

void restores_begin(void);
/* Called when a server's process starts or stops. */
void restores_note_start(int i, bool new_disk);
void restores_note_end(int i);
/* Advances each restore tool by one step. */
void restores_tick(void);
/* An operator or a cron job takes a random action, whatever state the group is in. */
void restores_play(void);
/* Restarts all servers without faults, some with a new argument, and expects the backup's data. */
void restores_start_from_backup(void);

#endif

/* faults.h - injects crashes, lost disks and network faults into a simulated group of voting
 * servers.
 */
#ifndef KVSTASH_PLAY_FAULTS_H
#define KVSTASH_PLAY_FAULTS_H

/* Injects one random fault. */
void faults_play(void);
/* The primary of a healthy group gets SIGTERM, while some replicas' names do not resolve. */
void faults_hand_over(int primary);
/* The nodes from group.n on form a second group, and one gets the address of a member that
 * stops. */
void faults_reuse_address(int primary);

#endif

/* faults.h - what happens to a group. */
#ifndef KVSTASH_PLAY_FAULTS_H
#define KVSTASH_PLAY_FAULTS_H

/* One fault, by chance. */
void faults_play(void);
/* The primary of a healthy group gets SIGTERM, while some replicas' names lead nowhere. */
void faults_hand_over(int primary);
/* The nodes from group.n on form a second group, and one gets the address of a member that ends. */
void faults_reuse_address(int primary);

#endif

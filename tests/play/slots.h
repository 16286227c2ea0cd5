/* slots.h - simulates slot migration in a cluster whose nodes suffer faults, in one thread.
 *
 * Three shards ("groups") have a primary and a replica each. The nodes' agents run the real code
 * (sentinel/node), and servers route keys with topology/key_rules.h. Time, network, etcd, servers
 * and redis-cli are simulated. One seed determines a whole run.
 *
 *     slots_net.c: requests to agents and servers, and the replies (sentinel/peer.h)
 *     slots_agents.c: starts and stops agents, and polls etcd for them
 *     slots_stubs.c: stubs for functions that are not simulated
 *     slots_servers.c: the servers' cluster maps, and CLUSTER SETSLOT
 *     slots_keys.c: keys, the clients that use them, and MIGRATE
 *     slots_cli.c: redis-cli --cluster reshard and fix
 *     test_slots.c: faults and invariants
 *
 * A primary and its replica always have the same keys here. play.c simulates how data get lost when
 * a primary dies.
 */
#ifndef KVSTASH_TESTS_PLAY_SLOTS_H
#define KVSTASH_TESTS_PLAY_SLOTS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/resp/resp_write.h"
#include "sentinel/peer.h"
#include "sentinel/sentinel.h"
#include "tests/play/events.h"

#define GROUPS 3
#define SERVERS (2 * GROUPS) /* i and i + GROUPS form one shard */
#define TOOL SERVERS         /* the machine of redis-cli */
#define SLOTS 2
#define KEYS 3 /* of each slot */
#define NOBODY (-1)
#define SERVER_PORT 7000
#define AGENT_PORT 17000

int group_of(int node);
int partner_of(int node);
/* Returns the ID of node i. */
const char *node_id(int i);
int node_of(const char *id);

/* ---- slots_net.c ---- */

struct question {
    struct peer *peer;
    peer_answer *answer;
    void *arg;
    int argc;
    char **argv;
    struct buf reply;
    struct resp_out out; /* writes to `reply` */
};

/* Sends the finished reply. */
void question_answer(struct question *q);
/* Closes the connection instead of replying. */
void question_fail(struct question *q);
/* Does the sender still wait for the reply? */
bool question_waits(const struct question *q);
/* Returns the number of the sender's process; 0 for redis-cli. */
unsigned question_life(const struct question *q);
struct peer *tool_peer(int server, const struct peer_callbacks *callbacks);

/* ---- slots_agents.c ---- */

extern bool etcd_silent;
void agents_begin(void);
void agent_start(int i);
void agent_end(int i);
/* Suspends the agent for this long. Its server keeps running. */
void agent_hang(int i, int64_t ms);
bool agent_runs(int i);
unsigned agent_life(int i);
void agent_run_command(int i, struct question *q);
/* Asks as SENTINEL NODE YIELD does, or as the agent does before it offers an empty slot. True: the
 * agent consents that the slot goes to that group. */
bool agent_releases(int i, int slot, int group, bool offers);
int64_t agents_fencing_counter(void); /* the fencing counter of the cluster map in etcd */
/* Records the group's primary in etcd. Returns its token. */
uint64_t agents_set_primary(int group, int primary_node);

/* ---- slots_servers.c ---- */

struct server {
    bool dead, cut; /* cut: from all other machines */
    unsigned life;
    bool mapped;                    /* it has a cluster map, which sets the next fields */
    int master;                     /* its primary; NOBODY: it is a primary */
    int owner[SLOTS], other[SLOTS]; /* nodes; other: the peer in a key-by-key migration */
    bool is_master[SERVERS];
    uint64_t generation;
    uint64_t token, began; /* the last token that its agent knew; that of its promotion */
    bool hands[SLOTS];     /* the slot is being handed over, so its clients wait */
    int64_t hands_ms;
    unsigned handed_by; /* the agent process that began the handover */
};
extern struct server servers[SERVERS];
extern int primary[GROUPS]; /* the node that takes each group's writes */

void servers_begin(void);
void server_start(int i);
void server_end(int i);
bool server_is_primary(int i);
bool server_reaches(int from, int to);
void server_run_command(int i, struct question *q);

/* ---- slots_keys.c ---- */

void keys_begin(void);
/* Counts the slot's keys on this group's primary. */
int keys_count(int group, int slot);
void keys_list(int group, int slot, int most, struct resp_out *out);
void keys_migrate(int i, struct question *q);
/* A client reads the key, and may write it. Returns an error text if it read a wrong value, else
 * NULL, also if it got no answer. */
const char *keys_use(int slot, int key, bool may_delete);
/* Returns the node that serves the key, after redirections from a random node. NOBODY: the client
 * must retry. */
int keys_find(int slot, int key);
/* Moves the key to the other group's primary, without any change of the cluster map. */
void keys_misplace(int slot, int key, int owner, int other);
/* Writes the key, and leaves a copy on the other group's primary, as an interrupted MIGRATE
 * does. */
void keys_copy(int slot, int key, int owner, int other);
/* Do two nodes take writes of one key? */
bool keys_have_two_writers(void);
/* Does more than one group have the key? */
bool keys_are_duplicated(int slot, int key);

/* ---- slots_cli.c ---- */

void redis_cli_begin(void);
/* Starts or advances reshard and fix. With `only_fix`, reshard does not run. */
void redis_cli_turn(bool only_fix);
/* These send CLUSTER SETSLOT IMPORTING, or MIGRATE for all keys, and wait for the replies. */
void redis_cli_import(int slot, int at, int from);
void redis_cli_move(int slot, int from, int to);
/* Two nodes migrate all keys of the slot to each other at the same time. */
void redis_cli_cross(int slot, int one, int other);
/* Sends CLUSTER SETSLOT with this subcommand, and does not wait for the reply. `other` is a node,
 * or NOBODY. */
void redis_cli_setslot(const char *word, int slot, int at, int other);
bool redis_cli_waits(void);      /* does that command still wait for its reply? */
void redis_cli_stop(int one_in); /* kills each redis-cli with that probability */
bool redis_cli_see_open_slots(void);
bool redis_cli_is_fixing(void); /* does fix run? */

/* Returns true with a probability of `percent` in 100. */
bool odds(int percent);

#endif

/* slots.h - slots of a cluster move while its nodes live through faults, played in one thread.
 *
 * Three groups have a master and a replica each. The nodes' agents are the program's own code
 * (sentinel/node), and servers judge keys by topology/key_rules.h. Time, network, etcd, servers and
 * redis-cli are the play's. Everything follows from one seed.
 *
 *     slots_net.c       questions to agents and servers, and their answers (sentinel/peer.h)
 *     slots_agents.c    agents begin and end, and look into the etcd
 *     slots_others.c    what the agents' modules call, and is not played
 *     slots_servers.c   the maps that servers go by, and what clients order with CLUSTER SETSLOT
 *     slots_keys.c      keys: clients use them, MIGRATE moves them
 *     slots_tools.c     redis-cli --cluster reshard and fix, as they plan and order
 *     test_slots.c      faults, and what must hold
 *
 * A group's master and its replica have the same keys at any time: how data get lost when a master
 * dies is played elsewhere (play.c).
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
#define SERVERS (2 * GROUPS) /* i and i + GROUPS are one group's */
#define TOOL SERVERS         /* the machine of redis-cli */
#define SLOTS 2
#define KEYS 3 /* of each slot */
#define NOBODY (-1)
#define SERVER_PORT 7000
#define AGENT_PORT 17000

int group_of(int node);
int partner_of(int node);
/* Node i's name. */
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
    struct resp_out out; /* writes it */
};

/* The reply is complete. */
void question_answer(struct question *q);
/* The connection ends instead. */
void question_fail(struct question *q);
/* Does somebody wait for the answer? */
bool question_waits(const struct question *q);
/* Which process asks. */
unsigned question_life(const struct question *q);
struct peer *tool_peer(int server, const struct peer_callbacks *callbacks);

/* ---- slots_agents.c ---- */

extern bool etcd_silent;
void agents_begin(void);
void agent_start(int i);
void agent_end(int i);
/* It does nothing for so long, and its server goes on. */
void agent_hang(int i, int64_t ms);
bool agent_runs(int i);
unsigned agent_life(int i);
void agent_run_command(int i, struct question *q);
/* Asks as SENTINEL NODE YIELD does, or as the agent does before it offers an empty slot. True: the
 * agent consents that the slot goes to that group. */
bool agent_releases(int i, int slot, int group, bool offers);
int64_t agents_fencing_counter(void); /* of the etcd's roster */
/* Writes who leads the group. Returns its token. */
uint64_t agents_set_primary(int group, int leads);

/* ---- slots_servers.c ---- */

struct server {
    bool dead, cut; /* cut: from all other machines */
    unsigned life;
    bool mapped;                    /* it has a map, and by that: */
    int master;                     /* whom it follows; NOBODY: it is a master */
    int owner[SLOTS], other[SLOTS]; /* nodes; other: of a slot that moves key by key */
    bool is_master[SERVERS];
    uint64_t generation;
    uint64_t token, began; /* the last that its agent knew; under which it began to lead */
    bool hands[SLOTS];     /* clients of the slot wait */
    int64_t hands_ms;
    unsigned handed_by; /* the agent that said so */
};
extern struct server servers[SERVERS];
extern int primary[GROUPS]; /* whose server takes writes */

void servers_begin(void);
void server_start(int i);
void server_end(int i);
bool server_is_primary(int i);
bool server_reaches(int from, int to);
void server_run_command(int i, struct question *q);

/* ---- slots_keys.c ---- */

void keys_begin(void);
/* Of a slot, at this group's master. */
int keys_count(int group, int slot);
void keys_list(int group, int slot, int most, struct resp_out *out);
void keys_migrate(int i, struct question *q);
/* A client reads the key, and may write it. NULL: all is well, or it got no answer. */
const char *keys_use(int slot, int key, bool may_delete);
/* Who answers a client that begins anywhere; NOBODY: it is to come later. */
int keys_find(int slot, int key);
/* The other group's master has the key, and nobody knows. */
void keys_misplace(int slot, int key, int owner, int other);
/* A move has broken off when the key, which was just written, had arrived at the other group's master. */
void keys_copy(int slot, int key, int owner, int other);
/* Do two nodes take writes of one key? */
bool keys_have_two_writers(void);
/* Is there a copy of the key, or was there one when a move broke off? */
bool keys_are_duplicated(int slot, int key);

/* ---- slots_tools.c ---- */

void redis_cli_begin(void);
/* They begin and go on; mends: fix alone. */
void redis_cli_turn(bool only_fix);
/* CLUSTER SETSLOT IMPORTING, and MIGRATE of all keys, until they have an answer. */
void redis_cli_import(int slot, int at, int from);
void redis_cli_move(int slot, int from, int to);
/* Both send all keys to the other at the same time. */
void redis_cli_cross(int slot, int one, int other);
/* CLUSTER SETSLOT with this word; other: a node, or NOBODY. It does not wait for the answer. */
void redis_cli_setslot(const char *word, int slot, int at, int other);
bool redis_cli_waits(void);       /* does that order still wait for its answer? */
void redis_cli_stop(int one_in); /* each of them is killed with that chance */
bool redis_cli_see_open_slots(void);
bool redis_cli_is_fixing(void); /* does fix run? */

/* Below `percent` of a hundred? */
bool odds(int percent);

#endif

/* turns.pml - long commands and the requests that wait for them (runtime/long/long_queue.h).
 *
 * Three clients repeat one request each, on two keys. A set of keys is a number with a bit for each.
 * One try of a request is atomic, because it holds the locks of its keys' shards. A long command
 * then keeps its marks for any time. Ticket numbers are ranks, so that the model is finite.
 *
 * Demanded: while a request waits with a ticket, no other client begins two long commands that
 * conflict with it; and the living clients never all wait.
 *
 * Without STORES: long reads of key 1 and of key 2, and a short write of both, whose process may die.
 * With STORES: a long read of key 1, and two long commands that store key 1 and read key 2.
 */
#define only_the_key_met 1
#define ticket_of_the_dead 2
#define younger_tickets_count 3
#define new_ticket_each_try 4
#ifndef MUTATION
#define MUTATION 0
#endif

#define N 3
byte uses[N], changes[N];  /* the keys of each client's request */
byte rank[N];              /* of its ticket, from 1 on; 0: it has none */
byte named[N], written[N]; /* the keys on its ticket */
byte marks[N];
bool dead[N];
byte passed[N * N]; /* [a * N + b]: long commands that b has begun in a's way, while a waited */

#define COUNTS(o) (rank[o] != 0 && (!dead[o] || MUTATION == ticket_of_the_dead))
#define IS_AHEAD(o) (o != me && (rank[o] < rank[me] || MUTATION == younger_tickets_count))
#define CONFLICTS(o) ((written[o] & uses[me]) != 0 || (named[o] & changes[me]) != 0)
#define BLOCKS(o) (COUNTS(o) && IS_AHEAD(o) && CONFLICTS(o))
#define HAS_TURN (!BLOCKS(0) && !BLOCKS(1) && !BLOCKS(2))
#define MARKS_OF(o) (o == me -> 0 : marks[o])
#define MET ((MARKS_OF(0) | MARKS_OF(1) | MARKS_OF(2)) & changes[me])

inline join(keys)
{
    if
    :: rank[me] == 0 -> rank[me] = 1 + (rank[0] != 0) + (rank[1] != 0) + (rank[2] != 0)
    :: else
    fi;
    named[me] = keys;
    written[me] = keys & changes[me]
}

inline drop_ticket()
{
    for (i : 0 .. N - 1) {
        rank[i] = (rank[me] != 0 && rank[i] > rank[me] -> rank[i] - 1 : rank[i])
    }
    rank[me] = 0;
    i = 0
}

inline end_request()
{
    drop_ticket();
    for (i : 0 .. N - 1) {
        passed[me * N + i] = 0
    }
    named[me] = 0;
    written[me] = 0;
    marks[me] = 0;
    i = 0
}

inline begin_long()
{
    marks[me] = uses[me];
    for (i : 0 .. N - 1) {
        if
        :: i != me && rank[i] != 0 && !dead[i] && marks[i] == 0 &&
            ((changes[i] & uses[me]) != 0 || (uses[i] & changes[me]) != 0) ->
            passed[i * N + me]++;
            assert(passed[i * N + me] < 2)
        :: else
        fi
    }
    i = 0
}

proctype long_client(byte me)
{
    byte i;
    do
    :: atomic { rank[me] == 0 -> join(uses[me]) }
    :: atomic { rank[me] != 0 && marks[me] == 0 && HAS_TURN && MET == 0 -> begin_long() }
    :: atomic { marks[me] != 0 -> assert(MET == 0); end_request() }
#if MUTATION == new_ticket_each_try
    :: atomic { rank[me] != 0 && marks[me] == 0 && !HAS_TURN -> drop_ticket(); join(uses[me]) }
#endif
    od
}

proctype short_writer(byte me)
{
    byte i;
    do
    :: atomic { MET == 0 -> end_request() }
#if MUTATION == only_the_key_met
    :: atomic { MET != 0 -> join((MET == 3 -> 1 : MET)) }
#else
    :: atomic { MET != 0 && rank[me] == 0 -> join(uses[me]) }
#endif
    :: dead[me] = true; break
    od
}

init
{
    atomic {
        uses[0] = 1;
        uses[2] = 3;
        run long_client(0);
        run long_client(1);
#ifdef STORES
        uses[1] = 3;
        changes[1] = 1;
        changes[2] = 1;
        run long_client(2)
#else
        uses[1] = 2;
        changes[2] = 3;
        run short_writer(2)
#endif
    }
}

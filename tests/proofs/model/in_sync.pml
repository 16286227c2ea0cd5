/* in_sync.pml - a shard or group with write-quorum in-sync or auto (lib/topology/in_sync.h).
 *
 * Demanded: a node that is promoted as synced has every acknowledged write, also those that a
 * deposed primary acknowledges later. Any other winner lacks such a write only if all nodes do.
 *
 * There is no clock, so a replica may be dropped and a failover may begin at any moment, and a
 * lease lasts until its primary steps down. A dead node or link is a step that is not taken.
 * One list for a server and one write to etcd may be under way for any time.
 *
 * Data are a set of bits. Each token has one for itself, and above it one for each write. So the
 * larger number has the higher token, or else the higher offset. Sets of nodes are bits too.
 *
 * With AUTO, a planned failover may promote a replica that is not listed, and a primary that was the
 * only synced node goes on without the others. With AHEAD, a replica acknowledges what it has not
 * run yet. Sentinels differ from agents in that all of them write lists. etcd takes one write for
 * each revision, so only that one is modelled.
 *
 * Not modelled: leases (orders.pml), new node IDs, FORCE, the loss of etcd's data, and progress.
 */
#define one_replica_is_enough 1
#define dropped_before_record 2
#define synced_before_awaited 3
#define synced_before_barrier 4
#define revision_not_compared 5
#define older_list_taken 6
#define lease_without_list 7
#define unsynced_promoted 8
#define incomplete_promoted 9
#define hold_outlives_reboot 10
#define promise_ignored 11
#define unsynced_carried 12
#define only_synced_compared 13
#define older_data_win 14
#define token_at_promotion 15
#define pause_outlasted 16
#define only_copy_not_alone 17
#define promise_while_ahead 18
#define lost_input_stays_complete 19

#ifndef MUTATION
#define MUTATION 0
#endif
#ifndef N
#define N 2
#endif
#ifndef WRITES
#define WRITES 1
#endif
#ifndef AUTO
#define AUTO 0
#endif
#ifndef AHEAD
#define AHEAD 0
#endif
/* The caller also defines TOKENS, and CUTS of power. */

#define IS(m) (MUTATION == m)
#define NOBODY N
#define ALL ((1 << N) - 1)
#define IN(set, n) (((set) >> (n)) & 1)
#define COVERS(a, b) (((a) & (b)) == (b))
#define TOKEN_BIT(t) (1 << ((WRITES + 1) * ((t) - 1)))
#define WRITES_OF(d) ((d) & ~(TOKEN_BIT(1) | TOKEN_BIT(2) | TOKEN_BIT(3)))

typedef server {
    short data = 1;
    short acked[N];
    short ahead; /* its data when it has run all input; 0: it has */
    byte promised = 1, leads, list;
    bool complete = true, holds, leased
};
server s[N];

byte token = 1, primary, awaited = ALL, synced = ALL; /* etcd's record */
bool failover;
bool has_list; /* the primary has this revision of it, */
short barrier; /* and had these data when it got it */

byte next_awaited, next_synced;            /* on the way to etcd; 0: nothing */
byte late_to = NOBODY, late_list, late_token; /* on the way to a server, with a lease */

byte answered, in_sync, winner = NOBODY; /* the election */
short newest;
bool paused;               /* a planned failover has paused the primary's writes, */
byte caught_up = NOBODY;   /* and this replica has had them all */
bool has_all;              /* the primary has promised before the pause ended */

short owed; /* acknowledged writes */
byte written, cuts;
hidden byte k;
hidden short sum;

inline drop_late() { late_to = NOBODY; late_list = 0; late_token = 0 }
inline drop_next() { next_awaited = 0; next_synced = 0 }

inline next_revision() {
    has_list = false; barrier = 0;
    if :: IS(revision_not_compared) :: else -> drop_next() fi;
    skip
}

inline set_failover(on) {
    failover = on; answered = 0; in_sync = 0; newest = 0; winner = NOBODY;
    paused = false; caught_up = NOBODY; has_all = false;
    next_revision()
}

/* A real server keeps its list, which can only make it wait for more. */
inline step_down(n) {
    s[n].leads = 0; s[n].leased = false; s[n].list = 0;
    for (k : 0 .. N - 1) { s[n].acked[k] = 0 }
    if :: n == primary -> has_list = false; barrier = 0 :: else fi;
    skip
}

inline own_data(n) { s[n].data = s[n].data | TOKEN_BIT(s[n].leads); s[n].complete = true }
inline take_lease(n) { s[n].leased = true; own_data(n) }

inline promote(n) {
    winner = n; s[n].leads = token; s[n].holds = false;
    if :: IS(token_at_promotion) -> own_data(n) :: else fi;
    skip
}

#define KEEPS_LIST (!failover && s[primary].leads == token)
#define MAY_WRITE (KEEPS_LIST && !next_awaited)
#define ELECTS (failover && winner == NOBODY)
#define STANDS(n) (ELECTS && IN(answered, n) && s[n].holds)

proctype node(byte me)
{
end:
    do
    :: d_step { s[me].leased && written < WRITES && !(paused && me == primary) ->
        written++; s[me].data = s[me].data | (TOKEN_BIT(s[me].leads) << written) }
    :: d_step { s[me].leased -> /* replies leave */
        sum = s[me].data;
        for (k : 0 .. N - 1) {
            if
            :: k != me && IN(s[me].list, k) ->
                sum = sum & s[me].acked[k];
                if :: IS(one_replica_is_enough) -> break :: else fi
            :: else
            fi
        }
        owed = owed | WRITES_OF(sum);
        assert(!s[primary].leads || COVERS(s[primary].data, owed)) }

    /* the primary's agent moves this replica */
    :: d_step { MAY_WRITE && me != primary ->
        next_awaited = awaited ^ (1 << me); next_synced = synced & ~(1 << me);
        if :: IS(dropped_before_record) -> s[primary].list = next_awaited :: else fi;
        skip }
    :: d_step { MAY_WRITE && IN(awaited & ~synced, me) && (has_list || IS(synced_before_awaited)) &&
            (IS(synced_before_barrier) ||
                COVERS(s[primary].acked[me], (has_list -> barrier : s[primary].data))) ->
        next_awaited = awaited; next_synced = synced | (1 << me) }

    /* it restarts with its region, or without; then its files may lack any number of entries */
    :: d_step { s[me].leads -> step_down(me) }
    :: d_step { cuts < CUTS ->
        cuts++; s[me].ahead = 0; s[me].complete = false; s[me].holds = s[me].holds && IS(hold_outlives_reboot);
        step_down(me) }
    :: d_step { !s[me].complete && !s[me].leads && s[me].data &&
            (!IN(answered, me) || (IS(hold_outlives_reboot) && IN(in_sync, me))) ->
        sum = 1;
        do :: 2 * sum <= s[me].data -> sum = 2 * sum :: else -> break od;
        s[me].data = s[me].data - sum }

    /* it runs the input that it has acknowledged, or its replicator dies */
    :: d_step { s[me].ahead && !IN(answered, me) -> s[me].data = s[me].ahead; s[me].ahead = 0 }
    :: d_step { s[me].ahead -> s[me].ahead = 0; s[me].complete = IS(lost_input_stays_complete) }

    /* a planned failover */
    :: d_step { AUTO && ELECTS && !answered && me == primary && s[me].leased && !paused &&
            caught_up == NOBODY -> paused = true }
    :: d_step { paused && me == primary -> paused = false }
    :: d_step { paused && !answered && me != primary && caught_up == NOBODY && s[primary].leased &&
            s[me].data == s[primary].data -> caught_up = me }
    :: d_step { STANDS(me) && me == caught_up && has_all && s[me].complete ->
        assert(COVERS(s[me].data, owed)); promote(me) }

    /* an election */
    :: d_step { AUTO && STANDS(me) && !in_sync && me == primary && s[me].data == newest &&
            (synced == 1 << me || IS(only_copy_not_alone)) ->
        for (k : 0 .. N - 1) { assert(k == me || !IN(synced, k) || COVERS(s[me].data, owed & s[k].data)) }
        owed = owed & s[me].data; promote(me) }
    :: d_step { ELECTS && !IN(answered, me) && (!s[me].ahead || IS(promise_while_ahead)) ->
        has_all = has_all || (me == primary && caught_up != NOBODY && (paused || IS(pause_outlasted)));
        step_down(me); s[me].promised = token; s[me].holds = true;
        answered = answered | (1 << me);
        newest = (s[me].data > newest -> s[me].data : newest);
        in_sync = in_sync | (((IN(synced, me) || IS(unsynced_promoted)) &&
            (s[me].complete || IS(incomplete_promoted))) << me) }
    :: d_step { STANDS(me) && IN(in_sync, me) -> assert(COVERS(s[me].data, owed)); promote(me) }
    :: d_step { STANDS(me) && !in_sync && (s[me].data == newest || IS(older_data_win)) &&
            COVERS(answered, (IS(only_synced_compared) -> synced : ALL)) ->
        for (k : 0 .. N - 1) { assert(COVERS(s[me].data, owed & s[k].data)) }
        owed = owed & s[me].data; promote(me) }
    od
}

proctype link(byte from; byte to)
{
end:
    do
    :: d_step { s[from].leased && !s[to].leased &&
            (s[to].promised <= s[from].leads || IS(promise_ignored)) ->
        step_down(to);
        if
        :: s[to].promised <= s[from].leads -> s[to].promised = s[from].leads; s[to].holds = false
        :: else
        fi;
        s[to].data = s[from].data; s[to].ahead = 0; s[to].complete = true;
        s[from].acked[to] = s[from].data }
    :: d_step { AHEAD && s[from].leased && !s[to].leads && s[to].promised == s[from].leads &&
            s[to].complete && s[from].acked[to] && s[to].data != s[from].data ->
        s[to].ahead = s[from].data; s[from].acked[to] = s[from].data }
    od
}

proctype agents()
{
end:
    do
    :: d_step { next_awaited ->
        awaited = next_awaited; synced = next_synced; drop_next(); next_revision() }
    :: d_step { KEEPS_LIST && !has_list ->
        if :: late_to == primary && !IS(older_list_taken) -> drop_late() :: else fi;
        s[primary].list = awaited; take_lease(primary);
        has_list = true; barrier = (awaited == synced -> 0 : s[primary].data) }
    :: d_step { KEEPS_LIST && IS(lease_without_list) -> take_lease(primary) }
    :: d_step { KEEPS_LIST && !has_list && late_to == NOBODY ->
        late_to = primary; late_list = awaited; late_token = token }
    :: d_step { late_to != NOBODY ->
        if
        :: s[late_to].leads == late_token -> s[late_to].list = late_list; take_lease(late_to)
        :: else
        fi;
        drop_late() }

    :: d_step { token < TOKENS -> token++; set_failover(true) }
    :: d_step { failover -> set_failover(false) } /* it is abandoned */
    :: d_step { !failover && s[primary].leads && s[primary].leads < token -> /* ADOPT */
        s[primary].leads = token; s[primary].promised = token; s[primary].leased = false;
        own_data(primary) }
    :: d_step { winner != NOBODY ->
        primary = winner;
        synced = (1 << winner) | (IS(unsynced_carried) -> answered : in_sync); awaited = synced;
        set_failover(false) }
    od
}

init {
    byte a, b;
    atomic {
        s[0].leads = 1;
        run agents();
        for (a : 0 .. N - 1) {
            run node(a);
            for (b : 0 .. N - 1) { if :: a != b -> run link(a, b) :: else fi }
        }
    }
}

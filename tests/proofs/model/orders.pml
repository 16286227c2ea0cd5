/* orders.pml - a group whose primary is chosen outside: by sentinels, and a store that changes only by
 * compare-and-set, the engine (replica/managed.h).
 *
 * Its record has the newest token, and who leads or that nobody does. A sentinel asks the primary for
 * its clock, writes the beat if the record is unchanged, and then gives the lease. When the beat has
 * rested for DOWN ticks, or the primary itself says that it has stopped, a sentinel takes a new token,
 * asks the servers to hold, waits for their promises, and tells one of those with data to lead. Orders
 * and leases may be under way for any time. Sentinels may rest or die: the next one takes a new token.
 *
 * A primary's lease also goes on while all others acknowledge its stream. All clocks tick together; what
 * their speed does is shown by lease.pml.
 *
 * Demanded: when a server answers clients no other may, and none with a higher token ever has.
 * Somebody has the data, though a server may come back without its region.
 */
#ifndef N
#define N 3
#endif
#ifndef TOKENS /* the first primary has 1 */
#define TOKENS 2
#endif
#ifndef LOSSES
#define LOSSES 1
#endif
#define LEASE 2
#define DOWN 3
#define NOBODY N

#define lease_from_arrival 1
#define late_lease 2
#define beat_not_awaited 3
#define promises_not_awaited 4
#define some_acknowledge 5
#define leads_without_hold 6
#define older_leader_followed 7
#define record_not_compared 8
#ifndef MUTATION
#define MUTATION 0
#endif

#define ALL ((1 << N) - 1)

/* The engine. */
byte token, primary; /* NOBODY: a failover runs */
byte beat; /* ticks since it was written */

/* The sentinel that has the newest token. */
byte answered; /* servers with data that hold for it */
byte wait; /* for the promises that they told */

byte promised[N], leads[N], lease[N];
bool had[N]; /* it had a lease under this token */
bool held[N]; /* it was told to hold under its token, and nothing since */
bool data[N];
byte promise[N]; /* so long it holds for its last primary */
byte age[N], heard[N]; /* as in lease.pml */
byte newest, losses;

/* Under way: an order to lead; a lease, whose age is that of the clock value. */
byte order[N], given[N], given_age[N];

hidden byte n;

inline end_role(who)
{
    leads[who] = 0;
    lease[who] = 0;
    had[who] = false;
    age[who] = 0;
    heard[who] = 0
}

/* ---- the lease ---- */

#if MUTATION == record_not_compared
#define MAY_HAVE_ONE(i) (leads[i] > 0)
#else
#define MAY_HAVE_ONE(i) (primary == i && leads[i] == token)
#endif

/* A sentinel asks for the clock, and writes the beat. */
inline give_lease(i)
{
    d_step {
        given[i] == 0 && MAY_HAVE_ONE(i) ->
        given[i] = leads[i];
        given_age[i] = 0;
        beat = 0
    }
}

#if MUTATION == late_lease
#define TAKES(i) true
#else
#define TAKES(i) (!had[i] || lease[i] > 0)
#endif
#if MUTATION == lease_from_arrival
#define LEFT(i) LEASE
#else
#define LEFT(i) (LEASE - given_age[i])
#endif

inline take_lease(i)
{
    d_step {
        given[i] > 0 ->
        if
        :: leads[i] == given[i] && LEFT(i) > 0 && TAKES(i) ->
            had[i] = true;
            if
            :: lease[i] < LEFT(i) -> lease[i] = LEFT(i)
            :: else
            fi
        :: else
        fi;
        given[i] = 0;
        given_age[i] = 0
    }
}

/* ---- a failover ---- */

#define STOPPED(i) (leads[i] != token || (had[i] && lease[i] == 0))
#define MAY_BEGIN \
    (primary == NOBODY || beat == DOWN || STOPPED(primary) || MUTATION == beat_not_awaited)

inline begin_failover()
{
    d_step {
        token < TOKENS && MAY_BEGIN ->
        token++;
        primary = NOBODY;
        answered = 0;
        wait = 0
    }
}

inline hold(i)
{
    d_step {
        primary == NOBODY && promised[i] < token ->
        end_role(i);
        promised[i] = token;
        held[i] = true;
        answered = answered | (data[i] << i);
        if
        :: promise[i] > wait && MUTATION != promises_not_awaited -> wait = promise[i]
        :: else
        fi
    }
}

inline choose(i)
{
    d_step { primary == NOBODY && (answered >> i & 1) && wait == 0 -> order[i] = token; answered = 0 }
}

#if MUTATION == leads_without_hold
#define OBEYS(i) (order[i] >= promised[i])
#else
#define OBEYS(i) (order[i] == promised[i] && held[i])
#endif

inline take_order(i)
{
    d_step {
        order[i] > 0 ->
        if
        :: OBEYS(i) ->
            end_role(i);
            leads[i] = order[i];
            promised[i] = order[i];
            held[i] = false
        :: else
        fi;
        order[i] = 0
    }
}

inline end_failover(i)
{
    d_step { primary == NOBODY && leads[i] == token -> primary = i; beat = 0 }
}

/* ---- the stream ---- */

inline note_end(i)
{
    d_step { leads[i] > 0 -> age[i] = 0; heard[i] = 0 }
}

/* Server i follows primary j, has its data, and acknowledges what came behind the noted end. */
inline acknowledge(i, j)
{
    d_step {
        i != j && leads[j] > 0 && leads[i] < leads[j] &&
        (leads[j] >= promised[i] || MUTATION == older_leader_followed) ->
        end_role(i);
        if
        :: leads[j] > promised[i] -> held[i] = false
        :: else
        fi;
        if
        :: leads[j] > promised[i] -> promised[i] = leads[j]
        :: else
        fi;
        data[i] = data[j];
        promise[i] = DOWN;
        heard[j] = heard[j] | 1 << i;
        assert(data[0] || data[1] || data[2])
    }
}

#if MUTATION == some_acknowledge
#define HAVE_ALL(i) (heard[i] != 0)
#else
#define HAVE_ALL(i) ((heard[i] | 1 << i) == ALL)
#endif

inline prolong(i)
{
    d_step {
        lease[i] > 0 && HAVE_ALL(i) && lease[i] < LEASE - age[i] ->
        lease[i] = LEASE - age[i]
    }
}

inline answer(i)
{
    d_step {
        lease[i] > 0 ->
        for (n : 0 .. N - 1) {
            assert(n == i || lease[n] == 0)
        };
        assert(newest <= leads[i]);
        newest = leads[i];
        n = 0
    }
}

/* Its region is lost. */
inline restart(i)
{
    d_step {
        losses < LOSSES ->
        losses++;
        end_role(i);
        held[i] = false;
        data[i] = false;
        promise[i] = DOWN
    }
}

/* ---- time ---- */

#define LESS(x) x = (x > 0 -> x - 1 : 0)

inline tick()
{
    d_step {
        beat = (beat < DOWN -> beat + 1 : DOWN);
        LESS(wait);
        for (n : 0 .. N - 1) {
            LESS(promise[n]);
            LESS(lease[n]);
            if
            :: leads[n] > 0 && age[n] < LEASE -> age[n]++
            :: else
            fi;
            if
            :: age[n] == LEASE -> heard[n] = 0
            :: else
            fi;
            if
            :: given[n] > 0 && given_age[n] < LEASE -> given_age[n]++
            :: else
            fi;
            if
            :: given_age[n] == LEASE && MUTATION != lease_from_arrival ->
                given[n] = 0; /* it would be over already */
                given_age[n] = 0
            :: else
            fi
        };
        n = 0
    }
}

proctype server(byte i)
{
end:
    do
    :: give_lease(i)
    :: take_lease(i)
    :: hold(i)
    :: choose(i)
    :: take_order(i)
    :: end_failover(i)
    :: note_end(i)
    :: acknowledge(i, 0)
    :: acknowledge(i, 1)
    :: acknowledge(i, 2)
    :: prolong(i)
    :: answer(i)
    :: restart(i)
    od
}

active proctype others()
{
end:
    do
    :: begin_failover()
    :: tick()
    od
}

init {
    d_step {
        for (n : 0 .. N - 1) {
            promised[n] = 1;
            data[n] = true
        };
        token = 1;
        leads[0] = 1;
        n = 0
    };
    atomic { run server(0); run server(1); run server(2) }
}

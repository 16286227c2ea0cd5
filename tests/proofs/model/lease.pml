/* lease.pml - until when a primary may answer clients (replica/votes.h, replicator/candidate.c).
 *
 * votes.pml shows that a primary has everything that a client was told. Here is time. A primary
 * notes a moment, and which end its stream had then. A replica that acknowledges more than this
 * followed it after the moment. When K - 1 replicas have, the primary may answer until LEASE
 * ticks after the moment. A member's promise to its primary lasts for PROMISE ticks after its last
 * acknowledgement. A candidate waits until the promises in all answers are over, its own among
 * them, but not for those to a primary that has answered too.
 *
 * All clocks tick together, but a primary's clock may miss one tick in LEASE + 1. Anybody may rest
 * for any time between two steps: so a primary that was stopped wakes, and believes what it knew.
 *
 * Demanded: when a server answers, no other may, and none with a higher token ever has.
 */
#ifndef N
#define N 3
#endif
#ifndef K /* at least 2 */
#define K 2
#endif
#ifndef TOKENS
#define TOKENS 2
#endif
#ifndef RESTARTS
#define RESTARTS 1
#endif
#define LEASE 4

#define lease_from_arrival 1
#define end_counts 2
#define promises_not_awaited 3
#define own_promise_not_awaited 4
#define look_before_command 5
#define promise_forgotten 6
#define promise_as_short 7
#define clock_rests 8
#define answers_too_few 9
#define any_leader_excuses 10
#ifndef MUTATION
#define MUTATION 0
#endif

#if MUTATION == promise_as_short
#define PROMISE LEASE
#else
#define PROMISE (LEASE * 5 / 4)
#endif
#define BITS(x) (((x) & 1) + ((x) >> 1 & 1) + ((x) >> 2 & 1) + ((x) >> 3 & 1))
#if MUTATION == answers_too_few
#define QUORUM (N - K)
#else
#define QUORUM (N - K + 1 > N / 2 + 1 -> N - K + 1 : N / 2 + 1)
#endif

byte promised[N];
byte leads[N]; /* a token */
byte newest, restarts;

/* A primary's notes, by its own clock. */
byte age[N]; /* of the moment; LEASE: there is none */
byte heard[N]; /* who has acknowledged more than the stream had then */
byte lease[N]; /* so long it may answer */
byte steady[N]; /* ticks since its clock missed one */
#if MUTATION == look_before_command
byte looked[N]; /* its token when a worker looked */
#endif

/* A member's promise: so long, and to the primary with this token (0: it does not know). */
byte promise[N], to[N];

/* A candidate's notes. */
bool stands[N];
byte answered[N];
byte stopped[N]; /* tokens of primaries that have answered */
byte wait[N * TOKENS]; /* for the promises to the primary with this token */

hidden byte n, w;

inline end_role(who)
{
    leads[who] = 0;
    age[who] = 0;
    heard[who] = 0;
    lease[who] = 0;
    steady[who] = 0;
    stands[who] = false;
    answered[who] = 0;
    stopped[who] = 0;
    for (w : 0 .. TOKENS - 1) {
        wait[who * TOKENS + w] = 0
    };
    w = 0
}

#if MUTATION == promises_not_awaited
#define AWAITED(who, other) false
#elif MUTATION == own_promise_not_awaited
#define AWAITED(who, other) ((who) != (other))
#else
#define AWAITED(who, other) true
#endif
#if MUTATION == any_leader_excuses
#define EXCUSED(who, token) (stopped[who] != 0)
#else
#define EXCUSED(who, token) (stopped[who] >> (token) & 1)
#endif

inline note_answer(who, other, led)
{
    answered[who] = answered[who] | 1 << other;
    if
    :: led > 0 -> stopped[who] = stopped[who] | 1 << led
    :: else
    fi;
    if
    :: AWAITED(who, other) && promise[other] > wait[who * TOKENS + to[other]] ->
        wait[who * TOKENS + to[other]] = promise[other]
    :: else
    fi;
    for (w : 0 .. TOKENS - 1) {
        if
        :: EXCUSED(who, w) -> wait[who * TOKENS + w] = 0
        :: else
        fi
    };
    w = 0
}

inline promote(i)
{
    d_step {
        leads[i] == 0 && promised[i] < TOKENS ->
        end_role(i);
        promised[i]++;
        stands[i] = true;
        note_answer(i, i, 0)
    }
}

inline hold(i, j)
{
    d_step {
        stands[i] && promised[j] < promised[i] ->
        n = leads[j];
        end_role(j);
        promised[j] = promised[i];
        note_answer(i, j, n);
        n = 0
    }
}

inline lead(i)
{
    d_step {
        stands[i] && BITS(answered[i]) >= QUORUM ->
        for (w : 0 .. TOKENS - 1) {
            n = n + wait[i * TOKENS + w]
        };
        if
        :: n == 0 ->
            end_role(i);
            leads[i] = promised[i];
            age[i] = LEASE
        :: else
        fi;
        n = 0
    }
}

inline note_end(i)
{
    d_step {
        leads[i] > 0 ->
        age[i] = 0;
#if MUTATION != end_counts
        heard[i] = 0
#endif
    }
}

/* Member i follows primary j, and acknowledges what came behind the noted end. */
inline acknowledge(i, j)
{
    d_step {
        i != j && leads[j] > 0 && leads[j] >= promised[i] ->
        if
        :: leads[j] > promised[i] -> end_role(i)
        :: else
        fi;
        promised[i] = leads[j];
        promise[i] = PROMISE;
        to[i] = leads[j];
        heard[j] = heard[j] | 1 << i
    }
}

/* The acknowledgements may have been under way for long. */
inline renew(i)
{
    d_step {
        leads[i] > 0 && BITS(heard[i]) >= K - 1 && age[i] < LEASE && lease[i] < LEASE - age[i] ->
#if MUTATION == lease_from_arrival
        lease[i] = LEASE
#else
        lease[i] = LEASE - age[i]
#endif
    }
}

/* The replies leave. What they tell was so before the worker looked. */
inline reply(i, token)
{
    for (w : 0 .. N - 1) {
        assert(w == i || lease[w] == 0)
    };
    assert(newest <= token);
    newest = token
}

#if MUTATION == look_before_command
inline look(i)
{
    d_step { lease[i] > 0 && looked[i] == 0 -> looked[i] = leads[i] }
}

inline answer(i)
{
    d_step { looked[i] > 0 -> reply(i, looked[i]); looked[i] = 0 }
}
#else
inline answer(i)
{
    d_step { lease[i] > 0 -> reply(i, leads[i]) }
}
#endif

/* Without its region: it does not know when it acknowledged last. */
inline restart(i)
{
    d_step {
        restarts < RESTARTS ->
        restarts++;
        end_role(i);
        to[i] = 0;
#if MUTATION == promise_forgotten
        promise[i] = 0
#else
        promise[i] = PROMISE
#endif
    }
}

inline pass(i)
{
    if
    :: age[i] < LEASE -> age[i]++
    :: else
    fi;
    if
    :: age[i] == LEASE -> heard[i] = 0
    :: else
    fi;
    if
    :: lease[i] > 0 -> lease[i]--
    :: else
    fi
}

/* One tick for all, but for the clock of `slow`. */
inline tick(slow)
{
    d_step {
        slow == N || (leads[slow] > 0 && (steady[slow] == LEASE || MUTATION == clock_rests)) ->
        for (n : 0 .. N - 1) {
            if
            :: promise[n] > 0 -> promise[n]--
            :: else
            fi;
            if
            :: promise[n] == 0 -> to[n] = 0
            :: else
            fi;
            for (w : 0 .. TOKENS - 1) {
                if
                :: wait[n * TOKENS + w] > 0 -> wait[n * TOKENS + w]--
                :: else
                fi
            };
            if
            :: leads[n] == 0
            :: leads[n] > 0 && n == slow -> steady[n] = 0
            :: else ->
                pass(n);
                if
                :: steady[n] < LEASE -> steady[n]++
                :: else
                fi
            fi
        };
        n = 0
    }
}

#define WITH(j) \
    :: hold(i, j) \
    :: acknowledge(i, j)

proctype server(byte i)
{
end:
    do
    :: promote(i)
    :: lead(i)
    :: note_end(i)
    :: renew(i)
    :: answer(i)
#if MUTATION == look_before_command
    :: look(i)
#endif
    :: restart(i)
    :: tick(i)
    WITH(0)
    WITH(1)
    WITH(2)
    od
}

active proctype time()
{
end:
    do
    :: tick(N)
    od
}

init {
    d_step {
        for (n : 0 .. N - 1) {
            promised[n] = 1
        };
        leads[0] = 1;
        age[0] = LEASE;
        steady[0] = LEASE;
        n = 0
    };
    atomic { run server(0); run server(1); run server(2) }
}

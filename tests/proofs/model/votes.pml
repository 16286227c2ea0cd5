/* votes.pml - which server of a group may lead: promotions, promises, held replies, the mark
 * (replica/votes.h, replicator/candidate.c).
 *
 * Of N servers, K must have what a client is told. Anybody may order a promotion at any server at
 * any time. A history is the list of its writes. The mark has no place in it: a server has the
 * mark of a primary when its `data` is that primary's token. The primary writes its mark when it
 * begins, and again when a replica comes. A reply leaves as soon as K servers have what it
 * tells, and a read of everything leaves with it: that is the worst case for what comes later. A
 * member's promise and the candidate's note of its answer are one step, because what a member has
 * answered stays true, unless it loses power.
 *
 * A server that loses power comes back from files, which may lack the end. Fewer than K may lose
 * what a client was told; a server counts as one of them until it is complete again, also if it
 * threw its data away for a full copy. When processes die and the region stays, nothing here is
 * lost: such a server only does nothing for a while.
 *
 * Demanded: a primary whose mark K servers have has everything that any client was told. That only
 * one server at a time answers reads is what lease.pml shows.
 */
#ifndef N
#define N 3
#endif
#ifndef K
#define K 2
#endif
#ifndef TOKENS /* the first primary has 1 */
#define TOKENS 3
#endif
#ifndef WRITES /* at most 3 */
#define WRITES 2
#endif
#ifndef LOSSES
#define LOSSES 1
#endif

#define no_mark 1
#define incomplete_counted 2
#define promise_not_stored 3
#define answers_too_few 4
#define no_majority 5
#define no_catching_up 6
#define older_leader_followed 7
#define follower_promises_nothing 8
#define old_mark_completes 9
#define acknowledged_before_mark 10
#define offset_alone 11
#define candidate_follows 12
#define copy_of_what_comes 13
#define leads_from_files 14
#define token_without_data 15
#ifndef MUTATION
#define MUTATION 0
#endif

#define ALL ((1 << N) - 1)
#define BITS(x) (((x) & 1) + ((x) >> 1 & 1) + ((x) >> 2 & 1) + ((x) >> 3 & 1) + ((x) >> 4 & 1))
#if MUTATION == answers_too_few
#define QUORUM (N - K)
#elif MUTATION == no_majority
#define QUORUM (N - K + 1)
#else
#define QUORUM (N - K + 1 > N / 2 + 1 -> N - K + 1 : N / 2 + 1)
#endif

/* What survives a power loss, and what only the region has. */
byte promised[N];
byte data[N]; /* the newest primary whose mark it has; 0: not known */
bool complete[N]; /* it has all that it has acknowledged */
byte leads[N], follows[N]; /* tokens */
byte log[N], length[N]; /* numbers of writes, two bits each */
byte awaits[N]; /* 1 + how many writes are before the next mark that counts; 0: none */

/* A candidate's notes. */
bool stands[N];
byte answered[N], trusted[N]; /* sets: all that hold for it, and the complete ones */
byte best[N], best_data[N], best_length[N];

byte start[TOKENS + 1]; /* how many writes are before this primary's first mark */
byte writes, losses, newest;
byte told; /* a set of writes */
byte gone[WRITES + 1]; /* by write: who may have lost it since a client was told of it */
#if K > 2
byte acknowledged[N * N]; /* 1 + the length, by primary and replica */
#endif
hidden byte n, w, having;

#define CUT(x, n) ((x) & ((1 << (2 * (n))) - 1))
#define SET(x) (((1 << ((x) & 3)) | (1 << ((x) >> 2 & 3)) | (1 << ((x) >> 4 & 3))) & ~1)
#define BEGINS(i, j) (length[i] <= length[j] && CUT(log[j], length[i]) == log[i])
#define ELECTED(i) (BITS(trusted[i]) >= QUORUM || answered[i] == ALL)

inline forget_notes(it)
{
    stands[it] = false;
    answered[it] = 0;
    trusted[it] = 0;
    best[it] = 0;
    best_data[it] = 0;
    best_length[it] = 0
}

inline end_role(who)
{
    leads[who] = 0;
    follows[who] = 0;
    awaits[who] = 0;
    forget_notes(who)
#if K > 2
    ;
    for (w : 0 .. N - 1) {
        acknowledged[who * N + w] = 0
    }
#endif
}

/* K servers have this much of a primary's history, and its mark. */
inline tell(primary, history)
{
    told = told | SET(history);
    for (w : 1 .. WRITES) {
        if
        :: SET(history) >> w & 1 -> gone[w] = 0
        :: else
        fi
    };
    assert(leads[primary] < newest || (told & ~SET(log[primary])) == 0)
}

/* The primary remembers who has acknowledged how much, also of those who follow it no longer. */
inline acknowledge(replica, primary)
{
#if K > 2
    acknowledged[primary * N + replica] = length[replica] + 1;
    n = length[replica] + 1;
    do
    :: n > 0 ->
        having = 1;
        for (w : 0 .. N - 1) {
            having = having + (acknowledged[primary * N + w] >= n)
        };
        if
        :: having >= K -> break
        :: else -> n--
        fi
    :: else -> break
    od;
    if
    :: n > 0 -> tell(primary, CUT(log[primary], n - 1))
    :: else
    fi;
    n = 0
#else
    tell(primary, log[replica])
#endif
}

/* It may lack what it has acknowledged. */
inline lose_data(who, token)
{
    data[who] = token;
    complete[who] = false;
    for (w : 1 .. WRITES) {
        if
        :: told >> w & 1 -> gone[w] = gone[w] | 1 << who
        :: else
        fi
    }
#if K > 2
    ;
    for (w : 0 .. N - 1) {
        acknowledged[w * N + who] = 0
    }
#endif
}

inline complete_data(who, token)
{
    data[who] = token;
    complete[who] = true;
    for (w : 1 .. WRITES) {
        gone[w] = gone[w] & ~(1 << who)
    }
}

#if MUTATION == offset_alone
#define NEWER(d, l, than_d, than_l) ((l) > (than_l))
#else
#define NEWER(d, l, than_d, than_l) ((d) > (than_d) || ((d) == (than_d) && (l) > (than_l)))
#endif

inline note_answer(who, other)
{
    answered[who] = answered[who] | 1 << other;
    if
    :: complete[other] || MUTATION == incomplete_counted ->
        trusted[who] = trusted[who] | 1 << other
    :: else
    fi;
    if
    :: who == other || NEWER(data[other], length[other], best_data[who], best_length[who]) ->
        best[who] = other;
        best_data[who] = data[other];
        best_length[who] = length[other]
    :: else
    fi
}

#ifdef ONE_EACH /* fewer states: who stands for a token is given */
#define MAY_STAND(i, token) ((i) == (token))
#else
#define MAY_STAND(i, token) true
#endif

inline promote(i)
{
    d_step {
        leads[i] == 0 && promised[i] < TOKENS && MAY_STAND(i, promised[i] + 1) ->
        end_role(i);
        promised[i]++;
        stands[i] = true;
        note_answer(i, i)
    }
}

inline hold(i, j)
{
    d_step {
        stands[i] && promised[j] < promised[i] ->
        end_role(j);
        promised[j] = promised[i];
        note_answer(i, j)
    }
}

/* The member still has what it said, and has promised nothing else. */
#define AS_ANSWERED(i, j) \
    (promised[j] == promised[i] && data[j] == best_data[i] && length[j] == best_length[i])

/* Its data are as new as the member's then, but count as incomplete until it leads. */
inline catch_up(i, j)
{
    d_step {
        stands[i] && ELECTED(i) && best[i] == j && i != j &&
        (AS_ANSWERED(i, j) || MUTATION == copy_of_what_comes) ->
        if
        :: BEGINS(i, j) ->
            log[i] = log[j];
            length[i] = length[j];
            best[i] = i;
            data[i] = data[j];
            complete[i] = false
        :: else -> /* a full copy */
            log[i] = 0;
            length[i] = 0;
            lose_data(i, 0)
        fi
    }
}

inline lead(i)
{
    d_step {
        stands[i] && ELECTED(i) && (best[i] == i || MUTATION == no_catching_up) ->
        end_role(i);
        leads[i] = promised[i];
        complete_data(i, promised[i]);
        start[leads[i]] = length[i];
        if
        :: leads[i] > newest -> newest = leads[i]
        :: else
        fi
#if K == 1 || MUTATION == no_mark
        ;
        tell(i, log[i])
#endif
    }
}

inline write(i)
{
    d_step {
        leads[i] > 0 && writes < WRITES ->
        writes++;
        log[i] = log[i] | writes << (2 * length[i]);
        length[i]++
#if K == 1
        ;
        tell(i, log[i])
#endif
    }
}

/* A server whose history ends differently throws its data away, for a full copy. */
inline follow(i, j)
{
    d_step {
        i != j && leads[j] > leads[i] && follows[i] != leads[j] &&
        (leads[j] >= promised[i] || MUTATION == older_leader_followed) ->
#if MUTATION != candidate_follows
        end_role(i);
#endif
#if MUTATION != follower_promises_nothing && MUTATION != candidate_follows
        promised[i] = leads[j];
#endif
        follows[i] = leads[j];
        if
        :: BEGINS(i, j)
        :: else ->
            log[i] = 0;
            length[i] = 0;
            lose_data(i, 0)
        fi;
        n = (complete[i] || MUTATION == old_mark_completes -> start[leads[j]] : length[j]);
        awaits[i] = n + 1
    }
}

#define FOLLOWS(i, j) (follows[i] > 0 && leads[j] == follows[i])

inline take_mark(i, j)
{
    d_step {
        FOLLOWS(i, j) && awaits[i] > 0 && length[i] + 1 >= awaits[i] ->
        complete_data(i, leads[j]);
        awaits[i] = 0;
        acknowledge(i, j)
    }
}

inline take_write(i, j)
{
    d_step {
        FOLLOWS(i, j) && length[i] < length[j] &&
        (length[i] + 1 < awaits[i] || awaits[i] == 0 || MUTATION == acknowledged_before_mark) ->
        log[i] = CUT(log[j], length[i] + 1);
        length[i]++;
        if
        :: length[i] > start[leads[j]] -> data[i] = leads[j] /* its first mark was on the way */
        :: else
        fi;
        if
        :: awaits[i] == 0 || MUTATION == acknowledged_before_mark -> acknowledge(i, j)
        :: else
        fi
    }
}

#define MAY_GO(w, i) (BITS(gone[w] | 1 << (i)) < K)

/* What the files have is no known primary's history. */
#if MUTATION == token_without_data
#define TOKEN_OF_FILES(i) data[i]
#else
#define TOKEN_OF_FILES(i) 0
#endif

inline lose_power(i, rest)
{
    d_step {
        losses < LOSSES && rest <= length[i] && MAY_GO(1, i) && MAY_GO(WRITES / 2 + 1, i) &&
        MAY_GO(WRITES, i) ->
        losses++;
        length[i] = rest;
        log[i] = CUT(log[i], rest);
        if
        :: MUTATION == leads_from_files && leads[i] > 0
        :: else ->
            end_role(i);
            n = TOKEN_OF_FILES(i);
            lose_data(i, n)
        fi;
#if MUTATION == promise_not_stored
        promised[i] = 1;
#endif
        n = 0
    }
}

#define WITH(j) \
    :: hold(i, j) \
    :: catch_up(i, j) \
    :: follow(i, j) \
    :: take_mark(i, j) \
    :: take_write(i, j)

proctype server(byte i)
{
end:
    do
    :: promote(i)
    :: lead(i)
    :: write(i)
    :: lose_power(i, 0)
    :: lose_power(i, 1)
    :: lose_power(i, 2)
    WITH(0)
    WITH(1)
    WITH(2)
#if N > 3
    WITH(3)
#endif
#if N > 4
    WITH(4)
#endif
    od
}

init {
    d_step {
        for (n : 0 .. N - 1) {
            promised[n] = 1;
            data[n] = 1;
            complete[n] = true
        };
#ifdef FOUNDING /* a server with files, whose clients know them, and new ones */
        for (n : 0 .. N - 1) {
            data[n] = 0;
            complete[n] = false
        };
        writes = 1;
        log[0] = 1;
        length[0] = 1;
        told = 2;
        gone[1] = ALL - 1;
#else
        leads[0] = 1;
        newest = 1;
#endif
        n = 0
    };
    atomic {
        run server(0);
        run server(1);
        run server(2);
#if N > 3
        run server(3);
#endif
#if N > 4
        run server(4);
#endif
    }
}

/* loans.pml - the persister lends the feed, and the replicator a link, to two workers that die at
 * any step (replica/loans.h, worker/push.c, replicator/lend.c, persist/feed.c).
 *
 * Each worker commits a write and waits for its acknowledgement. A write is one byte of the stream,
 * and so is an acknowledgement of the input. The owners' timers may fire TICKS times, or never.
 *
 * Demanded: the feed and the link have one user at a time; the stream and the socket get each byte
 * once, in order; and when everybody sleeps, no reply waits any more.
 *
 * Not modelled: the owners' deaths, several links, the copies of the sockets, and a death inside a
 * wake-up.
 */
#ifndef DEATHS
#define DEATHS 1
#endif
#ifndef TICKS
#define TICKS 0
#endif

#define taken_back_without_lock 1
#define feed_not_repaired 2
#define mark_after_send 3
#define mark_overlooked 4
#define input_not_settled 5
#define loan_wakes_nobody 6
#define reader_wakes_nobody 7
#define rest_wakes_nobody 8
#define successor_wakes_nobody 9
#define loan_not_read_again 10
#ifndef MUTATION
#define MUTATION 0
#endif

#define PERSISTER 2 /* 0 and 1 are the workers */
#define REPLICATOR 3
#define NOBODY 4

byte committed, cursor, stream_end; /* the rings, the feed's reader, the published stream */
byte acked, goal[2];                /* goal: what a held reply waits for; 0: there is none */
byte lock = NOBODY, feed_user = NOBODY, link_user = NOBODY;
bool sleeping[4], woken[4];
byte deaths, done;

/* struct loans_sh */
bool is_feed_lent, is_feed_used, is_link_lent, is_link_used, awaits_loan;
byte link_at, link_received, link_in;

/* The kernel's counts. The replica acknowledges each byte at once, and a process reads that at any
 * later time. */
byte sent, read;
#define IS_READABLE (sent > read)

#define USE(user) assert(user == NOBODY); user = me
#define WAKE(p) woken[p] = woken[p] || sleeping[p]; sleeping[p] = false
#define WAKE_IF(condition, w) woken[w] = woken[w] || condition && me != w && goal[w] != 0
#define WAKE_WORKERS_IF(condition) WAKE_IF((condition), 0); WAKE_IF((condition), 1)

/* ---- the workers ---- */

/* An atomic block joins steps between which no other process can act. A worker may die there too. */
#define MAY_DIE if :: skip :: deaths < DEATHS -> deaths++; goto died fi
#define IS_MARKED (is_link_used && MUTATION != mark_overlooked)

inline return_link()
{
    atomic { is_link_lent = false; MAY_DIE };
    atomic { WAKE(REPLICATOR); MAY_DIE }
}

/* With the lock. wakes: the replicator has to send. */
inline send_to()
{
    if
    :: atomic { !is_link_lent || IS_MARKED -> wakes = true }
    :: atomic { is_link_lent && !IS_MARKED ->
        USE(link_user); is_link_used = MUTATION != mark_after_send; MAY_DIE };
        atomic {
            assert(link_at == sent);
            if
            :: sent = stream_end
            :: sent < stream_end - 1 -> sent++ /* the socket takes only a part */
            fi;
            MAY_DIE;
            is_link_used = true; link_at = sent; MAY_DIE;
            is_link_used = false; link_user = NOBODY; wakes = link_at < stream_end; MAY_DIE
        }
    fi
}

/* It clears has_news if the persister need not wake up. */
inline push_now()
{
    if
    :: !is_feed_lent || lock != NOBODY || is_feed_used
    :: atomic { is_feed_lent && lock == NOBODY && !is_feed_used ->
        lock = me; MAY_DIE;
        USE(feed_user); is_feed_used = true; assert(cursor == stream_end); MAY_DIE };
        atomic {
            cursor = committed; MAY_DIE;
            wakes = cursor > stream_end; stream_end = cursor; MAY_DIE;
            is_feed_used = false; feed_user = NOBODY; has_news = false; MAY_DIE
        };
        if
        :: wakes -> send_to()
        :: else
        fi;
        atomic { lock = NOBODY; MAY_DIE };
        if
        :: atomic { wakes && MUTATION != rest_wakes_nobody -> WAKE(REPLICATOR); wakes = false; MAY_DIE }
        :: else -> wakes = false
        fi
    fi
}

/* A worker that does not wait may stay listening. */
inline update_listening()
{
    if
    :: atomic { goal[me] == 0 -> if :: listens = false :: listens = listens && is_link_lent fi }
    :: atomic { goal[me] != 0 && is_link_lent -> listens = true }
    :: atomic { goal[me] != 0 && !is_link_lent -> listens = false };
        if
        :: awaits_loan
        :: atomic { !awaits_loan -> awaits_loan = true };
            if
            :: is_link_lent && MUTATION != loan_not_read_again -> return_link()
            :: else
            fi
        fi
    fi
}

inline on_input()
{
    if
    :: lock != NOBODY || is_link_lent && IS_MARKED -> return_link()
    :: !is_link_lent
    :: atomic { lock == NOBODY && is_link_lent && !IS_MARKED ->
        lock = me; MAY_DIE;
        USE(link_user); is_link_used = true; MAY_DIE };
        atomic {
            if
            :: IS_READABLE ->
                link_in = sent; read = sent; MAY_DIE;
                acked = link_in; MAY_DIE;
                link_received = read; wakes = MUTATION != reader_wakes_nobody; MAY_DIE
            :: else
            fi;
            is_link_used = false; link_in = 0; link_user = NOBODY; MAY_DIE;
            lock = NOBODY; MAY_DIE
        };
        atomic { WAKE_WORKERS_IF(wakes); wakes = false; MAY_DIE }
    fi
}

proctype worker(byte me)
{
    bool has_news, wakes, listens;
end:
    if
    :: atomic { committed == me -> has_news = true; committed++; goal[me] = committed; MAY_DIE }
    :: atomic { woken[me] -> woken[me] = false }
    :: listens && IS_READABLE -> on_input()
    fi;
turn:
    if
    :: atomic { goal[me] != 0 && acked >= goal[me] -> goal[me] = 0; has_news = false; done++ }
    :: atomic { acked < goal[me] && has_news };
        push_now();
        atomic { if :: has_news -> WAKE(PERSISTER) :: else fi; has_news = false; MAY_DIE }
    :: goal[me] == 0 || acked < goal[me] && !has_news
    fi;
    update_listening();
    goto end;
died: /* The successor has the client. */
    atomic {
        lock = (lock == me -> NOBODY : lock);
        feed_user = (feed_user == me -> NOBODY : feed_user);
        link_user = (link_user == me -> NOBODY : link_user);
        has_news = goal[me] != 0; wakes = false; listens = false
    };
#if MUTATION != successor_wakes_nobody
    woken[PERSISTER] = true;
    return_link();
#endif
    goto turn
}

/* ---- the owners ---- */

#define IS_LOCK_FREE (lock == NOBODY || MUTATION == taken_back_without_lock)

proctype persister(byte me)
{
    bool has_published;
end:
    atomic { woken[me] -> woken[me] = false; sleeping[me] = false; is_feed_lent = false };
    atomic {
        IS_LOCK_FREE -> USE(feed_user);
        cursor = (is_feed_used && MUTATION != feed_not_repaired -> stream_end : cursor);
        is_feed_used = false;
        assert(cursor == stream_end);
        has_published = committed > cursor; cursor = committed; stream_end = cursor
    };
    atomic { feed_user = NOBODY; is_feed_lent = true };
    atomic { if :: has_published -> WAKE(REPLICATOR) :: else fi; has_published = false };
    atomic { sleeping[me] = true; woken[me] = woken[me] || committed > stream_end };
    goto end
}

/* It keeps its own place in link_at. */
proctype replicator(byte me)
{
    bool has_lent = true, is_returned;
    byte received;
end:
    if
    :: atomic { !has_lent && (woken[me] || IS_READABLE) ->
        woken[me] = false; sleeping[me] = false;
        acked = (IS_READABLE -> sent : acked);
        WAKE_WORKERS_IF(IS_READABLE);
        read = sent; received = read; link_received = read }
    :: atomic { has_lent && woken[me] ->
        woken[me] = false; sleeping[me] = false;
        is_returned = !is_link_lent; is_link_lent = false; has_lent = false };
        atomic {
            IS_LOCK_FREE -> USE(link_user);
            if
            :: is_link_used ->
                acked = (read > link_received && MUTATION != input_not_settled -> link_in : acked);
                link_at = sent; link_received = read; link_in = 0; is_link_used = false
            :: else
            fi;
            WAKE_WORKERS_IF(is_returned || link_received != received);
            received = link_received
        }
    fi;
    atomic { sleeping[me] = true; assert(link_at == sent); sent = stream_end; link_at = sent };
    if
    :: is_returned = false /* also if no worker has fed the stream of late */
    :: atomic { !is_returned -> link_user = NOBODY; has_lent = true; is_link_lent = true };
        atomic { WAKE_WORKERS_IF(awaits_loan && MUTATION != loan_wakes_nobody); awaits_loan = false }
    fi;
    goto end
}

active proctype timers()
{
    byte n;
    do
    :: atomic { n < TICKS -> n++; woken[PERSISTER] = true }
    :: atomic { n < TICKS -> n++; woken[REPLICATOR] = true }
    :: atomic { timeout -> assert(done == 2 && sent == committed) }; break
    :: atomic { n < TICKS -> n = TICKS }
    od
}

init
{
    atomic {
        is_feed_lent = true; is_link_lent = true;
        sleeping[PERSISTER] = true; sleeping[REPLICATOR] = true;
        run worker(0);
        run worker(1);
        run persister(PERSISTER);
        run replicator(REPLICATOR)
    }
}

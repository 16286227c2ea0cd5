/* channels.pml - who listens to a channel against who publishes (pubsub/channels.h, subscriptions.h, publish.h).
 *
 * Two workers have a client each that listens all the time; of the first worker's, a second one comes and goes.
 * Each publisher counts who listens, tells its client so, takes the lock CHANNELS, and counts again: if it is not the same any
 * more, it begins anew. Else it puts the message into both mailboxes before it lets the lock go.
 *
 * A worker tells the region under the lock that a client comes or goes, and notes how far its mailbox is filled at that
 * moment. What lies before is delivered while the client is not among the listeners yet, or is among them still.
 *
 * Demanded: who comes and goes gets exactly the messages whose publisher counted it; the other two get all, in one order.
 * Deaths: mail.pml, and tests/proofs/crash/cases_pubsub.c.
 */
#ifndef MESSAGES
#define MESSAGES 3
#endif

#define no_second_count 1
#define listener_at_once 2
#define gone_at_once 3
#define end_before_lock 4
#define boxes_one_by_one 5
#ifndef MUTATION
#define MUTATION 0
#endif

#define NOBODY 255
#define WORKER 100

byte channels = NOBODY;
byte listeners = 1; /* of the first worker, as the region knows them */
chan first = [MESSAGES] of { byte };
chan second = [MESSAGES] of { byte };
byte sent; /* the first mailbox's end */
byte taken;
bool counted[MESSAGES], got[MESSAGES], listens;
byte heard_first[MESSAGES], heard_second[MESSAGES], others;

inline take(who)
{
    atomic { channels == NOBODY -> channels = who }
}

proctype publisher(byte me)
{
    byte count;
again:
    count = listeners;
    take(me);
#if MUTATION != no_second_count
    if
    :: count != listeners -> channels = NOBODY; goto again
    :: else
    fi;
#endif
    counted[me] = (count == 2);
    atomic { first!me; sent++ };
#if MUTATION == boxes_one_by_one
    channels = NOBODY;
    take(me);
#endif
    second!me;
    channels = NOBODY
}

inline deliver()
{
    atomic {
        first?message;
        heard_first[taken] = message;
        taken++;
        got[message] = listens
    }
}

inline hear()
{
    do
    :: taken < end_of_mail -> deliver()
    :: else -> break
    od
}

inline tell(clients)
{
#if MUTATION == end_before_lock
    end_of_mail = sent;
#endif
    take(WORKER);
    listeners = clients;
#if MUTATION != end_before_lock
    end_of_mail = sent;
#endif
    channels = NOBODY
}

proctype worker()
{
    byte message, end_of_mail;
    do
    :: taken < sent -> deliver()
    :: break
    od;
    tell(2);
#if MUTATION != listener_at_once
    hear();
#endif
    listens = true;
    do
    :: taken < sent -> deliver()
    :: break
    od;
    tell(1);
#if MUTATION != gone_at_once
    hear();
#endif
    listens = false;
end:
    do
    :: deliver()
    od
}

proctype other_worker()
{
    byte message;
end:
    do
    :: atomic { second?message -> heard_second[others] = message; others++ }
    od
}

active proctype judge()
{
    byte i;
    timeout;
    assert(taken == MESSAGES && others == MESSAGES);
    for (i : 0 .. MESSAGES - 1) {
        assert(got[i] == counted[i]);
        assert(heard_first[i] == heard_second[i])
    }
}

init {
    byte i;
    atomic {
        run worker();
        run other_worker();
        for (i : 0 .. MESSAGES - 1) {
            run publisher(i)
        }
    }
}

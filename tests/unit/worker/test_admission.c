/* test_admission.c - a client on its way between two workers is in no worker's count, and keeps its
 * place all the same. A real server shows that state only for microseconds. */
#include "worker/admission.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#include "runtime/call/session.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/handoff.h"
#include "runtime/server/control.h"

enum { WORKERS = 2, PLACES = 8, RESERVED = 4, FIRST_FD = 100 };

static struct heritage heritage = {.count[SHM_PROC_WORKER] = WORKERS};
static struct engine engine;
static int next_fd = FIRST_FD;

static void
begin(void)
{
    static struct control_sh control;
    engine.control = &control;
    control.config.live.number[PARAM_MAXCLIENTS] = PLACES + RESERVED;
    control.config.live.number[PARAM_MAXCLIENTS_RESERVED] = RESERVED;
    cr_assert(conn_table_make(2 * FIRST_FD, WORKERS));
    conn_table_take(0);
    for (unsigned slot = 0; slot < WORKERS; slot++) {
        int ends[2];
        cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
        heritage.handed[slot].give = ends[0];
        heritage.handed[slot].take = ends[1];
    }
}

/* Worker 0 accepts a connection. */
static bool
gets_in(bool has_priority)
{
    const int fd = next_fd++;
    cr_assert(conn_table_claim(fd, false));
    if (!admission_enter(&engine, &heritage, has_priority)) {
        conn_table_close(fd);
        return false;
    }
    conn_table_open(fd);
    if (has_priority) {
        admission_give_priority(&engine, &(struct session){0});
        conn_table_session(fd, 0)->marks |= CONN_PRIORITY;
    }
    return true;
}

static unsigned
take_ordinary_places(void)
{
    unsigned n = 0;
    while (gets_in(false))
        n++;
    return n;
}

Test(admission, clients_that_wait_for_another_worker_keep_their_places, .init = begin)
{
    cr_assert_eq(take_ordinary_places(), PLACES);
    for (int fd = FIRST_FD; fd < FIRST_FD + PLACES; fd++) {
        admission_leave(&engine, false);
        cr_assert(handoff_move(&heritage, 1, fd));
        cr_assert_eq(take_ordinary_places(), 0, "with %d on their way", fd - FIRST_FD + 1);
    }
}

Test(admission, a_client_that_a_worker_has_not_counted_yet_keeps_its_place, .init = begin)
{
    cr_assert_eq(take_ordinary_places(), PLACES);
    admission_leave(&engine, false);
    cr_assert_eq(take_ordinary_places(), 0);
    conn_table_close(FIRST_FD);
    cr_assert_eq(take_ordinary_places(), 1);
}

Test(admission, clients_with_priority_take_no_ordinary_place, .init = begin)
{
    for (unsigned i = 0; i < RESERVED - 1; i++)
        cr_assert(gets_in(true));
    cr_assert_eq(take_ordinary_places(), PLACES);
    cr_assert(gets_in(true));
    cr_assert_not(gets_in(true));
}

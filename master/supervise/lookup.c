/* lookup.c - see lookup.h. */
#include "master/supervise/lookup.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/base/host.h"
#include "runtime/connections/descriptors.h"
#include "runtime/server/master_request.h"
#include "runtime/server/order.h"
#include "shm/shm_layout.h"

#define LOOKUP_S 30

/* For each slot, the child that does the lookup, and the number of its order. */
static struct {
    uint64_t number;
    pid_t pid;
} under_way[SHM_SLOTS_MAX];

static _Noreturn void
lookup_child_main(struct order_sh *order, unsigned slot, uint64_t number, pid_t master)
{
    struct buf name, addresses;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != master)
        _exit(1);
    alarm(LOOKUP_S);
    descriptors_close_clients();
    buf_init(&name);
    buf_init(&addresses);
    bool ok = master_request_take_text(slot, &name) && buf_pending(&name) > 0 &&
        !host_find(buf_head(&name), &addresses) &&
        master_request_put_text(slot, buf_head(&addresses), buf_pending(&addresses));
    order_answer(order, number, ok ? 0 : EHOSTUNREACH);
    _exit(0);
}

void
lookup_host(struct order_sh *order, unsigned slot)
{
    uint64_t number = order_last(order).number;
    if (under_way[slot].number != number) {
        pid_t master = getpid(), pid = fork();
        if (pid == 0)
            lookup_child_main(order, slot, number, master);
        under_way[slot].number = number;
        under_way[slot].pid = pid;
    }
    pid_t pid = under_way[slot].pid;
    if (pid < 0 || (kill(pid, 0) != 0 && errno == ESRCH))
        order_answer(order, number, EHOSTUNREACH);
}

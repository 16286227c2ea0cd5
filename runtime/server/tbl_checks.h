/* tbl_checks.h - the checks that can refuse or delay a request. check.h and exec_refuse.c include
 * this table, and define the macros that they need.
 *
 *     CHECK(name, when)         the request q is refused if `when` is true and check_name(q) too
 *     CHECK_EACH(name, when)    likewise, but the answer depends on the arguments or on changing
 *                               state, so the next request is checked even if it is alike
 *     HOLD(event, when)         the request is not refused, but waits and runs again; `event` is
 *                               its row of tbl_waits.h, and is evaluated only then
 *
 * `when` costs next to nothing and is false for most requests, so that hardly any function is
 * called. The order is Redis's, so of several errors a client gets the same one as from Redis.
 */
#ifndef CHECK
#define CHECK(name, when)
#endif
#ifndef CHECK_EACH
#define CHECK_EACH(name, when)
#endif
#ifndef HOLD
#define HOLD(event, when)
#endif

CHECK(protected, q->row->flags &CMD_PROTECTED)
CHECK(login, !(q->row->flags & CMD_NO_AUTH) && !(q->session->flags & SESSION_AUTHENTICATED))
CHECK(no_multi, (q->row->flags & CMD_NO_MULTI) && q->session->multi)
CHECK(irreversible, q->session->multi && (q->session->flags & SESSION_ROLLS_BACK))
CHECK_EACH(rights, !acl_users_is_unlimited(q->engine, q->session))
CHECK_EACH(slot, q->engine->exec.own_slots != NULL && exec_slots_must_ask(q))
CHECK(redirect, q->engine->exec.redirected && q->engine->exec.follows && !q->engine->cluster)
CHECK_EACH(database, config_number(q->engine, PARAM_DATABASE_LIMIT) != 0)
CHECK_EACH(memory,
    q->session->room.waits ||
        (((q->flags & CMD_DENYOOM) || q->session->multi || (q->row->acl & ACL_SCRIPTING)) &&
            limit_may_be_reached(q->engine)))
CHECK(saves,
    q->engine->exec.saves_fail && (write_hold_is_write(q) || (q->row->flags & CMD_REPORTS_FAULTS)))
CHECK(log,
    q->engine->exec.log_errno && (write_hold_is_write(q) || (q->row->flags & CMD_REPORTS_FAULTS)))
CHECK(replicas,
    config_number(q->engine, PARAM_MIN_REPLICAS_TO_WRITE) != 0 && !q->engine->exec.follows &&
        write_hold_is_write(q))
CHECK(unmanaged,
    (q->flags & CMD_WRITE) && config_number(q->engine, PARAM_WRITE_QUORUM) == PARAM_QUORUM_IN_SYNC)
CHECK(readonly,
    q->engine->exec.follows &&write_hold_is_write(q) && !(q->engine->map && role_holds(q)))
CHECK(listening, !(q->row->flags & CMD_WHILE_LISTENING) && session_listens(q->session))
CHECK(masterdown,
    q->engine->exec.stale && !(q->flags & CMD_STALE) && !(q->engine->map && role_holds(q)))
CHECK(no_copy, q->engine->exec.follows && (q->flags & CMD_READONLY))
CHECK(lease, q->engine->exec.quorum) /* of a group whose members vote */
CHECK(loading, q->engine->exec.gated && !(q->flags & CMD_LOADING))
CHECK(restore, restoring_is_on(q->engine->control))
CHECK(move, moving_is_on(q->engine->control) || (q->session->flags & SESSION_FILLS))
CHECK(busy,
    !(q->row->flags & CMD_ALLOW_BUSY) &&
        (q->engine->exec.busy || config_number(q->engine, PARAM_BUSY_SCOPE) != 0))
CHECK(monitoring,
    (q->session->flags & SESSION_MONITOR) && (q->row->flags & (CMD_WRITE | CMD_READONLY)))

HOLD(WAIT_FAILOVER, q->engine->exec.quorum &&lease_holds(q))
HOLD(q->engine->exec.wait ? q->engine->exec.wait : WAIT_EVICTION, q->session->room.waits)
HOLD(WAIT_LOADING,
    q->engine->exec.gated && !(q->flags & CMD_LOADING) && !q->row->ends_script &&
        loading_answer(q->engine) != LOADING_GO_ON)
HOLD(persist_wait_event(q->engine), (q->engine->exec.writes_wait && write_hold_may_write(q)))
HOLD(WAIT_BACKPRESSURE, (q->engine->exec.writes_wait && write_hold_throttles_message(q)))
HOLD(WAIT_BACKPRESSURE,
    (q->flags & CMD_PUBSUB) && q->engine->broadcasts && write_hold_awaits_nodes(q))
HOLD(WAIT_FAILOVER,
    q->engine->map &&
        (q->engine->exec.follows != q->engine->exec.map_follows || q->engine->exec.stale ||
            q->engine->exec.map_follows != q->engine->exec.map_reads) &&
        role_holds(q))
HOLD(WAIT_SLOT_MOVE, (q->engine->exec.hands_over && handover_holds(q)))
HOLD(WAIT_PAUSE, write_hold_is_paused(q->engine) && write_hold_pauses(q))

#undef CHECK
#undef CHECK_EACH
#undef HOLD

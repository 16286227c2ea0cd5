/* tbl_orders.h - the orders that one process can give to another, a row for each (see order.h).
 *
 *     ORDER(NAME, answers, meeting)
 *
 * The process of kind SHM_PROC_answers carries it out. `meeting` says what happens to an order that
 * is given while another one has no answer yet. NEXT: it is carried out after that one, together
 * with all others that came meanwhile. ALONE: it is refused. SAME: it joins that one. Each worker
 * has its own ORDER_MASTER_REQUEST (master_request.h).
 */
ORDER(SAVE, PERSISTER, NEXT)          /* a client waits for it; answer 1: it failed */
ORDER(BGSAVE, PERSISTER, ALONE)       /* a save that nobody waits for */
ORDER(BGSAVE_END, PERSISTER, NEXT)    /* FLUSHALL stops such a save: its data are gone */
ORDER(BGSAVE_CANCEL, PERSISTER, NEXT) /* the same for BGSAVE CANCEL, also before it has begun */
ORDER(REWRITE, PERSISTER, ALONE) /* a new base for the append-only file; answered when it begins */
ORDER(RELOAD, PERSISTER,
    ALONE) /* DEBUG RELOAD, LOADAOF; enum loading_reload; answer: enum loading_reloaded */
/* struct upstream_sh (replica/replica.h) names the primary */
ORDER(REPLICAOF, REPLICATOR, NEXT)
ORDER(HOLD, REPLICATOR, NEXT) /* for the token in struct votes_sh; answer: 1, it cannot be stored */
ORDER(AWAY, AGENT, NEXT)      /* the cluster is to expect this node's absence; enum control_away */
ORDER(SHUTDOWN, MASTER, SAME) /* enum control_end; answered only if the server keeps running */
ORDER(TRY_CONFIG, MASTER,
    ALONE) /* can the master use these ports, addresses and certificates? (tls_change.h) */
ORDER(USE_CONFIG, MASTER, NEXT)      /* use them; numbered by parameter generation */
ORDER(MASTER_REQUEST, MASTER, ALONE) /* enum master_request_kind; answer: an errno */

#undef ORDER

/* tbl_orders.h - what one process has another do; a row for each order (see order.h).
 *
 *     ORDER(NAME, answers, meeting)
 *
 * Processes of kind SHM_PROC_answers carry it out. meeting tells what becomes of an order that is
 * given while another one has no answer yet. NEXT: it is carried out after that one, together with
 * all others that came meanwhile. ALONE: it is refused. SAME: it joins that one.
 */
ORDER(SAVE, PERSISTER, NEXT)          /* a save that somebody waits for; answer: 1, it failed */
ORDER(BGSAVE, PERSISTER, ALONE)       /* one that nobody waits for */
ORDER(BGSAVE_END, PERSISTER, NEXT)    /* FLUSHALL: what such a save would hold is gone */
ORDER(BGSAVE_CANCEL, PERSISTER, NEXT) /* the same for BGSAVE CANCEL, also before it has begun */
ORDER(REWRITE, PERSISTER, ALONE) /* a new base for the append-only file; answered when it begins */
ORDER(RELOAD, PERSISTER,
    ALONE) /* DEBUG RELOAD, LOADAOF; enum loading_reload; answer: enum loading_reloaded */
/* struct upstream_sh (replica/replica.h) names the primary */
ORDER(REPLICAOF, REPLICATOR, NEXT)
ORDER(HOLD, REPLICATOR, NEXT) /* for the token in struct votes_sh; answer: 1, it cannot be stored */
ORDER(AWAY, AGENT, NEXT)      /* the cluster is to bear this node's absence; enum control_away */
ORDER(SHUTDOWN, MASTER, SAME) /* enum control_end; answered only if the server goes on */
ORDER(TRY_CONFIG, MASTER,
    ALONE) /* are these ports, addresses and certificates to be had? (tls_change.h) */
ORDER(USE_CONFIG, MASTER,
    NEXT) /* then they are to be used; its numbers are generations of the parameters */
ORDER(ERRAND, MASTER,
    ALONE) /* enum errand_kind; answer: an errno. Each worker has one of its own (errand.h) */

#undef ORDER

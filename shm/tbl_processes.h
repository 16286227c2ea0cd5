/* tbl_processes.h - the kinds of processes that the master forks, a row for each.
 *
 *     PROCESS(KIND, name, number, most, count, duties)
 *
 * SHM_PROC_KIND marks the slots of such processes; name is what logs, INFO and ps call them, and
 * name_main (server/process.h) is where they begin, in a folder of their own. Regions store the
 * number, so it never changes. A server's slots are in the order of these numbers.
 *
 * count: how many there are, at most `most`: ONE; NUMBER(PARAMETER), as many as that parameter
 * says; IF(PARAMETER), one if that parameter is set; LOADING, as many as the load at a start is
 * worth. duties: of enum shm_proc_duty, without the prefix; 0: none.
 *
 * 8 and 10 are used for processes that are not children of the master (shm_layout.h).
 */
PROCESS(WORKER, worker, 1, 100, NUMBER(WORKERS), SERVES | WRITES)
PROCESS(HOUSEKEEPER, housekeeper, 2, 1, ONE, SERVES | WRITES)
PROCESS(PERSISTER, persister, 3, 1, ONE, SERVES | WRITES)
PROCESS(REPLICATOR, replicator, 4, 1, ONE, WRITES)
PROCESS(AGENT, agent, 5, 1, IF(CLUSTER_ENABLED) || IF(GROUP), 0)
PROCESS(EXPORTER, exporter, 6, 1, IF(PROMETHEUS_LISTEN), 0)
PROCESS(TRACER, tracer, 7, 1, IF(OTEL_TRACES_EXPORTER), 0)
PROCESS(LOADER, loader, 9, LOADING_PARTS_MAX, LOADING, PASSES)
PROCESS(INDEXER, indexer, 11, 8, NUMBER(SEARCH_INDEXERS), 0) /* vacant without a search index */
PROCESS(COOLER, cooler, 12, 1, ONE, 0)                       /* vacant without cold-compression */
#undef PROCESS

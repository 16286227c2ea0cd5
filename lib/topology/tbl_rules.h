/* tbl_rules.h - the table of rules that the simulations in tests/play can switch off (rule.h).
 *
 * Each row names the simulation that shows why the rule is needed: that of voting servers, of
 * groups under sentinels, of a cluster's slots, or of its formation. README.md has the reasons.
 */
RULE_ROW(MAJORITY, VOTERS, "a majority of the members promises the token")
RULE_ROW(
    WHOLE, VOTERS, "so many complete members promise that one of them has each confirmed write")
RULE_ROW(TOKEN_FIRST, VOTERS, "data of a newer primary are newer, whatever the offsets are")
RULE_ROW(ADMITTED, VOTERS,
    "the vote of a disk that the group has not admitted counts only if all members promise")
RULE_ROW(ONE_GROUP, VOTERS, "new disks elect nobody while the group may have other members")
RULE_ROW(OWN_TOKEN, VOTERS, "data count only with a token that this group gave to these very data")
RULE_ROW(SILENCE, VOTERS, "the next primary waits until no member is bound to the last one")
RULE_ROW(STOPPED, VOTERS,
    "no member is bound to a primary that has promised the next token, and so has stopped")
RULE_ROW(PROMISE, VOTERS, "members are bound for 5/4 of a lease")
RULE_ROW(CONFIRMED, VOTERS, "only members that acknowledge the stream prolong the lease")
RULE_ROW(OWN_VOTE, VOTERS, "a primary that was taken out of quorum-members does not count itself")
RULE_ROW(HOLD_HIGHER, VOTERS, "a member promises only a higher token than before")
RULE_ROW(FOLLOW_HIGHER, VOTERS,
    "a member replicates from no primary with a lower token than it has promised")
RULE_ROW(FORCED_TOKEN, SENTINELS, "a restored backup takes its token from the time of day")
RULE_ROW(ANCESTRY, VOTERS, "tokens do not order data that have missed a takeover")
RULE_ROW(
    TAKEN_IN, VOTERS, "a server that has lost its promises does not help a primary to its lease")
RULE_ROW(BROKEN_COPY, VOTERS,
    "a member whose full sync has stalled does not report its primary as alive")
RULE_ROW(FIND, VOTERS, "a member without a primary replicates from the member that is primary")
RULE_ROW(NEWEST_LIST, VOTERS, "a candidate stands with the newest member list that a voter has")
RULE_ROW(ONE_BY_ONE, VOTERS, "the primary adds or removes one member at a time")
RULE_ROW(CAUGHT_UP, VOTERS, "the list changes only when its servers have stored it and caught up")
RULE_ROW(
    NEWEST_DESIRED, VOTERS, "the primary adopts the quorum-members that changed last on any member")
RULE_ROW(
    LAST_RESORT, VOTERS, "members elect by themselves if sentinels do not replace a dead primary")
RULE_ROW(PRIORITY, SENTINELS, "a replica with replica-priority 0 is never promoted")
RULE_ROW(KNOWN, SENTINELS, "a replica is promoted only if the primary knows of it")
RULE_ROW(GIVEN_UP, SENTINELS,
    "an absent replica may not be promoted any more before the primary goes on without it")
RULE_ROW(LAST_LEASE, SENTINELS, "the next primary begins when the last one's lease is over")
RULE_ROW(BEGINS, SENTINELS,
    "a replica of a group's first primary is complete, though it has received no token yet")
RULE_ROW(LAST_PRIMARY, SENTINELS,
    "an etcd that never gave the group a lease does not know which server was primary last")
RULE_ROW(IDLE, SENTINELS,
    "sentinels replace a primary that reports that it has stepped down, without waiting for its "
    "silence")
RULE_ROW(LENGTH, SENTINELS, "servers know how long the leases of their etcd may be")
RULE_ROW(INHERIT, SENTINELS, "new sentinels learn from the primary which replicas may be promoted")
RULE_ROW(OWNER, SENTINELS, "sentinels change nothing in a group that belongs to another etcd")
RULE_ROW(LOST_ETCD, SENTINELS, "an etcd whose sentinels use another one has lost its groups")
RULE_ROW(SILENT_ETCD, SENTINELS, "an etcd that no longer contacts any server has lost its groups")
RULE_ROW(BLANK, SENTINELS, "a primary that has lost its data is deposed")
RULE_ROW(NEW_GROUP, SENTINELS, "a group that never had a lease needs no majority of its servers")
RULE_ROW(FORGETS, SENTINELS, "SENTINEL RESET counts, whatever others still know")
RULE_ROW(NO_VOTE, SENTINELS, "a server that cannot be elected is not waited for")
RULE_ROW(LEFT_OUT, SENTINELS,
    "sentinels do not ask a server that has lost its data for its promise while another one may "
    "have them")
RULE_ROW(MOVED, SENTINELS,
    "the server that was primary last may become primary again from another address")
RULE_ROW(ONE_ENTRY, SENTINELS,
    "a server that is known by name and by address is listed once, by its name")
RULE_ROW(ONE_RUN_ID, SENTINELS, "a voting server that answers at two addresses is listed once")
RULE_ROW(TOLD_NAMES, SENTINELS, "sentinels send each other the names of servers")
RULE_ROW(NEW_ADDRESS, SENTINELS,
    "a sentinel looks a server's name up again while a new connection gets no answer")
RULE_ROW(ELECTED, SENTINELS,
    "sentinels accept the primary that voting servers have elected, also without etcd")
RULE_ROW(OWN_ADDRESS, SENTINELS, "a node looks up its address before it enters the cluster map")
RULE_ROW(OLD_FILES, SENTINELS, "a replica that has shut down waits for a silent primary")
RULE_ROW(MASTER_FILES, SENTINELS, "a restarted replica yields to a primary that may have more")
RULE_ROW(OLD_REGION, SENTINELS, "a replica that was down while its primary served waits for it")
RULE_ROW(OLD_SNAPSHOT, SENTINELS, "a replica that rebooted without a log waits for its primary")
RULE_ROW(OLD_LINK, SENTINELS, "sentinels promote no replica that lost its link long ago")
RULE_ROW(CACHE, SENTINELS, "a replica does not wait for the files of a primary that has none")
RULE_ROW(NEWEST, SENTINELS, "among the servers that answer, the newest data win")
RULE_ROW(REELECTED, SENTINELS, "a primary that was elected again no longer counts as down")
RULE_ROW(STAYS, SENTINELS,
    "a primary that has handed over exits only when the other agents have had time to read that")
RULE_ROW(
    LAST_LINKS, SENTINELS, "a primary that shuts down records in etcd that no replica is linked")
RULE_ROW(VERDICT, SENTINELS,
    "a shard fails over by what all nodes report in etcd, not by the view of one")
RULE_ROW(ALL_AWAITED, SENTINELS, "with an in-sync list, a reply waits for all listed replicas")
RULE_ROW(
    RECORD_FIRST, SENTINELS, "the primary stops waiting only after etcd has dropped the replica")
RULE_ROW(AWAIT_FIRST, SENTINELS, "a replica is synced only after the primary has begun to await it")
RULE_ROW(
    BARRIER, SENTINELS, "a replica is synced only if it has all writes from before it was awaited")
RULE_ROW(
    LIST_FIRST, SENTINELS, "a primary gets the list before its promotion, and before each lease")
RULE_ROW(ONLY_SYNCED, SENTINELS, "with an in-sync list, only a synced node is promoted")
RULE_ROW(STILL_COMPLETE, SENTINELS, "a synced node counts only while its data are complete")
RULE_ROW(STILL_SYNCED, SENTINELS, "a failover keeps only synced nodes listed")
RULE_ROW(ALL_COMPARED, SENTINELS, "without a synced, complete node, all nodes must answer")
RULE_ROW(
    LATE_TOKEN, SENTINELS, "with an in-sync list, data get a new token only with the first lease")
RULE_ROW(LEAVES_FIRST, SENTINELS, "a replica leaves the list before it shuts down")
RULE_ROW(SILENT_LEAVES, SENTINELS, "a silent replica leaves the list sooner than one that lags")
RULE_ROW(BUSY_STAYS, SENTINELS,
    "a replica stays listed for longer while it reports progress with a command")
RULE_ROW(STOPPED_STAYS, SENTINELS, "an idle primary's last replica stays listed after its shutdown")
RULE_ROW(SPARE, SENTINELS, "write-quorum auto lists no distant replica beside a near one")
RULE_ROW(SERVICE_FIRST, SENTINELS, "write-quorum auto waits for no silent node in a cache")
RULE_ROW(ONLY_COPY, SENTINELS, "with write-quorum auto, the only synced node goes on with its log")
RULE_ROW(CAUGHT_UP_WINS, SENTINELS, "a planned failover may promote a replica that is not listed")
RULE_ROW(STAYS_BLANK, SENTINELS,
    "under sentinels with a list, an emptied primary waits for silent replicas")
RULE_ROW(FENCE_FIRST, SENTINELS, "with a list, any sentinel stops an emptied primary at once")
RULE_ROW(FENCE_FORMER, SENTINELS, "any sentinel stops a former primary on a new disk at once")
RULE_ROW(LAST_KEYS, CLUSTERS, "a slot leaves its owner with all its keys")
RULE_ROW(KEPT_MARKS, CLUSTERS, "a slot stays open while the other primary has some of its keys")
RULE_ROW(
    FOUND_KEYS, CLUSTERS, "a slot is open again when another primary is found to have keys of it")
RULE_ROW(OLD_COPY, CLUSTERS, "the owner's value of a key counts, not a copy that comes back")
RULE_ROW(
    SETTLED_SLOT, CLUSTERS, "no key goes to another primary unless its slot is marked as migrating")
RULE_ROW(ONE_COPY, CLUSTERS, "only one copy of a key is on its way at a time")
RULE_ROW(CROSSING_KEYS, CLUSTERS, "a key that is on its way to another primary takes no copy")
RULE_ROW(DELETED_KEY, CLUSTERS, "a key that is deleted while its copy is on the way is not there")
RULE_ROW(
    RETURNING_KEY, CLUSTERS, "no client writes to a key that is on its way to the slot's owner")
RULE_ROW(
    RETURNED_KEY, CLUSTERS, "no client recreates a key that has just gone back to the slot's owner")
RULE_ROW(STRUCK, CLUSTERS,
    "a primary that serves a slot again raises the fencing counter, which cancels its earlier "
    "releases")
RULE_ROW(NEW_MASTER, CLUSTERS,
    "a new primary reads the newest map, and raises the fencing counter, before it serves")
RULE_ROW(OLD_MAP, CLUSTERS, "a server that becomes primary again uses no earlier map")
RULE_ROW(ONLY_EMPTY, FORMATION, "a node that has keys joins no cluster by itself")
RULE_ROW(ALL_ANSWER, FORMATION,
    "a node founds a cluster only if all listed nodes report that they are empty")
RULE_ROW(FIRST_FOUNDS, FORMATION, "only the first listed node founds")
RULE_ROW(
    FIRST_LEASE, FORMATION, "slots and replicas are assigned when each node has its first lease")
RULE_ROW(SHARD_SPREAD, FORMATION, "nodes of one failure domain get different shards")
RULE_ROW(SILENT_NAME, FORMATION, "a new node replaces only a node that is silent")
RULE_ROW(MEMBER_FIRST, FORMATION,
    "a new node takes the old one's etcd member before it enters the cluster map")
RULE_ROW(
    ALL_REPLACED, FORMATION, "a shard begins empty only if none of its nodes can have the keys")
RULE_ROW(OLD_LEASE, FORMATION, "a shard begins empty only when its primary's lease is over")
RULE_ROW(MEMBER_SPREAD, FORMATION, "etcd's members run in different failure domains")
RULE_ROW(AT_MASTERS, FORMATION, "etcd's members run at primaries, as far as MEMBER_SPREAD allows")
RULE_ROW(JOIN_FIRST, FORMATION,
    "an etcd member that moves joins at its new node before it leaves the old one")
RULE_ROW(KEYS_FIRST, VOTERS, "at the first election a server with keys beats an empty one")
RULE_ROW(GROUP_ID, VOTERS, "a server of another group counts as unreachable")
RULE_ROW(REACHES, VOTERS, "a primary that shuts down serves until a successor reaches a majority")
RULE_ROW(NEEDED, VOTERS,
    "a candidate with an order that finds too few complete members replicates from a primary that "
    "has no majority")
RULE_ROW(RIVAL, VOTERS,
    "a server without an order waits for one attempt if members have voted for another candidate")

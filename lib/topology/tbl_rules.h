/* tbl_rules.h - the rules that tests/play can leave out (rule.h), and which of its plays shows what they are
 * for: that of servers that vote, of groups under sentinels, or of a cluster's slots. README.md has the reasons. */
RULE_ROW(MAJORITY, VOTERS, "a majority of the members holds")
RULE_ROW(WHOLE, VOTERS, "so many with whole data hold that one of them has each confirmed write")
RULE_ROW(TOKEN_FIRST, VOTERS, "data of a newer leader are newer, whatever the offsets say")
RULE_ROW(EMPTY_LAST, VOTERS, "an empty server leads only if every member is empty")
RULE_ROW(
    PATIENCE, VOTERS, "members that may lack writes wait for the others before one of them leads")
RULE_ROW(TAKE_OVER, VOTERS, "after that time the newest member of a majority leads")
RULE_ROW(SILENCE, VOTERS, "the next leader begins when the promises to the last one are over")
RULE_ROW(STOPPED, VOTERS, "a leader that holds for the next one has stopped: nobody waits for it")
RULE_ROW(PROMISE, VOTERS,
    "a promise lasts longer than the lease that it prolongs, because clocks differ")
RULE_ROW(CONFIRMED, VOTERS, "only members that have acknowledged the stream prolong the lease")
RULE_ROW(
    OWN_VOTE, VOTERS, "a leader that was taken out of the list of members does not count itself")
RULE_ROW(HOLD_HIGHER, VOTERS, "a member holds only for a higher token than all before it")
RULE_ROW(SAME_LIST, VOTERS, "only votes of members with the same list of members count")
RULE_ROW(FOLLOW_HIGHER, VOTERS, "a member follows no leader with a lower token than it holds for")
RULE_ROW(
    NEW_TOKEN, VOTERS, "a server that has lost its promises draws its token from the time of day")
RULE_ROW(TAKEN_IN, VOTERS,
    "a server that has lost its promises joins a leader that has a lease without it")
RULE_ROW(
    BROKEN_COPY, VOTERS, "a member whose copy has broken off does not say that its leader lives")
RULE_ROW(FIND, VOTERS, "a member that nobody has told whom to follow follows the one that leads")
RULE_ROW(PRIORITY, SENTINELS, "a follower with replica-priority 0 never leads")
RULE_ROW(KNOWN, SENTINELS, "a follower leads only if the leader knows of it")
RULE_ROW(
    GIVEN_UP, SENTINELS, "who is given up may lead no more before the leader goes on without it")
RULE_ROW(LAST_LEASE, SENTINELS, "the next leader begins when the last one's lease is over")
RULE_ROW(BEGINS, SENTINELS, "who followed the first leader may lead, though it heard no token")
RULE_ROW(LAST_LEADER, SENTINELS, "an engine that never gave a lease does not know who led last")
RULE_ROW(IDLE, SENTINELS, "a leader that says that it leads no more is not waited for")
RULE_ROW(LENGTH, SENTINELS, "servers know how long the leases of their engine may be")
RULE_ROW(INHERIT, SENTINELS, "new sentinels learn from the leader who may lead next")
RULE_ROW(OWNER, SENTINELS, "sentinels change nothing in a group that belongs to another engine")
RULE_ROW(LOST_ENGINE, SENTINELS, "an engine whose sentinels use another one has lost its groups")
RULE_ROW(SILENT_ENGINE, SENTINELS, "an engine that no server hears any more has lost its groups")
RULE_ROW(BLANK, SENTINELS, "a leader that has lost its data leads no more")
RULE_ROW(NEW_GROUP, SENTINELS, "a group that never had a lease needs no majority of its servers")
RULE_ROW(FORGETS, SENTINELS, "SENTINEL RESET counts, whatever others still know")
RULE_ROW(NO_VOTE, SENTINELS, "a server that cannot be elected is not waited for")
RULE_ROW(LEFT_OUT, SENTINELS,
    "a server that has lost its data is not asked to lead while another one may have them")
RULE_ROW(MOVED, SENTINELS, "the last leader may lead again from another address")
RULE_ROW(LAST_KEYS, CLUSTERS, "a slot leaves its owner with all its keys")
RULE_ROW(KEPT_MARKS, CLUSTERS, "a slot stays open while the other master has some of its keys")
RULE_ROW(
    FOUND_KEYS, CLUSTERS, "a slot is open again when another master is found to have keys of it")
RULE_ROW(OLD_COPY, CLUSTERS, "the owner's value of a key counts, not a copy that comes back")
RULE_ROW(SETTLED_SLOT, CLUSTERS, "no key goes to another master without a mark that it does")
RULE_ROW(ONE_COPY, CLUSTERS, "only one copy of a key is on its way at a time")
RULE_ROW(CROSSING_KEYS, CLUSTERS, "a key that is on its way to another master takes no copy")
RULE_ROW(DELETED_KEY, CLUSTERS, "a key that is deleted while its copy is on the way is not there")
RULE_ROW(RETURNING_KEY, CLUSTERS, "nobody writes to a key that is on its way to the slot's owner")
RULE_ROW(
    RETURNED_KEY, CLUSTERS, "nobody writes a key anew that has just gone back to the slot's owner")
RULE_ROW(STRUCK, CLUSTERS, "a master that serves a slot again makes earlier consents void")
RULE_ROW(NEW_MASTER, CLUSTERS, "a new master reads the newest map, and strikes, before it serves")
RULE_ROW(OLD_MAP, CLUSTERS, "a server that leads again serves by no map from before")

/* tbl_reserved.h - the function libraries in which a server keeps state of its own (reserved.h).
 *
 *     RESERVED(ID, name, enum reserved_flag, the end of the error for a client that takes the name)
 *
 * tests/server/acl/test_reserved_libraries.py reads the rows, and tries each way out for each.
 */
RESERVED(MARK, RESTORE_MARK_NAME, 0, ": it marks data that kvstash-cli restore has left incomplete")
RESERVED(RECEIPTS, RESTORE_RECEIPTS_NAME, RESERVED_HIDDEN, "")
RESERVED(MOVE, MOVE_RECORD_NAME, RESERVED_HIDDEN, "")
RESERVED(USERS, USER_LIST_LIBRARY, RESERVED_HIDDEN | RESERVED_SECRET, "")

/* sentinel_login.h - the names that a server and its built-in sentinel share for logins.
 *
 * runtime/acl/acl_builtin.h describes both logins.
 */
#ifndef KVSTASH_RESP_SENTINEL_LOGIN_H
#define KVSTASH_RESP_SENTINEL_LOGIN_H

/* The environment variable with "NAME PASSWORD" for the sentinel's own server. */
#define SENTINEL_OWN_LOGIN_VARIABLE "KVSTASH_SENTINEL_LOGIN"
/* The user that all servers of a group or cluster have for each other's sentinels. */
#define SENTINEL_SHARED_USER "(sentinel)"
/* In the data directory: an ACL file with the names and passwords of the server's users. */
#define SENTINEL_USERS_FILE "kvstash-sentinel.users"

#endif

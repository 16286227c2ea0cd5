/* sentinel_login.h - the names that a server, its sentinel and their tools share for logins.
 *
 * runtime/acl/acl_builtin.h and acl_watcher.h describe the logins.
 */
#ifndef KVSTASH_RESP_SENTINEL_LOGIN_H
#define KVSTASH_RESP_SENTINEL_LOGIN_H

/* The environment variable with "NAME PASSWORD" for the sentinel's own server. */
#define SENTINEL_OWN_LOGIN_VARIABLE "KVSTASH_SENTINEL_LOGIN"
/* For a kvstash-cli that a server or its sentinel runs: "HOST PORT NAME PASSWORD" for that
 * server. */
#define TOOL_OWN_LOGIN_VARIABLE "KVSTASHCLI_OWN_LOGIN"
/* In the data directory: an ACL file with the names and passwords of the server's users. */
#define SENTINEL_USERS_FILE "kvstash-sentinel.users"

#endif

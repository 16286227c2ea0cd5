/* acl_builtin.c - see acl_builtin.h. */
#include "runtime/acl/acl_builtin.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/xassert.h"
#include "lib/resp/resp_write.h"
#include "lib/resp/sentinel_login.h"
#include "runtime/acl/acl_store.h"
#include "runtime/server/control.h"

/* The shared user's rights. test_sentinel_logins.py compares them with what sentinels send. */
#define MEMBER_RULES                                                                               \
    "on &__sentinel__:hello +ping +info +publish +subscribe +multi +exec +slaveof +script|kill "   \
    "+client|setname +client|kill +client|pause +client|unpause +kvstash|state +kvstash|role "     \
    "+kvstash|lease +kvstash|engine +kvstash|group +kvstash|in-sync"

static const char member_rules[] = MEMBER_RULES;
static const char node_rules[] = MEMBER_RULES
    /* sentinel/node */
    " +function|list +function|load +kvstash|catalog +kvstash|users +kvstash|imported"
    /* messages and queries; several commands also ask for PSYNC (acl_permit_node) */
    " +kvstash|node +kvstash|publish +kvstash|spublish +kvstash|part +kvstash|writepart"
    /* kvstash-cli take-slots, at the source */
    " +psync +replconf +kvstash|hand +kvstash|handed +kvstash|keep"
    /* a sentinel's MIGRATE, at the target */
    " +select +restore-asking +asking +del ~*";

/* All processes inherit these. */
static struct acl_user *users[ACL_BUILTINS];
static struct acl_login logins[ACL_BUILTIN_SHARED];

static struct acl_user *
make_private(const char *prefix, struct acl_login *login)
{
    struct {
        uint64_t name;
        char password[32];
    } random;
    struct acl_login drawn = {0};
    char hash[ACL_HASH_DIGITS + 1] = "", rules[2 * ACL_HASH_DIGITS];
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        return NULL;
    snprintf(drawn.name, sizeof drawn.name, "%s-%016" PRIx64, prefix, random.name);
    acl_hash(random.password, sizeof random.password, drawn.password); /* makes them printable */
    acl_hash(drawn.password, ACL_HASH_DIGITS, hash);
    snprintf(rules, sizeof rules, "on #%s ~* &* +@all", hash);
    struct acl_user *u = acl_store_make_user(drawn.name, strlen(drawn.name), rules, strlen(rules));
    if (u)
        *login = drawn;
    return u;
}

static bool
install(enum acl_builtin which, struct acl_user *u)
{
    xassert(!users[which]);
    if (!u)
        return false;
    xassert(u->flags & ACL_USER_ON); /* the rules name only commands that exist */
    u->refs = 1;                     /* no session frees it */
    users[which] = u;
    return true;
}

bool
acl_builtin_create(enum acl_builtin which)
{
    xassert(which < ACL_BUILTIN_SHARED);
    const char *prefix = which == ACL_BUILTIN_RESTORE ? "restore-from" : "sentinel";
    return install(which, make_private(prefix, &logins[which]));
}

bool
acl_builtin_create_for_sentinels(bool is_node)
{
    const char *name = SENTINEL_SHARED_USER, *rules = is_node ? node_rules : member_rules;
    struct acl_user *shared = acl_store_make_user(name, strlen(name), rules, strlen(rules));
    return install(ACL_BUILTIN_SHARED, shared) &&
        (!is_node || acl_builtin_create(ACL_BUILTIN_SENTINEL));
}

bool
acl_builtin_is(const struct acl_user *u, enum acl_builtin which)
{
    return u && u == users[which];
}

const struct acl_login *
acl_builtin_login(enum acl_builtin which)
{
    xassert(which < ACL_BUILTIN_SHARED);
    return &logins[which];
}

struct acl_user *
acl_builtin_find(const char *name, size_t len)
{
    for (unsigned i = 0; i < ACL_BUILTINS; i++)
        if (users[i] && users[i]->name_len == len && memcmp(users[i]->name, name, len) == 0)
            return users[i];
    return NULL;
}

/* The prefix keeps the result different from the hash that ACL LIST shows for that password. */
void
acl_builtin_shared_password(struct engine *e, char password[ACL_HASH_DIGITS + 1])
{
    char user[PARAM_TEXT_MAX],
        text[sizeof SENTINEL_SHARED_USER + PARAM_TEXT_MAX] = SENTINEL_SHARED_USER;
    char *secret = text + strlen(SENTINEL_SHARED_USER);
    const bool has_group = config_value(&e->control->config.live, PARAM_GROUP) != 0;
    if (has_group)
        config_read_text(e, PARAM_REQUIREPASS, secret);
    if (!secret[0] && (has_group || config_yes(e, PARAM_CLUSTER_ENABLED)))
        config_read_login(e, user, secret);
    memset(password, 0, ACL_HASH_DIGITS + 1);
    if (secret[0])
        acl_hash(text, strlen(text), password);
    explicit_bzero(text, sizeof text);
}

bool
acl_builtin_append_shared_login(struct engine *e, struct buf *requests)
{
    char password[ACL_HASH_DIGITS + 1];
    struct resp_out out = {.buf = requests, .version = 2};
    acl_builtin_shared_password(e, password);
    if (!password[0])
        return false;
    resp_out_array(&out, 3);
    resp_out_bulk_str(&out, "AUTH");
    resp_out_bulk_str(&out, SENTINEL_SHARED_USER);
    resp_out_bulk_str(&out, password);
    explicit_bzero(password, sizeof password);
    return true;
}

bool
acl_builtin_admits_shared(
    struct engine *e, const struct acl_user *u, const char *password, size_t len)
{
    char right[ACL_HASH_DIGITS + 1];
    if (u != users[ACL_BUILTIN_SHARED] || len != ACL_HASH_DIGITS)
        return false;
    acl_builtin_shared_password(e, right);
    return right[0] && CRYPTO_memcmp(right, password, len) == 0;
}

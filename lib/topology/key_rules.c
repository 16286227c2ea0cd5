/* key_rules.c - see key_rules.h. */
#include "lib/topology/key_rules.h"

#include "lib/topology/rule.h"

enum key_place
key_place(const struct key_request_facts *k)
{
    if (k->own && k->gone > 0 && !k->restores)
        return k->here > 0 ? KEY_LATER : KEY_THERE;
    if (k->own)
        return KEY_HERE;
    if (!k->asking)
        return KEY_OWNED;
    /* the owner serves it as soon as it has arrived there */
    if (k->departs && RULE(RETURNING_KEY))
        return KEY_LATER;
    if (k->returned && !k->restores && RULE(RETURNED_KEY))
        return KEY_LATER;
    return k->several && k->gone > 0 ? KEY_LATER : KEY_HERE;
}

bool
key_is_here(bool found, bool departs)
{
    return found || (departs && RULE(DELETED_KEY));
}

bool
key_may_migrate(bool departs)
{
    return !departs || !RULE(ONE_COPY);
}

bool
key_may_delete(bool settled)
{
    return !settled || !RULE(SETTLED_SLOT);
}

bool
key_may_arrive(bool departs)
{
    return !departs || !RULE(CROSSING_KEYS);
}

bool
key_is_outdated(bool found)
{
    return found && RULE(OLD_COPY);
}

bool
key_marks_owner(int64_t keys)
{
    return keys > 0 && RULE(FOUND_KEYS);
}

bool
key_marks_may_end(int64_t keys)
{
    return keys == 0 || !RULE(KEPT_MARKS);
}

"""cluster_requests.py - draws what a client sends to a node, and judges the two replies.

grammar.py and newer_commands.py draw the commands, with keys of one slot. This module puts some of
them into scripts and functions, and gives some a key of another slot. compare.py and newer.py judge
the replies, but a redirection or refusal of the cluster must have the same words on both sides.
"""
import hashlib
import itertools
import re
from typing import NamedTuple

import compare
import grammar
import newer
import newer_commands

GROUPS = {"string", "hash", "list", "set", "sorted-set", "stream", "generic", "bitmap",
          "hyperloglog", "geo", "pubsub"}
OTHERS = {"dbsize", "echo", "ping", "select", "swapdb", "reset", "restore-asking"}
WEIGHTS = {"spublish": 80, "sort": 50, "scan": 40, "keys": 20}  # a cluster has rules for these
LEFT_OUT = {
    "wait": "counts the replicas that have answered by then",
    "pfselftest": "takes long",
    "pfdebug": "shows the server's own encoding",
}
# quick_recorded.py has these, with the differences in their data that the manual lists. VSIM waits
# for a thread in Redis, whose cron may refuse it meanwhile.
NEWER_LEFT_OUT = {b"XNACK", b"ACKED", b"DELREF", b"VSIM"}
NEWER_TEMPLATES = [template for templates in newer_commands.GENERATORS.values()
                   for template in templates if not template.startswith("XINFO")]
OTHER_SLOT = "a script that declares a key of another slot"
# Newer options that COMMAND DOCS gives no version
UNDATED = {b"CLAIM", b"KEEPREF", b"DELREF", b"ACKED"}
NUMKEYS_AT = {
    **dict.fromkeys(b"LMPOP ZMPOP SINTERCARD ZINTERCARD ZUNION ZINTER ZDIFF".split(), 1),
    **dict.fromkeys(b"BLMPOP BZMPOP ZUNIONSTORE ZINTERSTORE ZDIFFSTORE".split(), 2)}
NEWER_KEY = re.compile(r"[afhnsvxz]\d|none|b")

# Shares of the commands
NEWER, SCRIPTED, CROSSING, PROBED, TRANSACTIONS = 0.12, 0.2, 0.03, 0.05, 0.05
CALL = b"return redis.pcall(unpack(ARGV))"
FLAGS = b"", b"no-writes", b"allow-cross-slot-keys", b"no-writes,allow-cross-slot-keys", \
    b"allow-stale", b"no-cluster"
SCRIPTS = [CALL] * 3 + [b"#!lua flags=%b\n%b" % (flags, CALL) for flags in FLAGS]
LIBRARY = b"#!lua name=calls\n" + b"\n".join(
    b"redis.register_function{function_name='f%d', flags={%b}, callback=function(_, ARGV) %b end}"
    % (n, b",".join(b"'%b'" % f for f in flags.split(b",") if f), CALL)
    for n, flags in enumerate(FLAGS))

# What a node says if it does not serve a request. The first match names the kind.
REFUSALS = {
    "MOVED": rb"MOVED ",
    "ASK": rb"ASK ",
    "TRYAGAIN: not importing": rb"TRYAGAIN The slot is not being migrated",
    "TRYAGAIN": rb"TRYAGAIN ",
    "CROSSSLOT": rb"CROSSSLOT ",
    "CLUSTERDOWN: slot not served": rb"CLUSTERDOWN Hash slot",
    "CLUSTERDOWN: only reads": rb"CLUSTERDOWN .* only accepts read",
    "CLUSTERDOWN: all": rb"CLUSTERDOWN ",
    "READONLY": rb"READONLY ",
    "EXECABORT": rb"EXECABORT ",
    "script: key of another node": rb"ERR Script attempted to access a non local key",
    "script: keys of two slots": rb"ERR Script attempted to access keys that do not hash",
    "script: cluster is down": rb"ERR Script attempted to .* cluster is down",
    "not in a cluster": rb"ERR .*(?i:cluster)",
}
# The refusals that differ as docs/details/compatibility.md says: ours, and that of Redis.
LISTED = (
    (rb"CLUSTERDOWN Hash slot not served", rb"CROSSSLOT "),
    (rb"ERR Copying to another database", rb"ERR DB index is out of range"),
    (rb"ERR Script attempted to access a non local key",  # the words of Redis 7.0 for all these
     rb"ERR .*(that don't hash to the same slot|during rehashing of the slot|a slot not served)"),
)
LISTED_AFTER_ASKING = (rb"TRYAGAIN The slot is not being migrated to this node", rb"MOVED ")


class Request(NamedTuple):
    argv: list[bytes]  # what the client sends
    inner: list[bytes]  # the command whose reply it gets: another one if argv runs a script
    drawn: bool = False  # False: it only prepares for a drawn command, or cleans up after one


def plain(*argv):
    return Request(list(argv), list(argv))


def without_newer(doc):
    """A part of COMMAND DOCS without the arguments that came after Redis 7.0."""
    doc = dict(grammar.as_dict(doc))
    if b"arguments" in doc:
        parts = [without_newer(a) for a in doc[b"arguments"] if is_old(a)]
        doc[b"arguments"] = [part for part in parts if part.get(b"arguments") != []]
    return doc


def is_old(doc):
    doc = grammar.as_dict(doc)
    return doc.get(b"since", b"1.0")[:3] <= b"7.0" and doc.get(b"token") not in UNDATED


def older_grammar(redis):
    """The commands on data that Redis 7.0 had, from the description of this newer server."""
    docs = {name: without_newer(doc)
            for name, doc in grammar.as_dict(redis.command("COMMAND", "DOCS")).items()}
    known = set(OTHERS)
    for name, doc in docs.items():
        if doc[b"group"].decode() in GROUPS and is_old(doc):
            subcommands = grammar.as_dict(doc.get(b"subcommands", []))
            known |= {name.decode(), *(n.decode() for n, d in subcommands.items() if is_old(d))}
    commands = grammar.Grammar(docs, redis.command("COMMAND"), known - set(LEFT_OUT))
    for command in commands.commands:
        command.weight = WEIGHTS.get(command.name, command.weight)
    return commands


def has_clear_keys(argv):
    """Redis 8.8 routes by all words that look like keys, even if the command then fails or stores
    elsewhere. We route by the keys that the command would use."""
    name, *words = (word.upper() for word in argv)
    if name.startswith(b"GEORADIUS"):
        return sum(word in (b"STORE", b"STOREDIST") for word in words) < 2
    if name in (b"XREAD", b"XREADGROUP"):
        at, widths = 0, {b"GROUP": 3, b"COUNT": 2, b"BLOCK": 2, b"NOACK": 1}
        while at < len(words) and words[at] in widths:
            at += widths[words[at]]
        if name == b"XREADGROUP" and b"GROUP" not in words[:at]:
            return False
        return words[at:at + 1] == [b"STREAMS"] and len(words) - at in range(3, len(words) + 1, 2)
    if (at := NUMKEYS_AT.get(name, len(argv))) < len(argv):
        return argv[at] in [b"%d" % n for n in range(1, len(argv) - at)]
    return True


class Requests:
    """The requests for one slot. tag: its hash tag; others: tags of other slots."""

    def __init__(self, rng, commands, tag, others):
        self.rng, self.tag, self.others = rng, tag, others
        self.pools = grammar.Pools(rng, tag)
        self.older = commands.stream(self.pools, TRANSACTIONS)
        self.ids = itertools.count(1)
        self.omitted, self.in_multi = set(), False

    def batch(self, size, resp, asking, omitted):
        """At least `size` drawn commands; no transaction stays open. asking: ASKING precedes each
        command and each transaction. omitted: what it must not send, as "sort", "sort in MULTI",
        "xinfo consumers" or OTHER_SLOT."""
        self.pools.resp, self.omitted = resp, omitted
        batch, is_prepared = [], False
        while size > 0 or self.in_multi or is_prepared:
            command, argv = next(self.older)
            for request in self._drawn(argv) if command else [plain(*argv)]:
                batch += [plain(b"ASKING")] * (asking and not self.in_multi) + [request]
                size -= request.drawn
            if argv[0] in (b"MULTI", b"EXEC", b"DISCARD"):
                self.in_multi = argv[0] == b"MULTI"
            is_prepared = command is None  # the next command may rely on this one
            if asking and not self.in_multi and self.rng.random() < PROBED:  # ASKING has ended
                batch.append(plain(b"EXISTS", self.pools.key()))
        return batch

    def _drawn(self, argv):
        """The command, at times behind a newer one."""
        commands = [self._newer(), argv] if self.rng.random() < NEWER else [argv]
        return [self._vary(newer.tame(argv)) for argv in commands if self._may_send(argv)]

    def _may_send(self, argv):
        name, both = (b" ".join(argv[:n]).lower().decode("latin-1") for n in (1, 2))
        return (has_clear_keys(argv) and NEWER_LEFT_OUT.isdisjoint(argv)
                and self.omitted.isdisjoint([name, both, name + " in MULTI" * self.in_multi]))

    def _newer(self):
        words = newer_commands.expand(
            self.rng, self.rng.choice(NEWER_TEMPLATES), "%d-1" % next(self.ids))
        return [self.tag + b"new:" + word.encode() if NEWER_KEY.fullmatch(word) else word.encode()
                for word in words]

    def _elsewhere(self, key):
        return self.rng.choice(self.others) + key[len(self.tag):]

    def _vary(self, argv):
        name = argv[0].upper()
        if name in (b"SCAN", b"KEYS") and self.rng.random() < 0.5:
            argv = [self.tag + word if word in grammar.GLOBS else word for word in argv]
        if name == b"BITFIELD":  # Redis's replicas miss the growth of a string if each write fails
            argv = [b"SAT" if word.upper() == b"FAIL" else word for word in argv]
        if name == b"SPUBLISH" and len(argv) > 1:
            argv[1] = self.pools.key()
        # Redis 8.8 lets a script's MSETEX write into any slot.
        is_scripted = self.rng.random() < SCRIPTED and name != b"MSETEX"
        keys = [i for i, word in enumerate(argv) if word.startswith(self.tag)]
        if keys and self.rng.random() < CROSSING * len(keys[:3]):
            at = self.rng.choice(keys)
            argv[at] = self._elsewhere(argv[at])
        if not is_scripted:
            return Request(argv, argv, True)
        declared = self._declared([argv[i] for i in keys])
        return Request([*self._caller(), b"%d" % len(declared), *declared, *argv], argv, True)

    def _declared(self, keys):
        """A script's KEYS: mostly those that it uses."""
        if self.in_multi:  # there Redis gives a script without keys the transaction's slot
            return keys or [self.pools.key()]
        choices = [keys] * 4 + [keys[:1], [], [self.pools.key()]]
        if OTHER_SLOT not in self.omitted:
            choices.append([self._elsewhere(self.pools.key())])
        return self.rng.choice(choices)

    def _caller(self):
        script = self.rng.choice(SCRIPTS)
        name, what = self.rng.choice([
            (b"EVAL", script), (b"EVALSHA", hashlib.sha1(script).hexdigest().encode()),
            (b"FCALL", b"f%d" % self.rng.randrange(len(FLAGS)))])
        return name + b"_RO" * (self.rng.random() < 0.2), what


def refusal(reply):
    """The name in REFUSALS of a parsed reply, or None."""
    if reply[0] != "-":
        return None
    return next((name for name, text in REFUSALS.items() if re.match(text, reply[1])), None)


def is_listed(argv, ours, theirs, ctx):
    commands = ctx.get("queued", []) if argv[0] == b"EXEC" else [argv]
    asks = ctx.get("asking") or any(words[0].upper() == b"RESTORE-ASKING" for words in commands)
    return ours[0] == theirs[0] == "-" and any(
        re.match(a, ours[1]) and re.match(b, theirs[1])
        for a, b in [*LISTED, *[LISTED_AFTER_ASKING] * asks])


def agree_in_exec(argv, ours, theirs, ctx):
    if argv[0] == b"OBJECT":  # the rule for the next reply may depend on the encoding
        ctx["encoding"] = ours[1]
    return agree(argv, ours, theirs, ctx)


def agree(argv, ours, theirs, ctx):
    """Compares two parsed replies. ctx: as for compare.py; "asking" is true if ASKING applies."""
    if ours == theirs:
        return True
    if argv[0] == b"EXEC" and theirs in (("*", None), ("_", b"")):  # WATCH has failed
        return refusal(ours) in ("CROSSSLOT", "TRYAGAIN")
    if refusal(ours) or refusal(theirs):
        return is_listed(argv, ours, theirs, ctx)
    if argv[0] == b"EXEC" and ours[0] == theirs[0] == "*" and ours[1] and theirs[1]:
        return len(ours[1]) == len(theirs[1]) == len(ctx["queued"]) and all(
            agree_in_exec(*each, ctx) for each in zip(ctx["queued"], ours[1], theirs[1]))
    try:
        if theirs[0] == "-" and ours[0] != "-" and compare.errors_equal(argv, None, theirs[1]):
            return True
        if b" ".join(argv[:2]).upper() == b"PUBSUB SHARDCHANNELS" and ours[0] == "*":
            return compare.any_order(argv, ours, theirs, ctx)
        return newer.replies_equal(argv, ours, theirs, ctx)
    except (TypeError, ValueError, IndexError):  # of another form than the rule expects
        return False

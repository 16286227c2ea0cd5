"""sending.py - the ways in which a client can send the same writes."""
import re

from harness import Error

WAYS = "command", "multi", "eval", "fcall"
# ARGV has each command after the number of its words. Returns the last reply, or the first error.
SCRIPT = """local at, reply = 1
while at <= #ARGV and not (type(reply) == 'table' and reply.err) do
    reply = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
    at = at + ARGV[at] + 1
end
return reply"""
ROLLED_BACK = re.compile(r"^EXECABORT Transaction rolled back .*? failed: ")
LIBRARY = "#!lua name=sending\nredis.register_function('run', function(KEYS, ARGV) %s end)" % SCRIPT


def requests(way, commands):
    """What to send for one command, or for a transaction with its MULTI and EXEC. A script declares
    only the first key of each command. "fcall" needs LIBRARY."""
    if way == "command":
        return commands
    inner = commands[1:-1] or commands
    if way == "multi":
        return [("MULTI",), *inner, ("EXEC",)]
    words = [word for command in inner for word in (len(command), *command)]
    call = ("EVAL", SCRIPT) if way == "eval" else ("FCALL", "run")
    return [(*call, len(inner), *(command[1] for command in inner), *words)]


def outcome(way, replies):
    """The first error among the replies to these requests, or the last command's own reply."""
    for reply in replies:
        if isinstance(reply, Error):
            return Error(ROLLED_BACK.sub("", reply.text))
    return replies[-1][-1] if way == "multi" else replies[-1]

#!/usr/bin/python3
"""Large JSON objects have an index of their members. Random changes of objects that lie in and
beside each other must give what Python's dictionaries give, in the same order, and the region's
check must find each index whole.

    tests/server/command/quick_json_index.py [CHANGES]
"""
import contextlib
import copy
import json
import os
import random
import re
import struct
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402

INDEXED = 128  # members from which an object has an index; below half as many it has none
SIZES = [0, 3, INDEXED // 2, INDEXED - 1, INDEXED, INDEXED + 1, 500]
CHANGES_PER_CHECK = 50
OBJECTS_MAX = 12
R = random.Random(1)


def text(value):
    return json.dumps(value, separators=(",", ":"))


def new_name():
    """Most are short. Tokens have other forms from 64, 256 and 1001 bytes on."""
    return "n%d" % R.getrandbits(40) + "x" * R.choice([0] * 200 + [60, 300, 2100])


def small_value():
    return R.choice([7, 10**12, "text", [], [1, [2]], {"a": {"b": 1}}] * 30
                    + [list(range(150)), "y" * 2500])


def new_members(n):
    return {new_name(): small_value() for _ in range(n)}


def step(name):
    return "[%s]" % text(name)


class Document:
    """The key "d", and what it should be. `objects` has the path and the dictionary of each object
    that changes; they are the members "o..." and the elements of the array "list"."""

    def __init__(self, c):
        self.c, self.model = c, {"list": []}
        assert c.command("JSON.SET", "d", "$", text(self.model)) == "OK"

    def objects(self, path="$", value=None):
        value = self.model if value is None else value
        found = [(path, value)]
        for i, element in enumerate(value.get("list", ())):
            found += self.objects("%s.list[%d]" % (path, i), element)
        for name in [name for name in value if name[0] == "o"]:
            found += self.objects(path + step(name), value[name])
        return found

    def do(self, command, *words):
        reply = self.c.command(command, "d", *words)
        assert not isinstance(reply, harness.Error), (command, words[0], reply)
        return reply

    def set(self, path, target, name, value):
        self.do("JSON.SET", path + step(name), text(value))
        target[name] = copy.deepcopy(value)

    def merge(self, path, target, patch):
        self.do("JSON.MERGE", path, text(patch))
        for name, value in patch.items():
            if value is None:
                target.pop(name, None)
            else:
                target[name] = copy.deepcopy(value)

    def change_members(self, path, target):
        names = [name for name in target if name[0] == "n"]
        some = R.sample(names, min(len(names), R.choice([1, 1, 2, 5, 70])))
        how = R.randrange(7) if some else 0
        if how <= 1:
            self.set(path, target, new_name(), small_value())
        elif how == 2:
            self.set(path, target, some[0], small_value())
        elif how == 3:
            assert self.do("JSON.DEL", "%s[%s]" % (path, ",".join(map(text, some)))) == len(some)
            for name in some:
                del target[name]
        elif how == 4:
            self.merge(path, target, new_members(R.choice([1, 3, 10, 80])))
        elif how == 5:
            self.merge(path, target, {name: R.choice([None, 5, [1, 2]]) for name in some})
        else:
            self.set(path, target, some[0], "z" * 990)
            self.do("JSON.STRAPPEND", path + step(some[0]), text("z" * 20))
            target[some[0]] += "z" * 20

    def change_objects(self, path, target, may_grow):
        value = {**new_members(R.choice(SIZES)), "list": []}
        inner, elements = "o%d" % R.randrange(2), target["list"]
        how = R.randrange(0 if may_grow else 2, 5)
        if how == 0:
            self.set(path, target, inner, value)
        elif how == 1:
            self.do("JSON.ARRINSERT", path + ".list", 0, text(value))
            elements.insert(0, copy.deepcopy(value))
        elif how == 2:
            assert self.do("JSON.DEL", path + step(inner)) == (target.pop(inner, None) is not None)
        elif how == 3 and elements:
            assert self.do("JSON.ARRPOP", path + ".list") == [text(elements.pop()).encode()]
        elif path != "$":
            self.do("JSON.CLEAR", path)
            target.clear()
            self.set(path, target, "list", [])

    def change(self):
        objects = self.objects()
        path, target = R.choice(objects)
        if R.random() < 0.1:
            self.change_objects(path, target, len(objects) < OBJECTS_MAX)
        else:
            self.change_members(path, target)
        name = R.choice([*target, "absent"])
        expected = [target[name]] if name in target else []
        assert self.do("JSON.GET", path + step(name)) == text(expected).encode()

    def check(self, server):
        assert self.do("JSON.GET") == text(self.model).encode()
        server.check_region()


def check_random_changes(server, c):
    d = Document(c)
    moves = [[], [["COPY", "d", "e"], ["RENAME", "e", "d"]], [], [["DEBUG", "RELOAD"]]]
    for number in range(harness.number(500) // CHANGES_PER_CHECK):
        for _ in range(CHANGES_PER_CHECK):
            d.change()
        d.check(server)
        assert all(reply in (1, "OK") for reply in c.pipeline(moves[number % len(moves)]))
    d.check(server)


def check_from_entry_and_back(server, c):
    """A document in its entry has no index, though a copy may bring a head that names one."""
    model = {"m%d" % i: i for i in range(1000)}
    c.command("JSON.SET", "a", "$", text({"first": model, "second": model}))
    for part in "first", "second":
        c.command("JSON.DEL", "a", "$.%s[?(@>=100)]" % part)
    assert c.command("COPY", "a", "b") == 1
    assert c.command("JSON.GET", "b", "$.*.m99") == b"[99,99]"
    for i in range(100, 700):
        assert c.command("JSON.SET", "b", "$.second.m%d" % i, i) == "OK"
    assert c.command("JSON.GET", "b", "$.*['m99','m699']") == b"[99,99,699]"
    server.check_region()


def check_queue(server, c):
    """The index does not grow while old members go and new ones come."""
    c.command("JSON.SET", "q", "$", text({"m%d" % i: i for i in range(1000)}))
    sizes = []
    for first in 0, 2000, 4000:
        c.pipeline([words for i in range(first, first + 2000) for words in (
            ["JSON.DEL", "q", "$.m%d" % i], ["JSON.SET", "q", "$.m%d" % (i + 1000), 7])])
        sizes.append(c.command("MEMORY", "USAGE", "q", "SAMPLES", 0))
    assert sizes[-1] < 1.25 * sizes[0], sizes
    assert c.command("JSON.OBJKEYS", "q") == [b"m%d" % i for i in range(6000, 7000)]
    server.check_region()


def places_of(wanted, region):
    """Where the file has these bytes. It is mostly holes."""
    end = 0
    with contextlib.suppress(OSError):  # there are no more data
        while True:
            start = region.seek(end, os.SEEK_DATA)
            end = region.seek(start, os.SEEK_HOLE)
            data = os.pread(region.fileno(), end - start, start)
            yield from (start + found.start() for found in re.finditer(re.escape(wanted), data))


def check_damage_is_found(server, c):
    """The region's check is the judge of the other cases, so it must be able to fail."""
    c.command("JSON.SET", "d", "$", text({"member %04d" % i: i for i in range(777)}))
    head = struct.pack("<BIII", 0xD8, 2 * 777 + 1, 777, 1)  # json_token.h
    with open(server.region, "r+b", buffering=0) as region:
        for good, bad in (b"member 0500", b"Member 0500"), (head, head[:-1] + b"\1"):
            places = list(places_of(good, region))
            for new in bad, good:
                for place in places:
                    os.pwrite(region.fileno(), new, place)
                assert ("index" in str(c.command("DEBUG", "CHECK-REGION"))) == (new is bad)


def main():
    with harness.Kvstash(workers=1) as server, server.connect() as c:
        for case in check_damage_is_found, check_random_changes, check_from_entry_and_back, \
                check_queue:
            harness.case(case, server, c)


harness.run(main)

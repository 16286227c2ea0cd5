"""region_bits.py - finds the structures in a running server's region, to flip bits in them.

It follows shm/shm_layout.h and shm/index/. The server must be at rest while it looks."""
import collections
import mmap
import platform
import struct

PARTS = ("shards dbroots locks keyslots slots journals mailboxes shared extent_hints span_words "
         "rings span_metas extents").split()
SPAN, META, SHARD, DBROOT = 32768, 192, 576, 40
MUTEX_MORE = int(platform.machine() == "aarch64")  # words
LOCK, SEQUENCE, STATE, SUSPICION = 128, 40 + 8 * MUTEX_MORE, 56, 80 + 8 * MUTEX_MORE
SNAPSHOT_EPOCH, VERDICT = 448 + 64 * MUTEX_MORE, 3568  # in the header
JOURNAL_REDO = 256 + 8 * (2048 + 160)
JOURNAL_UNDO = JOURNAL_REDO + 24 * 512
OFFSET = (1 << 48) - 1
BLOB_LEAF = 8192

# Some bits of the region: the offset of a byte, and a range of bits from that byte on.
Field = collections.namedtuple("Field", "at bits")


def whole(at, size=8):
    return Field(at, range(8 * size))


class Region:
    """Large values must have keys that begin with "hash", "zset", "list", "stream" or "string"."""

    def __init__(self, path):
        with open(path, "r+b") as f:
            self.map = mmap.mmap(f.fileno(), 0)
        self.shards, _, self.databases = self.read("III", 32)
        self.at = dict(zip(PARTS, self.read("%dQ" % len(PARTS), 48)))
        self.fields = collections.defaultdict(list)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.map.close()

    def read(self, form, at):
        return struct.unpack_from("<" + form, self.map, at)

    def word(self, at):
        return self.read("Q", at)[0]

    def flip(self, at, bit):
        self.map[at + bit // 8] ^= 1 << bit % 8

    def suspect_all(self):
        """The housekeeper will check each shard."""
        for shard in range(self.shards):
            self.map[self.at["locks"] + LOCK * shard + SUSPICION] = 2

    def dbroot(self, shard, db):
        return self.at["dbroots"] + (shard * (self.databases + 1) + db) * DBROOT

    def key_of(self, entry):
        """The offset of an entry's key, and the key."""
        head = self.word(entry)
        at = entry + (16 if head >> 8 & 1 else 8)
        return at, self.map[at:at + (head >> 16 & 0x7FF)]

    def entries(self, word):
        """Of the tree below this word. Notes the fields of the index on the way."""
        at = word & (OFFSET - 1)
        if word == 0:
            return []
        if not word & 1:
            self.fields["index node"] += [whole(at), *(whole(at + 24 + 8 * i) for i in range(64))]
            return [e for child in sorted(set(self.read("64Q", at + 24)))
                    for e in self.entries(child)]
        self.fields["segment"] += [whole(at), whole(at + 8)]
        found = []
        for bucket in range(at + 64, at + 64 + 64 * (word >> 48 & 0xFF), 64):
            self.fields["segment"].append(whole(bucket + 60, 1))
            for i, slot in enumerate(self.read("6Q", bucket)):
                self.fields["slot" if slot else "empty slot"].append(whole(bucket + 8 * i))
                found += [slot & OFFSET] * (slot != 0)
        return found

    def value_of(self, key, db):
        """The offset of the key's value part."""
        for shard in range(self.shards):
            for entry in self.entries(self.word(self.dbroot(shard, db))):
                at, name = self.key_of(entry)
                if name == key:
                    return at + len(name)
        raise AssertionError("%r is not in the region" % key)

    def meta_of(self, block):
        return self.at["span_metas"] + (block - self.at["extents"]) // SPAN * META

    def note_entry(self, entry):
        """Not the length and the encoding of the value, which count as its own bytes."""
        at, key = self.key_of(entry)
        self.fields["entry"] += [Field(entry, range(16, 27)), Field(entry, range(40, 64))]
        self.fields["key"].append(whole(at, len(key)))
        span = (entry - self.at["extents"]) // SPAN
        meta = self.meta_of(entry)
        self.fields["span word"].append(whole(self.at["span_words"] + 8 * span, 4))
        self.fields["span"].append(whole(meta, 32))
        self.fields["bitmap"].append(whole(meta + 64, 16))

    def note_sequence(self, at, level):
        if level == 0:
            self.fields["leaf"].append(whole(at + 4, 2))
            return
        children, room = self.read("HH", at + 8)
        self.fields["sequence node"] += [whole(at, 4), whole(at + 8, 6)]
        for i in range(children):
            child = at + 32 + 8 * i
            self.fields["sequence node"] += [whole(child), whole(child + 8 * room)]
            self.note_sequence(self.word(child), level - 1)

    def note_large(self, key, value):
        if key.startswith(b"string"):
            size, index = self.read("QQ", value)
            self.fields["reference"].append(whole(value + 8))
            self.fields["blob index"] += [
                whole(index), *(whole(index + 24 + 8 * i) for i in range(size // BLOB_LEAF))]
            return
        root = self.word(value)
        self.fields["reference"].append(whole(value))
        self.fields["root"].append(whole(root, 24))
        if key.startswith((b"hash", b"zset")):
            for member in self.entries(self.word(root))[::16]:
                self.note_entry(member)
        if not key.startswith(b"hash"):
            self.fields["root"].append(whole(root + 24, 16))
            sequence = self.word(root + 24)
            self.note_sequence(sequence & (1 << 56) - 1, sequence >> 56)

    def note_control(self, shard):
        """Of the shard's lock, the first worker's journal and the header, the words that
        docs/details/gaps.md does not except."""
        lock, journal = self.at["locks"] + LOCK * shard, self.at["journals"]
        self.fields["lock"] += [whole(lock + SEQUENCE), whole(lock + STATE, 4),
                                whole(lock + STATE + 4, 4), whole(lock + 64, 16),
                                whole(lock + SUSPICION)]
        self.fields["journal"] += [whole(journal + 4, 48), whole(journal + JOURNAL_REDO, 96),
                                   whole(journal + JOURNAL_UNDO, 256)]
        self.fields["header"] += [whole(SNAPSHOT_EPOCH), whole(SNAPSHOT_EPOCH + 8), whole(VERDICT)]

    def structures(self, shard, large_db):
        """{kind: fields} of one shard, whose large values are all keys of that database."""
        self.fields.clear()
        self.note_control(shard)
        head = self.at["shards"] + shard * SHARD
        self.fields["shard"] += [whole(head + 8, 24), whole(head + 64, 448)]
        for db in range(large_db + 1):
            self.fields["database"].append(whole(self.dbroot(shard, db), DBROOT))
            for entry in self.entries(self.word(self.dbroot(shard, db))):
                self.note_entry(entry)
                at, key = self.key_of(entry)
                if db == large_db:
                    self.note_large(key, at + len(key))
        return self.fields

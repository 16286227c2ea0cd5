"""searches.py - indexing and queries on real text, beside SQLite's FTS5.

    KVSTASH_DOCUMENTS   how many, 100000 if not said; the dictionary's entries repeat beyond its end

The documents are entries of Debian's dict-gcide, each with two tags and a number. A query asks for
the total and the best ten keys. kv-stash's time is that of all its processes, with network, parser
and reply; SQLite runs inside this process on a database in memory, and has only its statements. If
the server that --peer names has search, a further column has its figures.
"""
import collections
import concurrent.futures
import contextlib
import glob
import gzip
import itertools
import os
import random
import re
import sqlite3
import statistics
import time

import harness
import search_vectors
import servers

DICTIONARY = "/usr/share/dictd/gcide.dict.dz"
TEXT_MAX, PRICES, AT_ONCE = 2000, 100000, 50
REST_S = 11  # after ten seconds without writes the indexer merges further; that is no query's cost
STOP_WORDS = set("and are but for into not such that the their then there these they this was will "
                 "with".split())
CREATE = ("FT.CREATE i PREFIX 1 d: SCHEMA title TEXT body TEXT kind TAG id TAG "
          "price NUMERIC SORTABLE").split()
Document = collections.namedtuple("Document", "title body kind id price")
Query = collections.namedtuple("Query", "words kind id prices sorts", defaults=[None] * 5)


def read_documents(count, rng):
    with gzip.open(DICTIONARY, "rt", encoding="ascii", errors="ignore") as f:
        entries = re.findall(r"^(\S[^\\\n]*) \\[^\\\n]*\\((?:.*\n(?=\s))*.*)", f.read(), re.M)
    rng.shuffle(entries)
    return [Document(title, " ".join(re.sub(r"\[[^]]*]|\\", " ", body).split())[:TEXT_MAX],
                     "k%d" % (100 ** rng.random() - 1), "%024x" % rng.getrandbits(96),
                     rng.randrange(PRICES))
            for title, body in itertools.islice(itertools.cycle(entries), count)]


def make_queries(documents, each, rng):
    """{name: queries}. Words are drawn by their rank among the first documents."""
    words, pairs = collections.Counter(), collections.Counter()
    for d in documents[:20000]:
        text = [w if len(w) > 2 and w not in STOP_WORDS else None
                for w in re.findall("[a-z]+", d.body.lower())]
        words.update(sorted(set(text) - {None}))
        pairs.update('"%s %s"' % pair for pair in zip(text, text[1:]) if all(pair))
    ranked = [word for word, _ in words.most_common()]
    phrases = [pair for pair, _ in pairs.most_common(300)]

    def word(first, last):
        return rng.choice(ranked[first:last])

    def prices(width):
        low = rng.randrange(PRICES - width)
        return low, low + width

    kinds = {
        "unique tag": lambda: Query(id=rng.choice(documents).id),
        "rare word": lambda: Query(word(5000, 15000)),
        "middle word": lambda: Query(word(200, 1000)),
        "common word": lambda: Query(word(0, 50)),
        "two words": lambda: Query(word(0, 50) + " " + word(50, 500)),
        "phrase": lambda: Query(rng.choice(phrases)),
        "tag": lambda: Query(kind="k%d" % rng.randrange(5, 20)),
        "range of 1 %": lambda: Query(prices=prices(PRICES // 100)),
        "word, tag and range": lambda: Query(word(0, 50), "k%d" % rng.randrange(5),
                                             prices=prices(PRICES * 3 // 10)),
        "tag, sorted by the number": lambda: Query(kind="k%d" % rng.randrange(5), sorts=True)}
    return {name: [draw() for _ in range(each * (20 if name == "unique tag" else 1))]
            for name, draw in kinds.items()}  # a few of the shortest would drown in the idle time


class Server:
    """Each method returns processor time in microseconds for one item."""

    def __init__(self, server):
        self.server, self.c = server, server.connect()
        self.matches = 0  # of the last queries, on average

    def busy_s(self):
        """Finer than the clock ticks of servers.cpu_s."""
        total_ns = 0
        for pid in self.server.processes():
            for path in glob.glob("/proc/%d/task/*/schedstat" % pid):
                with contextlib.suppress(OSError), open(path, encoding="ascii") as f:
                    total_ns += int(f.read().split()[0])
        return total_ns / 1e9

    def timed(self, commands, at_once=AT_ONCE, then=lambda: None):
        before, replies = self.busy_s(), []
        for at in range(0, len(commands), at_once):
            replies += self.c.pipeline(commands[at:at + at_once])
        then()
        wrong = [reply for reply in replies if isinstance(reply, harness.Error)]
        assert not wrong, wrong[0]
        return (self.busy_s() - before) * 1e6 / len(commands), replies

    def wait_quiet(self, seconds=1):
        """Until it has rested for so long. Merges belong to the cost of indexing."""
        def is_quiet():
            before = self.busy_s()
            time.sleep(1)
            return self.busy_s() - before < 0.02
        harness.wait_for("the server rests", lambda: all(is_quiet() for _ in range(seconds)), 600)

    @staticmethod
    def write(number, d):
        return ["HSET", "d:%d" % number, *itertools.chain(*d._asdict().items())]

    @staticmethod
    def command(q):
        clauses = [q.words, q.kind and "@kind:{%s}" % q.kind, q.id and "@id:{%s}" % q.id,
                   q.prices and "@price:[%d %d]" % q.prices]
        return ["FT.SEARCH", "i", " ".join(filter(None, clauses)), "NOCONTENT", "DIALECT", 2,
                *["SORTBY", "price"] * bool(q.sorts)]

    def load(self, documents):
        self.c.command(*CREATE)
        commands = [self.write(n, d) for n, d in enumerate(documents)]
        return self.timed(commands, then=lambda: self.wait_quiet(REST_S))[0]

    def noting_us(self, documents):
        """What an index adds to the time of the HSET itself, by the server's statistics."""
        def hset_us(prefix):
            self.c.command("CONFIG", "RESETSTAT")
            self.timed([["HSET", prefix + d.id, "n", d.price] for d in documents])
            line = self.server.info("commandstats")["cmdstat_hset"]
            return int(re.search(r"usec=(\d+)", line)[1]) / len(documents)

        self.c.command(*"FT.CREATE w PREFIX 1 w: SKIPINITIALSCAN SCHEMA n NUMERIC".split())
        return hset_us("w:") - hset_us("x:")

    def index_bytes(self):
        info = self.c.command("FT.INFO", "i")
        return float(info[info.index("total_index_memory_sz_mb") + 1]) * 2**20

    def ask(self, queries):
        us, replies = self.timed([self.command(q) for q in queries])
        self.matches = sum(reply[0] for reply in replies) / len(replies)
        return us

    def overwrite_and_find(self, changes):
        pairs = [(self.write(n, d), self.command(Query(id=d.id))) for n, d in changes]
        return 2 * self.timed(list(itertools.chain(*pairs)))[0]


class Sqlite:
    """The same work: a table with an index for each tag and the number, and FTS5 for the text."""

    def __init__(self):
        self.db = sqlite3.connect(":memory:")
        self.db.executescript("""
            CREATE TABLE d(kind, id, price);
            CREATE INDEX by_kind ON d(kind); CREATE INDEX by_id ON d(id);
            CREATE INDEX by_price ON d(price);
            CREATE VIRTUAL TABLE t USING fts5(title, body, tokenize=porter);""")

    @staticmethod
    def timed(work, items):
        before = time.process_time()
        for item in items:
            work(item)
        return (time.process_time() - before) * 1e6 / len(items)

    def write(self, change):
        number, d = change
        self.db.execute("REPLACE INTO d(rowid, kind, id, price) VALUES (?,?,?,?)", (number, *d[2:]))
        self.db.execute("REPLACE INTO t(rowid, title, body) VALUES (?,?,?)", (number, *d[:2]))

    def find(self, q):
        given = [(text, values) for text, values in (
            ("t MATCH ?", [q.words]), ("kind = ?", [q.kind]), ("id = ?", [q.id]),
            ("price BETWEEN ? AND ?", q.prices or [None])) if values[0] is not None]
        # Left to itself, SQLite would search the text once for each row of d.
        both = "t CROSS JOIN d ON d.rowid = t.rowid"
        tables = "d" if not q.words else "t" if len(given) == 1 else both
        rest = "FROM %s WHERE %s" % (tables, " AND ".join(text for text, _ in given))
        values = [value for _, some in given for value in some]
        order = "ORDER BY rank" if q.words else "ORDER BY price" if q.sorts else ""
        self.db.execute("SELECT count(*) " + rest, values).fetchall()
        self.db.execute("SELECT %s.rowid %s %s LIMIT 10" % (tables[0], rest, order),
                        values).fetchall()

    def load(self, documents):
        return self.timed(self.write, list(enumerate(documents)))

    def index_bytes(self):
        self.db.commit()
        return self.db.execute("SELECT sum(pgsize) FROM dbstat WHERE name NOT IN "
                               "('d', 't_content')").fetchone()[0]

    def ask(self, queries):
        return self.timed(self.find, queries)

    def overwrite_and_find(self, changes):
        return self.timed(lambda change: (self.write(change), self.db.commit(),
                                          self.find(Query(id=change[1].id))), changes)


def first_query_ms(server):
    """From the start after a kill of all processes until a query has its answer, and the query's
    own part of that. The harness looks too seldom for this, so a thread asks."""
    def ask():
        while time.monotonic() < began + harness.START_S:
            with contextlib.suppress(OSError, EOFError), server.connect() as c:
                if c.command("PING") == "PONG":
                    asked = time.monotonic()
                    assert c.command("FT.SEARCH", "i", "water", "NOCONTENT")[0] > 0
                    return [(time.monotonic() - since) * 1000 for since in (began, asked)]
            time.sleep(0.001)
        raise AssertionError("no answer after the kill")

    server.kill_everything()
    server.cores = "0,1"  # this is a wait, not processor time, and its processes start side by side
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        began = time.monotonic()
        answered = pool.submit(ask)
        server.start()
        return answered.result()


def run(out, short):
    rng = random.Random(1)
    count = int(os.environ.get("KVSTASH_DOCUMENTS", 20000 if short else 100000))
    documents = read_documents(count, rng)
    out.note("%d entries of dict-gcide, %d bytes of text each; one worker" % (
        count, sum(len(d.title) + len(d.body) for d in documents) // count))
    out.compared_with("SQLite %s" % sqlite3.sqlite_version)
    with contextlib.ExitStack() as stack:
        ours, peer = (Server(stack.enter_context(s)) for s in (servers.Kvstash(), servers.Redis()))
        peers = [peer] if isinstance(peer.c.command("FT._LIST"), list) else []
        engines = [ours, Sqlite(), *peers]
        out.add_columns("matches", *["peer"] * len(peers))

        def compare(what, unit, measure, tells_matches=False):
            own, baseline, *others = map(measure, engines)
            out.row(what, unit, own, baseline, ratio_goal=1,
                    more=(ours.matches if tells_matches else None, *others))
            out.show()

        compare("writing and indexing a document", "us CPU", lambda e: e.load(documents))
        compare("index of a document", "bytes", lambda e: e.index_bytes() / count)
        out.row("memory of the whole server, for a document", "bytes",
                servers.memory_bytes(ours.server) / count,
                more=(None, *(servers.memory_bytes(p.server) / count for p in peers)))
        for name, queries in make_queries(documents, 50 if short else 200, rng).items():
            compare(name, "us CPU", lambda e, queries=queries: e.ask(queries), True)
        changes = [(rng.randrange(count), rng.choice(documents)._replace(id="new%d" % n))
                   for n in range(min(count // 20, 10000))]
        compare("overwrite a document, then find it", "us CPU",
                lambda e: e.overwrite_and_find(changes))
        search_vectors.run(out, short, [ours, *peers])
        compare("index of a document after that", "bytes", lambda e: e.index_bytes() / count)
        own, *others = (e.noting_us(documents[:20000]) for e in (ours, *peers))
        out.row("what an index adds to a write's own time", "us", own, more=(None, *others))
        whole, own = map(statistics.median, zip(*(first_query_ms(ours.server) for _ in range(9))))
        for what, ms in ("start and first query after kill -9", whole), ("that query alone", own):
            out.row(what, "ms", ms, goal=50, more=[None] * (1 + len(peers)))

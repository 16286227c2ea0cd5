"""Messages that are counted: who publishes them knows which were answered, and who listens must get
each of these once, in order."""
import threading

import harness

KINDS = [("SUBSCRIBE", "news"), ("PSUBSCRIBE", "n*"), ("SSUBSCRIBE", "shard")]
END = b"end"


class Publisher(threading.Thread):
    """Numbers, to a channel and to a shard channel."""

    def __init__(self, server):
        super().__init__(daemon=True)
        self.server, self.next, self.answered, self.stop = server, 0, [], False

    def run(self):
        while not self.stop:
            try:
                with self.server.connect() as c:
                    self.publish(c)
            except (EOFError, ConnectionError):  # nobody knows what became of the last one
                pass

    def wait_for_progress(self):
        goal = len(self.answered) + 50
        harness.wait_for("more messages", lambda: len(self.answered) >= goal)

    def publish(self, c):
        while not self.stop:
            n, self.next = self.next, self.next + 1
            assert c.command("PUBLISH", "news", n) > 0
            assert c.command("SPUBLISH", "shard", n) > 0
            self.answered.append(n)


class Listener(threading.Thread):
    def __init__(self, connection, what, name):
        super().__init__(daemon=True)
        self.connection, self.heard, self.error = connection, [], None
        assert connection.command(what, name)[1] == name.encode()

    def run(self):
        try:
            while (text := self.connection.read()[-1]) != END:
                self.heard.append(int(text))
        except Exception as e:  # told by judge
            self.error = e


def judge(server, publisher, listeners):
    """Ends them all. Returns how many messages each listener had to get, and got."""
    publisher.stop = True
    publisher.join()
    assert server.command("PUBLISH", "news", END) > 0
    assert server.command("SPUBLISH", "shard", END) > 0
    for listener in listeners:
        listener.join()
        assert not listener.error, repr(listener.error)
        assert listener.heard == sorted(set(listener.heard)), "a message came twice, or late"
        missing = set(publisher.answered) - set(listener.heard)
        assert not missing, "%d messages are missing: %s" % (len(missing), sorted(missing)[:10])
        listener.connection.close()
    return len(publisher.answered)

"""changes.py - reads the streams of the parameter change-stream."""
import harness

PAGE = 1000


def text(word):
    return word.decode("utf-8", "backslashreplace")


def entries(connection, stream):
    """All entries, each as a dict of strings, with `n` as a number and its id as `id`."""
    found, start = [], "-"
    while True:
        page = connection.command("XRANGE", stream, start, "+", "COUNT", PAGE)
        if isinstance(page, harness.Error):
            raise ConnectionError(page.text)
        for entry_id, words in page:
            entry = dict(zip(map(text, words[::2]), map(text, words[1::2])))
            found.append({**entry, "n": int(entry["n"]), "id": text(entry_id)})
        if len(page) < PAGE:
            return found
        start = "(" + found[-1]["id"]


def events(connection, stream):
    """Each entry as "EVENT KEY"."""
    return ["%(event)s %(key)s" % entry for entry in entries(connection, stream)]


def facts(connection, stream):
    """XINFO STREAM as a dict."""
    reply = connection.command("XINFO", "STREAM", stream)
    return dict(zip(map(text, reply[::2]), reply[1::2]))


def dropped(server):
    return int(server.info("stats")["change_stream_dropped_entries"])

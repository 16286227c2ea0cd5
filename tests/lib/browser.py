"""browser.py - an open tab in Chromium, driven by its DevTools protocol over two pipes."""
import base64
import contextlib
import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

import harness

ANSWER_S = 60
SHOWN_S = 5  # a page shows each change within this time
WIDE, NARROW = 1440, 390
HEADLINE = "(s => [s.textContent, s.className === 'good'])(document.getElementById('state'))"


def command(directory):
    """Starts a browser that keeps its files there, and reaches nothing but 127.0.0.1."""
    return ["chromium", "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
            "--user-data-dir=" + os.path.join(directory, "browser"),
            "--disable-background-networking", "--disable-component-update", "--disable-sync",
            "--no-first-run", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]


def pipe():
    """Its ends lie above 3 and 4, where the browser expects them."""
    ends = os.pipe()
    moved = [fcntl.fcntl(end, fcntl.F_DUPFD_CLOEXEC, 5) for end in ends]
    for end in ends:
        os.close(end)
    return moved


class Tab:
    def __init__(self):
        if not shutil.which("chromium"):
            raise harness.Skip("chromium is not installed")
        self.dir = tempfile.mkdtemp(prefix="kvstash-test-")
        (theirs_in, self.requests), (self.replies, theirs_out) = pipe(), pipe()
        redirect = 'exec "$@" 3<&%d 4>&%d' % (theirs_in, theirs_out)
        self.process = subprocess.Popen(
            ["bash", "-c", redirect, "-", *command(self.dir), "--remote-debugging-pipe",
             "--hide-scrollbars"],
            pass_fds=(theirs_in, theirs_out), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(theirs_in)
        os.close(theirs_out)
        self.unread, self.sent, self.session = b"", 0, None
        self.logins = []  # the requests for which the browser would show its dialog
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call(
            "Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.resize(WIDE)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.requests)  # the browser ends with its pipe
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(harness.STOP_S)
        self.process.kill()
        self.process.wait()
        os.close(self.replies)
        shutil.rmtree(self.dir, ignore_errors=True)

    def send(self, method, **params):
        self.sent += 1
        request = {"id": self.sent, "method": method, "params": params}
        if self.session:
            request["sessionId"] = self.session
        os.write(self.requests, json.dumps(request).encode() + b"\0")
        return self.sent

    def receive(self):
        while b"\0" not in self.unread:
            assert select.select([self.replies], [], [], ANSWER_S)[0], "the browser is silent"
            more = os.read(self.replies, 1 << 20)
            assert more, "the browser has ended"
            self.unread += more
        text, self.unread = self.unread.split(b"\0", 1)
        return json.loads(text)

    def call(self, method, **params):
        number = self.send(method, **params)
        while (message := self.receive()).get("id") != number:
            if message.get("method") == "Fetch.requestPaused":
                self.send("Fetch.continueRequest", requestId=message["params"]["requestId"])
            elif message.get("method") == "Fetch.authRequired":
                self.logins.append(message["params"]["requestId"])
        assert "error" not in message, (method, message)
        return message["result"]

    def value(self, expression):
        got = self.call(
            "Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in got, (expression, got)
        return got["result"].get("value")

    def open(self, port, who=""):
        """Returns when the page has had its first answer. who: "name:password@"."""
        self.call("Page.navigate", url="http://%s127.0.0.1:%d/" % (who, port))
        harness.wait_for("the page", lambda: self.value(
            "location.port === '%d' && !!document.getElementById('about')?.textContent" % port))

    def resize(self, width):
        self.call("Emulation.setDeviceMetricsOverride",
                  width=width, height=900, deviceScaleFactor=1, mobile=False)

    def picture(self, path, scheme="light"):
        """Of the whole page."""
        self.call("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        png = self.call("Page.captureScreenshot",
                        captureBeyondViewport=True, clip={**size, "scale": 1})["data"]
        with open(path, "wb") as f:
            f.write(base64.b64decode(png))

    def text(self, selector):
        """As a reader sees it: without hidden parts, and with blanks as they are drawn."""
        return self.value("[...document.querySelectorAll(%s)].map(e => e.innerText).join('\\n')"
                          % json.dumps(selector))

    def shows(self, selector, words):
        harness.wait_for("%s shows %r" % (selector, words), lambda: words in self.text(selector))

    def expect_headline(self, words, is_good=False):
        """It must come within five seconds."""
        begin = time.monotonic()
        while True:
            text, good = self.value(HEADLINE)
            took_s = time.monotonic() - begin
            if words in text and good == is_good:
                break
            assert took_s < 6 * SHOWN_S, "the headline is %r, and lacks %r" % (text, words)
            time.sleep(0.05)
        print("%4.1f s: %s" % (took_s, text), flush=True)
        harness.assert_within(SHOWN_S, took_s, "the headline %r" % words)
        assert is_good or self.value("document.title").startswith("(!) ")

    def count_changes(self, selector, seconds):
        """The changes of the document in and below this element, during that time."""
        return self.value("""new Promise((resolve) => {
            let count = 0;
            new MutationObserver((changes) => count += changes.length).observe(
                document.querySelector(%s), {subtree: true, childList: true, characterData: true});
            setTimeout(() => resolve(count), %d);
        })""" % (json.dumps(selector), 1000 * seconds))

    def expect_to_fit_a_telephone(self):
        self.resize(NARROW)
        assert self.value("document.documentElement.scrollWidth") <= NARROW
        cut = self.value("""[...document.querySelectorAll('section')]
            .filter((card) => card.scrollWidth > card.clientWidth).map((card) => card.innerText)""")
        assert not cut, cut
        assert self.value("""[...document.querySelectorAll('.scale')].every((scale) => {
            const boxes = [...scale.children].map((label) => {
                const text = new Range();
                text.selectNodeContents(label);
                return text.getBoundingClientRect();
            }).filter((box) => box.width);
            return boxes.every((box, i) => !i || boxes[i - 1].right + 4 < box.left);
        })"""), "labels of a time axis touch"

    def hold_logins(self):
        """From now on a request for a login stays open, as under the dialog of a window."""
        self.call("Fetch.enable", handleAuthRequests=True)

    def answer_login(self, name=None, password=None):
        """The last one; without a name, as its button Cancel does."""
        answer = {"response": "ProvideCredentials", "username": name, "password": password}
        self.call("Fetch.continueWithAuth", requestId=self.logins[-1],
                  authChallengeResponse=answer if name else {"response": "CancelAuth"})

#!/usr/bin/python3
"""TLS: redis-cli, redis-py, openssl s_client and raw connections are served; sessions resume with
every worker; clients without a certificate, in the clear or stalled are closed, each with a line in
the log; what cannot work ends the start with where to mend it."""
import os
import random
import re
import shutil
import socket
import ssl
import struct
import subprocess
import sys

sys.path.insert(0, os.path.abspath(__file__ + "/../../../lib"))
import harness  # noqa: E402
import seeds  # noqa: E402
import tls_parts  # noqa: E402

try:
    import redis
except ImportError:
    redis = None

LARGE = random.randbytes(3 << 20)
SEED = seeds.SEED


def real_clients(server, port, ca):
    assert ca.cli(port, "set", "k", "v") == "OK" and server.command("GET", "k") == b"v"
    lines = "".join("SET p%d %d\r\n" % (i, i) for i in range(5000)).encode()
    assert "errors: 0, replies: 5000" in ca.cli(port, "--pipe", stdin=lines)
    said = subprocess.run(
        [
            "openssl",
            "s_client",
            "-connect",
            "127.0.0.1:%d" % port,
            "-CAfile",
            ca.path("ca.crt"),
            "-cert",
            ca.path("client.crt"),
            "-key",
            ca.path("client.key"),
            "-quiet",
            "-verify_return_error",
        ],
        input=b"GET k\r\nQUIT\r\n",
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        timeout=harness.REPLY_S,
        check=False,
    ).stdout
    assert said == b"$1\r\nv\r\n+OK\r\n", said
    if not redis:
        print("skipped: redis-py over TLS, because python3-redis is missing")
    else:
        r = redis.Redis(
            port=port,
            ssl=True,
            ssl_ca_certs=ca.path("ca.crt"),
            ssl_certfile=ca.path("client.crt"),
            ssl_keyfile=ca.path("client.key"),
        )
        assert r.set("large", LARGE) and r.get("large") == LARGE and r.delete("large") == 1
        with r.pipeline() as p:
            for i in range(1000):
                p.incr("n")
            assert p.execute() == list(range(1, 1001))
        r.close()


def own_programs(server, port, ca):
    """kvstash-cli with its tools, and kvstash-benchmark."""

    def run(program, *args, options=("--cacert", ca.path("ca.crt"))):
        done = subprocess.run(
            [harness.KVSTASH + program, "-p", str(port), "--tls", *options, *args],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=harness.REPLY_S,
            check=False,
        )
        return done.returncode, done.stdout.decode()

    known = ("--cacert", ca.path("ca.crt"), "--cert", ca.path("client.crt"))
    known += ("--key", ca.path("client.key"))
    assert run("-cli", "GET", "k", options=known) == (0, "v\n")
    assert run("-cli", "export", os.path.join(server.dir, "out"), options=known)[0] == 0
    assert "certificate required" in run("-cli", "PING")[1]
    status, said = run("-cli", "snapshot", "-a", "password", os.path.join(server.dir, "out"))
    assert status == 1 and "was not written" in said, said  # it sends again after a lost AUTH
    assert "certificate verify failed" in run("-cli", "PING", options=())[1]
    for pipeline in "1", "50":
        load = ("-t", "set,get", "-n", "2000", "-c", "8", "-d", "20000", "-k", "50", "-P", pipeline)
        status, said = run("-benchmark", *load, options=known)
        assert status == 0 and said.count("2000 commands in") == 2, said


def a_snapshot_is_cut_off(ca):
    """The connection is reset: kvstash-cli says so, and removes the part that it has written."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(ca.path("server.crt"), ca.path("server.key"))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(harness.REPLY_S)
        command = [harness.KVSTASH + "-cli", "snapshot", "-p", str(listener.getsockname()[1])]
        command += ["--tls", "--cacert", ca.path("ca.crt"), ca.path("cut.rdb")]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as cli:
            with context.wrap_socket(listener.accept()[0], server_side=True) as s:
                s.recv(1000)
                s.sendall(b"+OK\r\n$1000\r\nREDIS0010")
                s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            said = cli.communicate(timeout=harness.REPLY_S)[1]
    assert cli.returncode == 1 and "was not written" in said, (cli.returncode, said)
    assert not [name for name in os.listdir(ca.dir) if name.startswith("cut.rdb")]


def bytes_in_pieces(port, ca):
    """Requests cut anywhere, records cut anywhere, and many of both at once."""
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        with tls_parts.Connection(port, ca.context("client", version)) as c:
            assert c.sock.version() == version.name.replace("_", ".")
            for size in 1, 100, 16383, 16384, 16385, 100000, len(LARGE):
                value = LARGE[:size]
                assert c.pipeline(
                    [("SET", "piece", value), ("GET", "piece"), ("STRLEN", "piece")]
                ) == ["OK", value, size]
            request = harness.encode("ECHO", "x" * 50)
            for i in range(len(request)):
                c.send_raw(bytes([request[i]]))
            assert c.read() == b"x" * 50
            assert (
                c.pipeline([("SET", "n", i) for i in range(20000)] + [("GET", "n")])[-1] == b"19999"
            )
            c.command("DEL", "piece", "n")


def blocked_and_pushed(server, port, ca):
    context = ca.context("client")
    with tls_parts.Connection(port, context) as a, tls_parts.Connection(port, context) as b:
        a.send("BLPOP", "list", 0)
        harness.wait_for("a client waits", lambda: server.info("clients")["blocked_clients"] == "1")
        b.command("RPUSH", "list", "x")
        assert a.read() == [b"list", b"x"]
        assert (
            a.command("SUBSCRIBE", "c") == [b"subscribe", b"c", 1]
            and b.command("PUBLISH", "c", "m") == 1
        )
        assert a.read() == [b"message", b"c", b"m"]
        b.send_raw(harness.encode("BLPOP", "list", 0))
        harness.wait_for("b waits", lambda: server.info("clients")["blocked_clients"] == "1")
        b.send_raw(harness.encode("ECHO", "behind"))  # what is sent meanwhile has its turn later
        assert server.command("RPUSH", "list", "y") == 1
        assert b.read() == [b"list", b"y"] and b.read() == b"behind"
        b.send("BLPOP", "gone", 0)
        harness.wait_for("b waits", lambda: server.info("clients")["blocked_clients"] == "1")
        b.sock.unwrap()  # it says goodbye, and is heard
        a.send("UNSUBSCRIBE")
        a.send("BLPOP", "gone", 0)
    harness.wait_for(
        "who left waits no longer", lambda: server.info("clients")["blocked_clients"] == "0"
    )


def lists(server, port, ca):
    """CLIENT knows them, by their port."""
    with tls_parts.Connection(port, ca.context("client")) as c:
        number = str(c.command("CLIENT", "ID"))
        line = [
            x
            for x in server.command("CLIENT", "LIST").decode().split("\n")
            if x.startswith("id=%s " % number)
        ][0]
        assert " laddr=127.0.0.1:%d " % port in line, line
        assert server.command("CLIENT", "KILL", "ID", number) == 1 and c.read_to_end() == b""


def resumed(port, ca):
    """A session goes on with whichever worker the next connection meets."""
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        context, seen = ca.context("client", version), set()
        first = tls_parts.Connection(port, context)
        assert first.command("PING") == "PONG" and not first.sock.session_reused
        kept = [first]
        # all stay open, so that they spread over the workers, as soon as both have time
        while len(kept) < 9 or (len(seen) < 2 and len(kept) < 200):
            c = tls_parts.Connection(port, context, kept[-1].sock.session)
            seen.add(c.command("CLIENT", "INFO").decode().rsplit("worker=", 1)[1].split()[0])
            assert c.sock.session_reused, version
            kept.append(c)
        assert len(seen) == 2, seen
        for c in kept:
            c.close()


def strangers(server, port, ca):
    """Those who do not get in, and what the log says of them."""
    lacks = "TLS failed: peer did not return a certificate addr=127.0.0.1:"
    told = "TLS failed: the client sent plain text to the TLS port"

    def without_certificate():
        assert "Error" in ca.cli(port, "ping", client=None)
        return lacks in server.read_log()

    def in_the_clear():
        with harness.Connection(port) as c:
            c.send("PING")
            assert c.read_to_end() == b""
        return told in server.read_log()  # a worker writes one such line a second, of whatever kind

    harness.wait_for(lacks, without_certificate)
    harness.wait_for(told, in_the_clear)


def nonsense(server, port, ca):
    """Greetings with wrong bytes, and records that nobody encrypted, end their connection alone."""
    rng, out = random.Random(SEED), ssl.MemoryBIO()
    try:
        ca.context("client").wrap_bio(ssl.MemoryBIO(), out, server_hostname="x").do_handshake()
    except ssl.SSLWantReadError:
        greeting = out.read()
    for _ in range(200):
        wrong = bytearray(greeting)
        for _ in range(rng.randrange(1, 5)):
            wrong[rng.randrange(1, len(wrong))] = rng.randrange(256)
        with socket.create_connection(("127.0.0.1", port)) as s:
            s.sendall(wrong[: rng.randrange(1, len(wrong) + 1)])
    with tls_parts.Connection(port, ca.context("client")) as c:
        assert c.command("PING") == "PONG"
        c.plain = socket.socket(fileno=os.dup(c.sock.fileno()))
        c.plain.sendall(b"\x17\x03\x03\x00\x20" + bytes(32))
        try:
            assert c.read_to_end() == b""
        except ssl.SSLError as e:
            assert "alert" in str(e).lower(), e
        c.plain.close()
    processes = server.info("processes")
    assert all("restarts=0" in processes["worker%d" % i] for i in range(2)), processes


def silent_stay_until_timeout(server, ca, silent):
    """A pool may begin a handshake long after it has connected. All but two stopped in theirs."""
    def oldest_is_old():
        ages = re.findall(rb" age=(\d+)", server.command("CLIENT", "LIST"))
        return max(map(int, ages)) > 6

    for s in silent[2:]:
        s.settimeout(harness.WAIT_S)
        assert s.recv(1) == b""
        s.close()
    told = "TLS failed: the client stalled during the handshake"
    # they were only counted if a line about another client had come in the second before
    if told not in server.read_log():
        with harness.Connection(silent[0].getpeername()[1]) as c:
            assert c.read_to_end() == b""
    server.expect_logged(told)
    harness.wait_for("some seconds", oldest_is_old)
    with ca.context("client").wrap_socket(silent[0], server_hostname="localhost") as late:
        late.sendall(b"PING\r\n")
        assert late.recv(7) == b"+PONG\r\n"
    with harness.settings({"timeout": "1"}, server):
        with silent[1] as s:
            s.settimeout(harness.WAIT_S)
            assert s.recv(1) == b""
    harness.wait_for("nobody is left", lambda: server.info("clients")["connected_clients"] == "1")


def alone(ca):
    """Without another port; with old ciphers and parameters for them, a key with a password, and
    authorities in a directory; clients may have a certificate."""
    port = harness.free_port()
    ca.issue("old", key="rsa:2048")
    locked, params, trusted = ca.path("locked.key"), ca.path("dh"), ca.path("trusted")
    lock = "pkey -in %s -aes256 -passout pass:secret -out %s"
    tls_parts.openssl(lock % (ca.path("old.key"), locked))
    tls_parts.openssl("genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out " + params)
    os.mkdir(trusted)
    shutil.copy(ca.path("ca.crt"), trusted)
    tls_parts.openssl("rehash " + trusted)
    # some machines' OpenSSL lacks the older key exchange, the only one that needs parameters
    exchange = "DHE" if subprocess.run(["openssl", "ciphers", "DHE-RSA-AES128-GCM-SHA256"],
                                       capture_output=True).returncode == 0 else "ECDHE"
    if exchange != "DHE":
        print("skipped: this OpenSSL has no DHE: tls-dh-params-file is read, and not used")
    ciphers = ["%s-RSA-AES%s" % (exchange, rest) for rest in ("128-GCM-SHA256", "256-GCM-SHA384")]
    options = {
        "port": 0,
        "unixsocket": ca.path("socket"),
        "tls-ca-cert-file": "",
        "tls-ca-cert-dir": trusted,
        "tls-key-file": locked,
        "tls-key-file-pass": "secret",
        "tls-dh-params-file": params,
        "tls-auth-clients": "optional",
        "tls-protocols": "TLSv1.2",
        "tls-ciphers": ":".join(ciphers),
        "tls-prefer-server-ciphers": "yes",
    }
    words = [str(word) for name, value in options.items() for word in ("--" + name, value)]
    server = harness.Kvstash(*ca.options(port, "old"), *words, workers=1)
    server.open_connection = lambda **more: harness.Connection(path=options["unixsocket"], **more)
    with server:
        ping = "--tls-ciphers", ciphers[0], "ping"  # OpenSSL's default list may lack DHE
        assert ca.cli(port, *ping, client=None) == "PONG" and ca.cli(port, *ping) == "PONG"
        context = ca.context()
        context.set_ciphers(":".join(reversed(ciphers)))
        with tls_parts.Connection(port, context) as c:
            assert c.command("PING") == "PONG"
            assert c.sock.cipher()[:2] == (ciphers[0], "TLSv1.2")
        other = tls_parts.Authority(ca.path("other-ca"))
        other.issue("stranger")
        context.load_cert_chain(other.path("stranger.crt"), other.path("stranger.key"))
        try:
            with tls_parts.Connection(port, context) as c:
                raise AssertionError("a stranger is served: %r" % c.command("PING"))
        except OSError:
            pass


def a_directory_as_openssl_reads_it(ca):
    """Files without a last line end, and the link of a certificate that was removed."""
    trusted, port = ca.path("several"), harness.free_port()
    os.mkdir(trusted)
    signers = [tls_parts.Authority(ca.path("signer-%d" % n)) for n in range(3)]

    def copy_stripped(signer, path):
        with open(signer.path("ca.crt"), "rb") as f, open(path, "wb") as to:
            to.write(f.read().strip())
        signer.issue("client")

    copy_stripped(signers[0], ca.path("bare.crt"))
    for n, signer in enumerate(signers[1:]):
        copy_stripped(signer, "%s/%d.crt" % (trusted, n))
    tls_parts.openssl("rehash " + trusted)
    os.symlink("removed.crt", trusted + "/00000000.0")
    files = "--tls-ca-cert-file", ca.path("bare.crt"), "--tls-ca-cert-dir", trusted
    with harness.Kvstash(*ca.options(port), *files, workers=1):
        for signer in signers:
            context = ca.context()
            context.load_cert_chain(signer.path("client.crt"), signer.path("client.key"))
            with tls_parts.Connection(port, context) as c:
                assert c.command("PING") == "PONG"


def refused(ca):
    """One sentence says what to mend."""
    ca.issue("other")
    encrypted = ca.path("locked.key")
    lock = "pkey -in %s -aes256 -passout pass:secret -out %s"
    tls_parts.openssl(lock % (ca.path("server.key"), encrypted))
    good = ca.options(1)

    def said(*changed, environment=None):
        done = subprocess.run(
            [harness.KVSTASH, *good, *changed, "--test-config"],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=dict(os.environ, **(environment or {})),
            timeout=harness.START_S,
            check=False,
        )
        return done.returncode, done.stdout.decode()

    assert said()[0] == 0, said()
    assert said("--tls-key-file", encrypted, "--tls-key-file-pass", "secret")[0] == 0
    for changed, why in (
        (
            ["--tls-key-file", ca.path("other.key")],
            "--tls-key-file: tls-key-file '%s' does not match the certificate"
            % ca.path("other.key"),
        ),
        (["--tls-key-file", encrypted], "is encrypted, and no password is set for it"),
        (
            ["--tls-key-file", encrypted, "--tls-key-file-pass", "wrong"],
            "cannot be decrypted with the given password",
        ),
        (
            ["--tls-cert-file", ca.path("none.crt")],
            "cannot be read by the server (user %d): No such file" % os.geteuid(),
        ),
        (["--tls-cert-file", ca.path("server.key")], "has no certificate in PEM format"),
        (["--tls-cert-file", "/dev/zero"], "it is not a regular file"),
        (["--tls-cert-file", ""], "required because there is a tls-port"),
        (
            ["--tls-ca-cert-file", ""],
            "set one to verify client certificates, or set tls-auth-clients to no",
        ),
        (["--tls-ca-cert-dir", ca.dir], "run openssl rehash on it"),
        (["--tls-protocols", "TLSv1.2 SSLv3"], "allowed: TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3"),
        (
            ["--tls-ciphers", "none-such"],
            "--tls-ciphers: tls-ciphers 'none-such' has no cipher that OpenSSL knows",
        ),
        (["--tls-ciphersuites", "none-such"], "has a cipher suite that OpenSSL does not know"),
        (["--tls-dh-params-file", ca.path("ca.crt")], "has no Diffie-Hellman parameters"),
        (["--port", "1"], "port and tls-port are both 1"),
    ):
        status, text = said(*changed)
        assert status == 1 and why in text and text.count("\n") == 1, (changed, text)


def main():
    port = harness.free_port()
    with harness.Kvstash("--tls-port", "0") as plain:
        ca = tls_parts.Authority(os.path.join(plain.dir, "ca"))
        ca.issue("server")
        ca.issue("client")
        with harness.Kvstash(*ca.options(port)) as server:
            silent = [socket.create_connection(("127.0.0.1", port)) for _ in range(200)]
            for s in silent[2:]:
                s.sendall(b"\x16\x03\x01\x02\x00\x01")
            real_clients(server, port, ca)
            own_programs(server, port, ca)
            bytes_in_pieces(port, ca)
            blocked_and_pushed(server, port, ca)
            lists(server, port, ca)
            with harness.settings({"worker-balance": "even"}, server):  # they stay where they begin
                resumed(port, ca)
            strangers(server, port, ca)
            nonsense(server, port, ca)
            silent_stay_until_timeout(server, ca, silent)
        a_snapshot_is_cut_off(ca)
        alone(ca)
        a_directory_as_openssl_reads_it(ca)
        refused(ca)


harness.run(main)

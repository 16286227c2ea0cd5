"""host.py - a machine with its own address, disk, /dev/shm and boot id, and how it can fail.

Each method changes only this machine, so each machine can have a thread that makes it fail.
"""
import contextlib
import glob
import os
import signal
import subprocess
import time
import uuid

import harness
import machines
from disk import Disk, run

ENTER = ('mount --bind "$0/shm" /dev/shm && '
         'mount --bind "$0/boot_id" /proc/sys/kernel/random/boot_id && exec "$@"')


class Host:
    def __init__(self, network, number):
        self.network, self.number, self.name = network, number, "host%d" % number
        self.address, self.folder = "%s.%d" % (network.subnet, number), "/run/" + self.name
        self.disk = Disk(self.folder + "/disk")
        self.place = None  # its network namespace, while it has power
        self.rate = None  # of its link, as tc writes it
        self.losses = []  # (time, "power" or "disk")
        self.log_path = self.name + ".log"
        os.mkdir(self.folder + "/shm")

    def __repr__(self):
        return self.name

    def boot(self):
        """Returns whether the disk is new."""
        self.place = machines.Machine(self.network, self.number)
        # The other machines remember the hardware address.
        self.execute("ip", "link", "set", "eth0", "address", "02:00:00:00:00:%02x" % self.number)
        if self.rate:
            self.execute(*"tc qdisc add dev eth0 root tbf burst 32k latency 50ms rate".split(),
                         self.rate)
        run("mount", "-t", "tmpfs", "shm", self.folder + "/shm")
        with open(self.folder + "/boot_id", "w", encoding="ascii") as f:
            print(uuid.uuid4(), file=f)
        return self.disk.mount()

    def execute(self, *words):
        if self.place:
            run("nsenter", "--net=/run/netns/" + self.place.name, *words)

    def spawn(self, *words):
        with open(self.log_path, "ab") as log:
            process = subprocess.Popen([*self.place.enter, "sh", "-c", ENTER, self.folder, *words],
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       start_new_session=True)  # as a service manager does
        harness.wait_for("the process is on its machine",
                         lambda: process.pid in self.pids() or process.poll() is not None)
        return process

    def pids(self):
        if not self.place:
            return []
        own, found = os.stat("/run/netns/" + self.place.name), []
        for path in glob.glob("/proc/[0-9]*"):
            with contextlib.suppress(OSError):  # it has ended
                if os.path.samestat(os.stat(path + "/ns/net"), own):
                    found.append(int(os.path.basename(path)))
        return found

    def _for_each_process(self, action):
        pids = self.pids()
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                action(pid)
        return pids

    def _signal(self, number):
        return self._for_each_process(lambda pid: os.kill(pid, number))

    def freeze(self):
        self._for_each_process(harness.suspend)

    def thaw(self):
        self._signal(signal.SIGCONT)

    def kill(self):
        """All processes at once. The region and the page cache stay."""
        self._signal(signal.SIGSTOP)
        harness.wait_for("all processes are dead", lambda: not self._signal(signal.SIGKILL))

    def power_off(self):
        """The other machines see no connection close."""
        if not self.place:
            return
        self._signal(signal.SIGSTOP)
        self.disk.cut_power()
        machines.ip("-n", self.network.name, "link", "del", self.place.cable)
        self.kill()
        machines.ip("netns", "del", self.place.name)
        self.place = None
        self.disk.unmount()
        run("umount", "--lazy", self.folder + "/shm")
        self.losses.append((time.time(), "power"))

    def lose_disk(self):
        self.power_off()
        self.disk.replace()
        self.losses.append((time.time(), "disk"))

    def cut(self, *others):
        """Drops all packets from and to these machines. Clients still reach this one."""
        addresses = ",".join(other.address for other in others if other is not self)
        self.execute("iptables", "-A", "INPUT", "-s", addresses, "-j", "DROP")
        self.execute("iptables", "-A", "OUTPUT", "-d", addresses, "-j", "DROP")

    def stall(self, port):
        """The connection with this local port receives nothing but a reset."""
        self.execute("iptables", "-A", "INPUT", "-p", "tcp", "--dport", port,
                     "!", "--tcp-flags", "RST", "RST", "-j", "DROP")

    def reconnect(self):
        """Ends each cut and stall. A power cut does that too."""
        self.execute("iptables", "-F")

"""Machines for nodes, on this one: each has an address and a disk of its own, so that it can be cut off, filled and
wiped.

They are namespaces of Linux. Making them needs root, and the command `ip`.
"""

import collections
import contextlib
import ctypes
import fcntl
import os
import pathlib
import select
import shutil
import signal
import struct
import subprocess
import threading
import time

import pytest

DISK_BYTES = 4 << 30  # memory is taken only for what is written
CLONE_NEWNET = 0x40000000
NOBODY = "02:00:00:00:00:ff"  # a hardware address that no machine has
NEAR, FAR = "10.118.0.1", "10.118.0.2"  # in distant_network()
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000


class Namespaces:
    """Exist as long as a process in them."""

    def __init__(self, script, *kinds):
        command = [
            "unshare",
            *kinds,
            "--propagation",
            "private",
            "sh",
            "-ec",
            f"{script}\necho made; exec sleep 100000",
        ]
        if "--mount" not in kinds:
            command.remove("--propagation"), command.remove("private")
        self.holder = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output = self.holder.stdout.readline().strip()
        if output != "made":
            self.close()
            pytest.skip(f"this machine cannot make namespaces with a network here: {output}")

    def run(self, script):
        done = subprocess.run(
            ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net", "sh", "-ec", script], capture_output=True, text=True
        )
        assert done.returncode == 0, done.stderr

    def close(self):
        self.holder.send_signal(signal.SIGKILL)
        self.holder.wait()
        self.holder.stdout.close()


class Machine(Namespaces):
    """`enter` is what a command begins with to run on it."""

    def __init__(self, hub, number, folder):
        self.host = f"10.117.0.{number}"
        folder.mkdir(parents=True)
        super().__init__(f"mount -t tmpfs -o size={DISK_BYTES} small '{folder}'; ip link set lo up", "--net", "--mount")
        self.enter = [
            "nsenter",
            f"--target={self.holder.pid}",
            "--net",
            "--mount",
            "--root",
            "--wd",
        ]  # without --root it would leave a chroot
        hub.run(
            f"ip link add port{number} type veth peer name eth0 netns {self.holder.pid}\n"
            f"ip link set port{number} master hub up"
        )
        self.run(f"ip address add {self.host}/24 dev eth0; ip link set eth0 up")
        self.disk = pathlib.Path(f"/proc/{self.holder.pid}/root{folder}")

    def fill_disk(self):
        with open(self.disk / "lost+found", "wb", buffering=0) as ballast:  # a name that data directories ignore
            left = os.statvfs(self.disk)
            with contextlib.suppress(OSError):  # the node may have taken some of it meanwhile
                os.posix_fallocate(ballast.fileno(), 0, left.f_bavail * left.f_frsize)
            with contextlib.suppress(OSError):
                while ballast.write(b"x" * 4096):
                    pass

    def empty_disk(self):
        """Removes what fill_disk() has written."""
        (self.disk / "lost+found").unlink()

    def wipe_disk(self):
        for entry in self.disk.iterdir():
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()

    @contextlib.contextmanager
    def slow_link(self, mbit):
        """Until the end of the block, it sends only so much to all other machines together, with a queue of 100 ms."""
        self.run(
            "tc qdisc add dev eth0 root handle 1: htb\n"
            f"tc class add dev eth0 parent 1: classid 1:1 htb rate {mbit}mbit quantum 1514\n"
            f"tc qdisc add dev eth0 parent 1:1 bfifo limit {max(mbit * 12_500, 100_000)}\n"
            "tc filter add dev eth0 parent 1: protocol ip u32 match ip dst 10.117.0.0/25 flowid 1:1"
        )
        try:
            yield
        finally:
            self.run("tc qdisc del dev eth0 root")

    def cut(self, other, is_one_way=False):
        """What the machines send to each other, or only what this one sends, gets lost until the end of the block."""
        return contextlib.closing(Cut([(self, other)] if is_one_way else [(self, other), (other, self)]))


class Cut:
    def __init__(self, pairs):
        self.pairs = pairs
        for here, there in self.pairs:
            here.run(f"ip neighbour replace {there.host} lladdr {NOBODY} dev eth0 nud permanent")

    def close(self):
        for here, there in self.pairs:
            here.run(f"ip neighbour del {there.host} dev eth0")


@contextlib.contextmanager
def machines(folder, count):
    """Number -> machine.

    Threads that begin within the block reach them by their addresses, as do clients of libraries.
    """
    if shutil.which("ip") is None:
        pytest.skip("ip is not installed")
    with contextlib.ExitStack() as stack:
        hub = Namespaces(
            "ip link set lo up; ip link add hub type bridge; ip link set hub up; "
            "ip address add 10.117.0.254/24 dev hub",
            "--net",
        )
        stack.callback(hub.close)
        made = {}
        for number in range(1, count + 1):
            made[number] = Machine(hub, number, folder / str(number))
            stack.callback(made[number].close)
        stack.enter_context(network_of(hub.holder.pid))
        yield made


@contextlib.contextmanager
def distant_network(round_trip_seconds):
    """Within the block, a process that listens at NEAR is also reached at FAR, with this round trip.

    Every packet is delayed, also those of TCP's handshake. A TUN device does that, because not every kernel has netem.
    """
    if shutil.which("ip") is None or not os.access("/dev/net/tun", os.W_OK):
        pytest.skip("ip or /dev/net/tun is missing")
    script = f"ip link set lo up; ip tuntap add far mode tun; ip address add {NEAR}/24 dev far; ip link set far up"
    has_ended = threading.Event()

    def reflect(device):
        packets = collections.deque()
        while not has_ended.is_set():
            wait = packets[0][0] - time.monotonic() if packets else 0.1
            if wait <= 0:
                device.write(packets.popleft()[1])
            elif select.select([device], [], [], wait)[0] and (packet := device.read(2048))[0] >> 4 == 4:
                # Swapping the two addresses of IPv4 changes no checksum.
                swapped = packet[:12] + packet[16:20] + packet[12:16] + packet[20:]
                packets.append((time.monotonic() + round_trip_seconds / 2, swapped))

    with (
        contextlib.closing(Namespaces(script, "--net")) as network,
        network_of(network.holder.pid),
        open("/dev/net/tun", "r+b", buffering=0) as device,
    ):
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"far", IFF_TUN | IFF_NO_PI))
        thread = threading.Thread(target=reflect, args=(device,))
        thread.start()
        try:
            yield
        finally:
            has_ended.set()
            thread.join()


@contextlib.contextmanager
def network_of(process):
    set_namespace = ctypes.CDLL(None, use_errno=True).setns
    with open("/proc/thread-self/ns/net") as before, open(f"/proc/{process}/ns/net") as there:
        assert set_namespace(there.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
        try:
            yield
        finally:
            assert set_namespace(before.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())

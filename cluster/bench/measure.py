"""How a scenario is measured: windows that alternate between the peers, a warm-up, and what the processes used."""

import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import time

from peers import BENCH_PROGRAMS, BenchError

COMPILING_MAX = 0.1  # cores that the JIT compilers of a warm JVM use
GAIN_MAX = 1.05  # the rate is steady when the last two windows are not better than all earlier ones by more


@dataclasses.dataclass(frozen=True)
class Effort:
    rounds_min: int = 3
    rounds_max: int = 7
    rounds_seconds: float = 6  # of a scenario; after this time, no round begins but those of the minimum
    warm_up_seconds: float = 10  # the same for a scenario's warm-up
    first_warm_up_seconds: float = 40  # the same for each new JVM
    scale: float = 1  # of each window's time and size

    @property
    def seconds(self):
        return 0.5 * self.scale

    @property
    def size_max(self):
        """Of all replicas together. It fits into the page cache, so no window waits for a write-back."""
        return int((1 << 30) * self.scale)


def cpu_seconds(pid):
    """Of all threads that the process has or had. The clock's id is what clock_getcpuclockid() returns."""
    return time.clock_gettime(~pid << 3 | 2)


def idle_cores(pids, seconds):
    """Sleeps, and returns how many cores the processes have used meanwhile."""
    used, began = sum(map(cpu_seconds, pids)), time.monotonic()
    time.sleep(seconds)
    return (sum(map(cpu_seconds, pids)) - used) / (time.monotonic() - began)


def threads(pids):
    """Thread id -> (name, seconds on a core, seconds of waiting for one)."""
    found = {}
    for task in (task for pid in pids for task in pathlib.Path(f"/proc/{pid}/task").iterdir()):
        try:
            running, waiting, _ = (task / "schedstat").read_text().split()
            found[task.name] = ((task / "comm").read_text(), int(running) / 1e9, int(waiting) / 1e9)
        except FileNotFoundError, ProcessLookupError:
            pass  # the thread has just ended
    return found


def is_compiler(thread_name):
    return "CompilerThre" in thread_name


def resident_mb(pids, field="VmRSS"):
    """The field VmHWM is the peak."""
    statuses = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in pids]
    return sum(int(re.search(rf"{field}:\s+(\d+)", status)[1]) for status in statuses) * 1024 / 1e6


def disk_read_size(pids):
    """The bytes that the processes have not found in the page cache."""
    return sum(int(re.search(r"read_bytes: (\d+)", pathlib.Path(f"/proc/{pid}/io").read_text())[1]) for pid in pids)


def write_back(paths, evicts):
    """Syncs the files. Only then can the kernel drop them from the page cache."""
    for path in paths:
        with open(path) as file:
            os.fdatasync(file)
            if evicts:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def await_exit(process, seconds):
    """Returns the peak memory in MB, as last seen. That of getrusage() would include the parent's."""
    peak_mb, end = 0, time.monotonic() + seconds
    while process.poll() is None:
        with contextlib.suppress(TypeError, ProcessLookupError):  # a process that is ending has no memory
            peak_mb = resident_mb([process.pid], "VmHWM")
        if time.monotonic() > end:
            process.kill()
            process.wait()
            raise BenchError(f"a process has not ended after {seconds} s")
        time.sleep(0.02)
    return peak_mb


def machine_seconds():
    """What all cores have spent on work, and what the hypervisor has taken from them."""
    ticks = [int(word) / os.sysconf("SC_CLK_TCK") for word in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    user, nice, system, _, _, interrupts, soft_interrupts, stolen = ticks
    return user + nice + system + interrupts + soft_interrupts, stolen


class Usage:
    """What processes use from now on."""

    def __init__(self, pids):
        self.pids = pids
        self.threads = threads(pids)
        self.cpu_seconds = sum(map(cpu_seconds, pids))
        _, self.stolen = machine_seconds()
        self.began = time.monotonic()

    def figures(self):
        seconds = time.monotonic() - self.began
        cpu = sum(map(cpu_seconds, self.pids)) - self.cpu_seconds
        waiting = compiling = 0
        for id, (name, running, waited) in threads(self.pids).items():
            _, ran_before, waited_before = self.threads.get(id, (name, 0, 0))
            waiting += waited - waited_before
            if is_compiler(name):
                compiling += running - ran_before
        return {
            "processes": len(self.pids),
            "cpu_seconds": cpu,
            "waiting_threads": waiting / seconds,
            "compiling_cores": compiling / seconds,
            "stolen_share": (machine_seconds()[1] - self.stolen) / seconds / os.cpu_count(),
        }


class SlowCores:
    """Gives each busy thread of the processes a part of a core, so that a few cores act as many slow ones.

    The kernel admits only as many such threads as the cores can serve, and a JVM has a hundred. So a thread gets its
    cap when it has used half of it. `busiest_percent` shows whether that has held back all of them.

    A thread keeps its cap until it ends. Linux leaks the reservation of a thread that leaves the policy while it
    sleeps, and a thread that returns to the policy may never run again.
    """

    PERIOD_NS = 10_000_000
    SCHED_DEADLINE = 6
    THREADS_MAX = 8  # for each process, so that one broker leaves reservations to the others

    def __init__(self, pids, percent):
        self.pids, self.percent, self.capped_count = pids, percent, 0
        self.first_seen = {id: (ran, time.monotonic()) for id, (_, ran, _) in threads(pids).items()}

    @classmethod
    def are_allowed(cls):
        return bool(shutil.which("chrt")) and cls([], 1).cap("0", "true")

    def cap(self, *target):
        """Returns whether the kernel admits it. A thread that a capped one starts has no cap."""
        times = ["-T", str(self.PERIOD_NS * self.percent // 100), "-P", str(self.PERIOD_NS), "-D", str(self.PERIOD_NS)]
        return subprocess.run(["chrt", "--reset-on-fork", "-d", *times, *target], capture_output=True).returncode == 0

    def is_capped(self, id):
        with contextlib.suppress(ProcessLookupError):
            return os.sched_getscheduler(int(id)) & ~os.SCHED_RESET_ON_FORK == self.SCHED_DEADLINE
        return False

    def follow(self, seconds):
        """Sleeps, and meanwhile caps the threads that become busy, the busiest first."""
        for _ in range(8):
            time.sleep(seconds / 8)
            now, shares = time.monotonic(), {}
            for id, (name, ran, _) in threads(self.pids).items():
                before, since = self.first_seen.setdefault(id, (0, now - seconds / 8))
                shares[id] = 0 if is_compiler(name) else (ran - before) / (now - since) * 100
            free = sorted((id for id in shares if not self.is_capped(id)), key=shares.get, reverse=True)
            self.capped_count = len(shares) - len(free)
            for id in free[: max(0, self.THREADS_MAX * len(self.pids) - self.capped_count)]:
                if shares[id] > self.percent / 2:
                    self.cap("-p", "0", id)

    def measure(self, seconds):
        """Like follow(), and returns what the processes have used."""
        usage, (busy, _) = Usage(self.pids), machine_seconds()
        self.follow(seconds)
        ran = {
            id: after - usage.threads.get(id, (name, 0))[1]
            for id, (name, after, _) in threads(self.pids).items()
            if not is_compiler(name)
        }
        seconds, figures = time.monotonic() - usage.began, usage.figures()
        del figures["waiting_threads"]  # a capped thread waits on purpose
        return figures | {
            "main_threads_seconds": sum(ran[str(pid)] for pid in self.pids),
            "capped_threads": self.capped_count,
            "busiest_percent": max(ran.values()) / seconds * 100,
            "machine_percent": (machine_seconds()[0] - busy) / seconds / os.cpu_count() * 100,
        }


def recycle_memory(folder, size):
    """Writes and removes a file.

    A virtual machine returns free pages to its host within seconds, and their next use costs more than a broker's work.
    A broker in steady state reuses the pages of deleted segments, and after this call so does a window.
    """
    block = bytes(1 << 20)
    with tempfile.TemporaryFile(dir=folder, buffering=0) as file:
        for _ in range(size >> 20):
            file.write(block)


def start_load(topic, mode, **options):
    """bench_load, when it is ready."""
    command = [BENCH_PROGRAMS / "bench_load", mode, "--topic", topic.name, "--ports", ",".join(map(str, topic.ports))]
    for name, value in options.items():
        command += [
            f"--{name.replace('_', '-')}={argument}" for argument in (value if isinstance(value, list) else [value])
        ]
    load = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    if load.stdout.readline() != "ready\n":
        raise BenchError(f"bench_load {mode}: {load.communicate()[1]}")
    return load


def begin_load(load):
    """Begins the window without waiting for it. Some modes end theirs with finish_load()."""
    print(file=load.stdin, flush=True)


def finish_load(load):
    """Runs the window, and returns its figures."""
    printed, errors = load.communicate("\n")
    if load.returncode != 0:
        raise BenchError(f"bench_load {load.args[1]}: {errors}")
    return json.loads(printed)


def is_steady(samples):
    rates = [sample["records"] / sample["cpu_seconds"] for sample in samples]
    is_compiled = samples[-1]["compiling_cores"] < COMPILING_MAX
    return len(rates) >= 3 and is_compiled and max(rates[-2:]) < GAIN_MAX * max(rates[:-2])


def warm_up(peer, window, seconds):
    """Gives a JVM as many windows as make it steady."""
    samples, end = [window(peer)], time.monotonic() + seconds
    while not is_steady(samples) and time.monotonic() < end:
        samples.append(window(peer))
    return {"steady": is_steady(samples), "samples": samples}


def alternate(peers, window, effort):
    """Name -> samples. Each round begins with another peer, so that a drift of the machine affects all alike."""
    samples = {peer.name: [] for peer in peers}
    end = time.monotonic() + effort.rounds_seconds
    for round in range(effort.rounds_max):
        if round >= effort.rounds_min and time.monotonic() > end:
            break
        first = round % len(peers)
        for peer in peers[first:] + peers[:first]:
            samples[peer.name].append(window(peer))
    return samples

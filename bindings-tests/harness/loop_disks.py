"""Disks whose power can be cut: each is an ext4 file system on a loop device. Making them needs root.

A file system that is shut down without a flush keeps only what had reached its device. The loop device keeps every
write that it has got, so only the simulated disk tears and reorders writes.
"""

import contextlib
import fcntl
import os
import shutil
import struct
import subprocess
import uuid

import pytest

FS_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587D, 2


class LoopDisk:
    """A file system at `folder` that only the programs started with `enter` can see.

    Another test's mount namespace would copy a mount that all can see, and keep it alive after `umount`.
    """

    def __init__(self, folder):
        self.folder, self.image = folder, folder.with_suffix(".image")
        folder.mkdir()
        command = ["unshare", "--mount", "--propagation", "private", "sh", "-c", "echo ready && exec cat"]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        self.holder = subprocess.Popen(command, text=True, **pipes)
        self.enter = ["nsenter", f"--target={self.holder.pid}", "--mount", "--root", "--wd"]

    def create(self):
        """Skips the test if this machine has no such disks."""
        if (said := self.holder.stdout.readline().strip()) != "ready":
            pytest.skip(f"this machine cannot make a mount namespace, which needs root: {said}")
        if not shutil.which("mkfs.ext4"):
            pytest.skip("this machine cannot make a file system: it has no mkfs.ext4")
        self.run("truncate", "--size=2G", self.image)
        self.run("mkfs.ext4", "-q", "-b", "4096", "-E", "lazy_journal_init=1", self.image)
        try:
            self.mount()
            self.cut_power()
        except OSError as error:
            pytest.skip(f"this machine cannot mount and shut down a file system on a loop device: {error}")
        self.remount()

    def run(self, *command):
        done = subprocess.run([*self.enter, *command], capture_output=True, text=True, timeout=60)
        if done.returncode != 0:
            raise OSError(done.stderr.strip())

    def mount(self):
        self.run("mount", "-o", "loop,noinit_itable", self.image, self.folder)

    def remount(self):
        self.run("umount", self.folder)
        self.mount()

    def cut_power(self):
        root = os.open(f"/proc/{self.holder.pid}/root{self.folder}", os.O_RDONLY)
        try:
            fcntl.ioctl(root, FS_IOC_SHUTDOWN, struct.pack("I", NOLOGFLUSH))
        finally:
            os.close(root)

    def reboot(self):
        """Remounts, and shows the programs another boot id. By that a node tells a power cut from a kill."""
        self.remount()
        boot_id = self.folder.with_suffix(".boot_id")
        is_mounted = boot_id.exists()
        boot_id.write_text(f"{uuid.uuid4()}\n")
        if not is_mounted:
            self.run("mount", "--bind", boot_id, "/proc/sys/kernel/random/boot_id")

    def close(self):
        """The mount and its loop device end with the last process of the namespace."""
        self.holder.communicate()
        self.image.unlink(missing_ok=True)


@contextlib.contextmanager
def loop_disks(folder):
    """One for each of three nodes."""
    with contextlib.ExitStack() as stack:
        made = [stack.enter_context(contextlib.closing(LoopDisk(folder / f"disk{id}"))) for id in (1, 2, 3)]
        for disk in made:
            disk.create()
        yield made

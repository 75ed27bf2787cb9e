"""Small disks: in memory, or with a real file system whose power can be cut. Needs root."""

import fcntl
import os
import struct
import subprocess

FS_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2


def mount(test, directory, size, options=""):
    """Creates `directory` as a disk of `size` bytes, which ends with the test, and returns it."""
    os.mkdir(directory)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},{options}", "tmpfs", directory],
                   check=True)
    test.addCleanup(subprocess.run, ["umount", "--lazy", directory], check=False)
    return directory


class ImageDisk:
    """Creates `directory` as a file system of the type `kind` in a file. It ends with the test."""

    def __init__(self, test, directory, kind, size):
        self.directory = directory
        self.image = f"{directory}.image"
        with open(self.image, "wb") as file:
            file.truncate(size)
        subprocess.run([f"mkfs.{kind}", "-q", self.image], check=True)
        os.mkdir(directory)
        self._mount()
        test.addCleanup(subprocess.run, ["umount", "--lazy", directory], check=False)

    def _mount(self):
        subprocess.run(["mount", "-o", "loop", self.image, self.directory], check=True)

    def cut_power(self):
        """From now on all calls fail. Data and journal entries that were not synced are lost."""
        descriptor = os.open(self.directory, os.O_RDONLY)
        try:
            fcntl.ioctl(descriptor, FS_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(descriptor)

    def power_on(self):
        """Recovers the file system, with an empty page cache. No file of it may be open."""
        subprocess.run(["umount", self.directory], check=True)
        self._mount()

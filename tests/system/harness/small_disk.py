"""Small disks in memory. Needs root."""

import os
import subprocess


def mount(test, directory, size):
    """Creates `directory` as a disk of `size` bytes, which ends with the test, and returns it."""
    os.mkdir(directory)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", directory], check=True)
    test.addCleanup(subprocess.run, ["umount", "--lazy", directory], check=False)
    return directory

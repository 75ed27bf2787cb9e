"""Importing this restarts the program in Debian's Python, which has the packages of tools/setup.

The Python client is then imported from the checkout.
"""

import os
import sys

from harness.programs import REPOSITORY

PYTHON = "/usr/bin/python3"
CLIENT = os.path.join(REPOSITORY, "client", "python")

if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.orig_argv[1:]])
sys.path.insert(0, CLIENT)

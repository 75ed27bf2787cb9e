"""Importing this restarts the program in the Python that has the packages of tools/setup.

The Python client is then imported from the checkout.
"""

import os
import sys

from harness.programs import PYTHON, REPOSITORY

CLIENT = os.path.join(REPOSITORY, "client", "python")

if sys.executable != PYTHON:
    os.execv(PYTHON, [PYTHON, *sys.orig_argv[1:]])
sys.path.insert(0, CLIENT)

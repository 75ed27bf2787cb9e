"""Lets writers finish when their process ends.

Workers of multiprocessing, Celery, and socketserver end by `os._exit`, which skips `atexit`, so
this module wraps that function. A `multiprocessing.Pool` ends its workers by SIGTERM."""

import _thread
import atexit
import contextlib
import ctypes
import multiprocessing
import multiprocessing.util
import os
import signal
import sys
import threading
from collections.abc import Callable
from typing import NoReturn

from ._process import PerProcess

Finisher = Callable[[bool], None]  # takes whether to hurry; two threads may call it at once

finishers: PerProcess[set[Finisher]] = PerProcess(set)
has_begun = PerProcess(threading.Event)

_is_installed = False
_wakeup_fd = -1


def report(message: str) -> None:
    """Prints an error that no caller can catch."""
    with contextlib.suppress(Exception):
        sys.stderr.write(f"carillon: {message}\n")
        sys.stderr.flush()


def install() -> None:
    """Makes sure that the end of this process and of its children calls their `finishers`."""
    global _is_installed
    _catch_sigterm()
    if _is_installed:
        return
    _is_installed = True
    exit_at_once = os._exit

    def finish_and_exit(status: int) -> NoReturn:
        try:
            _finish()
        finally:
            exit_at_once(status)

    os._exit = finish_and_exit
    multiprocessing.util.register_after_fork(finishers, lambda _: _catch_sigterm())
    if hasattr(os, "register_at_fork"):
        os.register_at_fork(after_in_child=_release_sigterm)


@atexit.register
def _finish(hurries: bool = False) -> None:
    has_begun.get().set()
    for finisher in list(finishers.get()):
        try:
            finisher(hurries)
        except SystemExit:  # of a signal handler: Celery also signals a worker that is ending
            finisher(True)


def _terminate(*_: object) -> None:
    try:
        _finish(hurries=True)
    finally:
        ctypes.CDLL(None).signal(signal.SIGTERM, None)  # SIG_DFL, from any thread
        os.kill(os.getpid(), signal.SIGTERM)


def _watch_signals(pipe: int) -> None:
    """Python runs no signal handler while the main thread is in C code."""
    with contextlib.suppress(OSError):
        while signals := os.read(pipe, 64):
            if signal.SIGTERM in signals and signal.getsignal(signal.SIGTERM) is _terminate:
                _terminate()


def _catch_sigterm() -> None:
    """Acts only in a worker of multiprocessing that has no handler of its own."""
    global _wakeup_fd
    is_importing = getattr(multiprocessing.current_process(), "_inheriting", False)  # "spawn"
    is_worker = os.name == "posix" and (is_importing or multiprocessing.parent_process())
    if not is_worker or signal.getsignal(signal.SIGTERM) != signal.SIG_DFL:
        return
    try:
        signal.signal(signal.SIGTERM, _terminate)
    except ValueError:
        return  # only the main thread can set a handler
    previous = signal.set_wakeup_fd(-1)
    if previous != -1 or {"gevent.monkey", "eventlet"} & sys.modules.keys():
        signal.set_wakeup_fd(previous)  # an event loop wakes the main thread
        return
    pipe, _wakeup_fd = os.pipe()
    os.set_blocking(_wakeup_fd, False)
    signal.set_wakeup_fd(_wakeup_fd)
    _thread.start_new_thread(_watch_signals, (pipe,))


def _release_sigterm() -> None:
    """The signals of a worker's child must not reach the worker."""
    global _wakeup_fd
    if signal.getsignal(signal.SIGTERM) is _terminate:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
    if _wakeup_fd != -1 and (other := signal.set_wakeup_fd(-1)) != _wakeup_fd:
        signal.set_wakeup_fd(other)
    _wakeup_fd = -1

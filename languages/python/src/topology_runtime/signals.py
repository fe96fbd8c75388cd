"""Receives SIGTERM and SIGINT through a socket, because Python's handlers wait for native code on the main thread."""

import os
import signal
import socket
import threading
from collections.abc import Iterator

_SIGNALS = (signal.SIGTERM, signal.SIGINT)


def intercept() -> Iterator[None]:
    """Replaces the handlers. The result blocks until the next signal, on any thread."""
    receiver, sender = socket.socketpair()
    receiver.setblocking(True)
    sender.setblocking(False)
    signal.set_wakeup_fd(sender.detach(), warn_on_full_buffer=False)
    previous = {number: signal.signal(number, lambda *_: None) for number in _SIGNALS}
    forking = threading.local()

    def block() -> None:
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)

    def restore() -> None:
        if previous:
            signal.set_wakeup_fd(-1)
        while previous:
            signal.signal(*previous.popitem())
        unblock()

    def receive() -> Iterator[None]:
        while numbers := receiver.recv(4096):
            if any(number in _SIGNALS for number in numbers):
                yield

    # A child shares the socket, so its signals would stop this process. They stay blocked until it has its own
    # handlers: a `multiprocessing.Pool` may terminate a child that has not run yet.
    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=restore)
    return receive()

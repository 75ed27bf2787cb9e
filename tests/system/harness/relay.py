"""Late links: what reaches a node by its advertised port comes to it, and its answers go back,
after a random time. In order, as on a network that is long and not broken. TCP and UDP on loopback.

A process of its own, told by lines: `add PORT TARGET`, `delay PORT LOW HIGH` (seconds, one way),
`cut PORT 1` or `0`, `swallow PORT 1` or `0`, `narrow PORT 1` or `0`, `forget PORT`, and
`bytes PORT`.
"""

import asyncio
import collections
import random
import subprocess
import sys

from harness import process

CHUNK = 1 << 18
NARROW_BYTES = 16_000  # a narrow link loses a larger piece of a request
MAX_LATE_BYTES = 1 << 24  # of one direction of a connection: then its sender waits


class Relays:
    """Held by a test: `with Relays() as relays: relays.add(7001, 8001)`."""

    def __enter__(self):
        self.process = process.spawn(sys.executable, "-m", "harness.relay", stdin=subprocess.PIPE,
                                     stdout=subprocess.PIPE, text=True)
        return self

    def __exit__(self, *_):
        process.end(self.process)

    def _tell(self, *words):
        print(*words, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer.startswith("ok"), f"the relay ended: {answer!r}"
        return answer.split()[1:]

    def add(self, port, target):
        self._tell("add", port, target)

    def delay(self, port, low, high):
        self._tell("delay", port, low, high)

    def cut(self, port, is_cut=True):
        """Breaks the TCP connections, and the new ones until the next call."""
        self._tell("cut", port, int(is_cut))

    def forget(self, port):
        """The open TCP connections swallow all bytes from now on, and stay open. New ones work."""
        self._tell("forget", port)

    def swallow(self, port, swallows=True):
        """As forget, but also for datagrams and new connections, until the next call."""
        self._tell("swallow", port, int(swallows))

    def narrow(self, port, is_narrow=True):
        """A TCP connection hangs from its first large request on, as with a wrong MTU.

        The end of the fault breaks these connections."""
        self._tell("narrow", port, int(is_narrow))

    def bytes(self, port):
        """The TCP payload so far, in both directions."""
        return int(self._tell("bytes", port)[0])


class Relay(asyncio.DatagramProtocol):
    def __init__(self, target):
        self.target = ("127.0.0.1", target)
        self.low = self.high = 0.0
        self.packets = None  # the UDP socket
        self.last = 0.0      # when the last packet is due
        self.bytes = 0
        self.is_cut = self.swallows = self.is_narrow = False
        self.writers = set()
        self.forgotten = set()

    def due(self, last):
        """When what comes now is to go on, not before what came before it."""
        now = asyncio.get_running_loop().time()
        return max(last, now + random.uniform(self.low, self.high))

    def connection_made(self, transport):
        self.packets = transport

    def datagram_received(self, data, addr):
        if self.swallows:
            return
        self.last = self.due(self.last)
        asyncio.get_running_loop().call_at(self.last, self.packets.sendto, data, self.target)

    async def accept(self, reader, writer):
        try:
            onward_reader, onward_writer = await asyncio.open_connection(*self.target)
        except OSError:
            writer.close()
            return
        self.writers |= {writer, onward_writer}
        self.cut(self.is_cut)
        self.swallow(self.swallows)
        await asyncio.gather(self.pump(reader, onward_writer, is_request=True),
                             self.pump(onward_reader, writer))
        self.writers -= {writer, onward_writer}

    def cut(self, is_cut):
        self.is_cut = is_cut
        for writer in self.writers if is_cut else ():
            writer.transport.abort()

    def swallow(self, swallows):
        self.swallows = swallows
        if swallows:
            self.forgotten |= self.writers

    def narrow(self, is_narrow):
        self.is_narrow = is_narrow
        for writer in () if is_narrow else self.forgotten:
            writer.transport.abort()

    async def pump(self, reader, writer, is_request=False):
        late = collections.deque()
        state = {"bytes": 0}
        came, went = asyncio.Event(), asyncio.Event()
        sending = asyncio.create_task(self.send(late, state, came, went, writer))
        due = 0.0
        data = b"begin"
        while data and not sending.done():
            try:
                data = await reader.read(CHUNK)
            except OSError:
                data = b""
            self.bytes += len(data)
            if is_request and self.is_narrow and len(data) > NARROW_BYTES:
                self.forgotten.add(writer)
            due = self.due(due)
            late.append((due, data))
            state["bytes"] += len(data)
            came.set()
            while state["bytes"] > MAX_LATE_BYTES and not sending.done():
                went.clear()
                await went.wait()
        await sending

    async def send(self, late, state, came, went, writer):
        loop = asyncio.get_running_loop()
        data = b"begin"
        try:
            while data:
                while not late:
                    came.clear()
                    await came.wait()
                due, data = late.popleft()
                await asyncio.sleep(max(0.0, due - loop.time()))
                if data and writer not in self.forgotten:
                    writer.write(data)
                    await writer.drain()
                state["bytes"] -= len(data)
                went.set()
        except OSError:
            pass
        went.set()
        if writer not in self.forgotten:
            writer.close()


async def serve():
    loop = asyncio.get_running_loop()
    commands = asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(commands), sys.stdin)
    relays = {}
    while line := (await commands.readline()).decode().split():
        if line[0] == "add":
            port = int(line[1])
            relay = relays[port] = Relay(int(line[2]))
            await loop.create_datagram_endpoint(lambda: relay, ("127.0.0.1", port))
            await asyncio.start_server(relay.accept, "127.0.0.1", port)
        elif line[0] == "delay":
            relays[int(line[1])].low, relays[int(line[1])].high = map(float, line[2:4])
        elif line[0] == "cut":
            relays[int(line[1])].cut(line[2] == "1")
        elif line[0] == "swallow":
            relays[int(line[1])].swallow(line[2] == "1")
        elif line[0] == "narrow":
            relays[int(line[1])].narrow(line[2] == "1")
        elif line[0] == "forget":
            relays[int(line[1])].forgotten |= relays[int(line[1])].writers
        print("ok", relays[int(line[1])].bytes, flush=True)


if __name__ == "__main__":
    asyncio.run(serve())

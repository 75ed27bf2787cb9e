#!/usr/bin/env python3
"""The main job on three servers of NATS JetStream, to compare with `carillon bench steady`.

    tests/bench/nats_job.py [--program nats-server] [--seconds 30] [--megabytes 28] [--tls]

Its readers follow the stream, so compare it with `--beside blobs --follow complete --chunks 0`.

One stream has file storage and three replicas. Each choice is the cheap one for NATS:

* The writer publishes the 200 chunks of a second at once, to the stream's leader.
* Each reader has a push consumer in memory, without acknowledgements or replicas, and connects to
  the server that runs it. So no message takes an extra hop.
* The servers keep their default of a sync every two minutes, unless --sync is given. Carillon
  syncs before it acknowledges.
* The servers do not look into a message. Carillon parses each event.
"""

import argparse
import contextlib
import json
import os
import shutil
import socket
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import ports, process

CHUNKS = 200  # of a second
READERS = 6
PATIENCE_SECONDS = 60


class Connection:
    """A client that is subscribed to one subject, to which its answers go too."""

    tls: ssl.SSLContext | None = None  # of all connections

    def __init__(self, port: int, subject: str) -> None:
        self.subject = subject
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self.tls:
            self.socket.recv(1 << 16)  # the server greets before the handshake
            self.socket = self.tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.file = self.socket.makefile("rb")
        self.socket.sendall(f'CONNECT {{"verbose":false}}\r\nSUB {subject} 1\r\n'.encode())

    def publish(self, subject: str, data: bytes) -> None:
        head = f"PUB {subject} {self.subject} {len(data)}\r\n".encode()
        self.socket.sendall(b"".join((head, data, b"\r\n")))

    def receive(self) -> bytes:
        """The next message, with its line end."""
        while not (line := self.file.readline()).startswith(b"MSG "):
            if line.startswith(b"PING"):
                self.socket.sendall(b"PONG\r\n")
            elif not line.startswith(b"INFO"):
                raise ConnectionError(f"NATS sent {line!r}")
        return self.file.read(int(line.split()[-1]) + 2)

    def answer(self) -> Any:
        answer = json.loads(self.receive())
        if "error" in answer:
            raise ConnectionError(answer["error"])
        return answer


def create(port: int, what: str, definition: dict[str, Any]) -> int:
    """Creates a stream or a consumer once the cluster is ready, and returns its leader's port."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            connection = Connection(port, f"answer.{time.monotonic_ns()}")
            connection.socket.settimeout(2)
            connection.publish(f"$JS.API.{what}", json.dumps(definition).encode())
            return int(connection.answer()["cluster"]["leader"])
        except (OSError, KeyError):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)


def make_certificate(root: str) -> str:
    """Returns the setting that uses it. It serves the clients and the links between the servers."""
    key, certificate = f"{root}/key.pem", f"{root}/certificate.pem"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                    "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=nats", "-addext",
                    "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
                   check=True, capture_output=True)
    Connection.tls = ssl.create_default_context(cafile=certificate)
    return f'tls {{ cert_file: "{certificate}", key_file: "{key}", ca_file: "{certificate}" }}'


def start_server(options: argparse.Namespace, root: str, port: int, all_ports: list[int],
                 tls: str) -> Any:
    """The server's name is its port for clients. The next port is for the other servers."""
    routes = ", ".join(f'"nats://127.0.0.1:{one + 1}"' for one in all_ports)
    with open(f"{root}/{port}.conf", "w", encoding="ascii") as file:
        file.write(f"""
            server_name: "{port}"
            listen: "127.0.0.1:{port}"
            max_pending: 1GB
            jetstream {{
              store_dir: "{root}/{port}"
              {"sync_interval: always" if options.sync else ""}
            }}
            {tls}
            cluster {{
              name: job, listen: "127.0.0.1:{port + 1}", routes: [{routes}]
              {tls}
            }}
            """)
    command = [options.program, "-c", file.name]
    subprocess.run([*command, "-t"], check=True, capture_output=True)
    return process.Process(command, f"{root}/{port}.log")


def read_seconds(reader: Connection, due: list[float]) -> list[float]:
    delays = []
    for moment in due:
        for _ in range(CHUNKS):
            reader.receive()
        delays.append(time.monotonic() - moment)
    return delays


def measure(options: argparse.Namespace, port: int, servers: list[Any]) -> None:
    stream = {"name": "job", "subjects": ["chunks"], "storage": "file", "num_replicas": 3}
    writer = Connection(create(port, "STREAM.CREATE.job", stream), "stored")
    readers = []
    for name in (f"reader{number}" for number in range(READERS)):
        consumer = {"stream_name": "job", "config": {
            "durable_name": name, "deliver_subject": name, "ack_policy": "none",
            "num_replicas": 1, "mem_storage": True}}
        leader = create(port, f"CONSUMER.DURABLE.CREATE.job.{name}", consumer)
        readers.append(Connection(leader, name))
    chunks = [os.urandom(options.megabytes * 1_000_000 // CHUNKS) for _ in range(CHUNKS)]
    due = [time.monotonic() + 1 + second for second in range(options.seconds)]
    before = sum(server.cpu_seconds() for server in servers)
    with ThreadPoolExecutor(READERS) as pool:
        reading = [pool.submit(read_seconds, reader, due) for reader in readers]
        for moment in due:
            time.sleep(max(0, moment - time.monotonic()))
            for chunk in chunks:
                writer.publish("chunks", chunk)
            for _ in chunks:
                writer.answer()
        delays = [one.result() for one in reading]
    cores = (sum(server.cpu_seconds() for server in servers) - before) / options.seconds
    timely = statistics.mean(max(second) <= 1 for second in zip(*delays))
    median = statistics.median(delay for of_reader in delays for delay in of_reader)
    memory = max(process.peak_bytes(server.process.pid) for server in servers)
    print(f"CPU of all servers, cores      {cores:.3f}\n"
          f"second read whole: p50, ms     {median * 1000:.1f}\n"
          f"seconds read within 1 s, %     {timely * 100:.1f}\n"
          f"peak memory of a server, MB    {memory / 1e6:.0f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--program", default="nats-server")
    parser.add_argument("--seconds", type=int, default=30)
    parser.add_argument("--megabytes", type=int, default=28, help="written each second")
    parser.add_argument("--sync", action="store_true", help="sync each message; needs NATS 2.10")
    parser.add_argument("--tls", action="store_true")
    parser.add_argument("--dir", default="/var/tmp")
    options = parser.parse_args()
    needed = 6 * options.seconds * options.megabytes  # each replica also has Raft's log
    if shutil.disk_usage(options.dir).free < needed * 1_000_000:
        sys.exit(f"not enough disk space: the run needs {needed} MB in {options.dir}")
    subprocess.run([options.program, "--version"], check=True)
    all_ports = [ports.free_port(2) for _ in range(3)]
    with contextlib.ExitStack() as stack:
        root = stack.enter_context(tempfile.TemporaryDirectory(dir=options.dir))
        tls = make_certificate(root) if options.tls else ""
        servers = [stack.enter_context(start_server(options, root, port, all_ports, tls))
                   for port in all_ports]
        measure(options, all_ports[0], servers)


if __name__ == "__main__":
    main()

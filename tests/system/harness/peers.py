"""Other programs that judge ours. A name here is None if its program is not installed.

tests/system/install_peers installs DuckDB, which reads exports, and SeaweedFS, which is an S3
server. PostgreSQL, which judges answers to SQL, comes from `tools/setup test`.
"""

import glob
import hashlib
import html
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import urllib.parse

from harness import s3_proxy, s3_server, support

PATH = support.PEERS + os.pathsep + os.environ["PATH"]
DUCKDB, WEED = (shutil.which(name, path=PATH) for name in ("duckdb", "weed"))
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin/postgres"), default=None)


def conda_python(package):
    """The Python that install_peers has installed with this package, or None."""
    return shutil.which("python", path=os.path.join(support.REPOSITORY, "build", package, "bin"))


def events_of(data, name):
    """The events in the bytes of a file."""
    tool = ["zstd", "-dc"] if name.endswith(".zst") else ["gzip", "-dc"]
    lines = subprocess.run(tool, input=data, stdout=subprocess.PIPE, check=True).stdout
    return [json.loads(line) for line in lines.splitlines()]


def ask_duckdb(sql):
    """The answer as CSV without names."""
    return subprocess.run([DUCKDB, "-csv", "-noheader", "-c", sql], stdout=subprocess.PIPE,
                          check=True).stdout.decode()


class SeaweedFs:
    """A real S3 with the bucket "logs", which ends with its test.

    `environment` leads to it through a proxy that refuses what Amazon refuses."""

    PARTS = ("master", "volume", "filer", "s3")

    def __init__(self, test, volume_mb=64):
        config = os.path.join(test.root, "s3.json")
        rights = {"name": "test", "actions": ["Admin", "Read", "List", "Write"], "credentials": [
            {"accessKey": s3_server.KEY_ID, "secretKey": s3_server.SECRET}]}
        with open(config, "w", encoding="utf-8") as file:
            json.dump({"identities": [rights]}, file)
        ports = {name: support.free_port() for part in self.PARTS
                 for name in (f"{part}.port", f"{part}.port.grpc")}
        folder = os.path.join(test.root, "weed")
        os.mkdir(folder)
        for port in ports.values():  # it leaves its sockets
            for part in self.PARTS:
                for kind in (part, f"{part}-grpc"):
                    socket_file = pathlib.Path(f"/tmp/seaweedfs-{kind}-{port}.sock")
                    test.addCleanup(socket_file.unlink, missing_ok=True)
        test.spawn(
            WEED, "server", f"-dir={folder}", "-s3", f"-s3.config={config}", "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1", "-volume.max=8", f"-master.volumeSizeLimitMB={volume_mb}",
            "-master.telemetry=false", "-s3.port.iceberg=0",
            *(f"-{name}={port}" for name, port in ports.items()),
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd=test.root)
        self.url = f"http://127.0.0.1:{ports['s3.port']}"
        proxy = s3_proxy.S3Proxy(self.url)
        test.addCleanup(proxy.stop)
        self.environment = {"AWS_ACCESS_KEY_ID": s3_server.KEY_ID, "no_proxy": "127.0.0.1",
                            "AWS_SECRET_ACCESS_KEY": s3_server.SECRET,
                            "AWS_ENDPOINT_URL": proxy.url}
        test.wait_until(lambda: self.ask("-X", "PUT", f"{self.url}/logs").returncode == 0,
                        "SeaweedFS answers", 120)

    @staticmethod
    def ask(*arguments):
        return subprocess.run(
            ["curl", "--silent", "--fail", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3",
             "--user", f"{s3_server.KEY_ID}:{s3_server.SECRET}", *arguments],
            stdout=subprocess.PIPE, check=False)

    def enable_versioning(self):
        body = ('<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
                "<Status>Enabled</Status></VersioningConfiguration>")
        self.ask("-X", "PUT", "--data-binary", body, "-H", "Content-Type: application/xml",
                 "-H", "x-amz-content-sha256: " + hashlib.sha256(body.encode()).hexdigest(),
                 f"{self.url}/logs?versioning=").check_returncode()

    def files(self):
        """What the bucket has, by name."""
        return {name: self.ask(f"{self.url}/logs/{urllib.parse.quote(name)}").stdout
                for name in self.names()}

    def names(self):
        """The keys of the bucket, at most 1,000."""
        listed = self.ask(f"{self.url}/logs?list-type=2").stdout.decode()
        return [html.unescape(part.split("</Key>")[0]) for part in listed.split("<Key>")[1:]]


class Postgres:
    """A PostgreSQL server that ends with its test. It listens only on a socket in its directory."""

    def __init__(self, test):
        self.bin = os.path.dirname(POSTGRES)
        # The user postgres cannot enter test.root.
        self.folder = tempfile.mkdtemp(prefix="carillon-judge-", dir="/tmp")
        test.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        user = []
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root
            shutil.chown(self.folder, "postgres", "postgres")
            user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups",
                    "--pdeathsig=KILL"]
        data = os.path.join(self.folder, "data")
        subprocess.run([*user, f"{self.bin}/initdb", "-D", data, "-A", "trust", "--locale=C",
                        "--lc-ctype=C.UTF-8", "--encoding=UTF8", "-U", "judge", "--no-sync"],
                       check=True, capture_output=True)
        test.spawn(*user, POSTGRES, "-D", data, "-k", self.folder, "-c", "listen_addresses=",
                   "-c", "timezone=UTC", "-c", "fsync=off",
                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        test.wait_until(lambda: self.run("SELECT 1", check=False).returncode == 0,
                        "PostgreSQL answers")

    def run(self, sql, stdin=b"", check=True):
        return subprocess.run(
            [f"{self.bin}/psql", "-h", self.folder, "-U", "judge", "-d", "postgres", "-qAt",
             "-F", "\x1f", "-R", "\x1e", "-P", "null=∅", "-c", sql],
            input=stdin, capture_output=True, check=check)

    def ask(self, sql):
        text = self.run(sql).stdout.decode()
        return [row.split("\x1f") for row in text[:-1].split("\x1e")] if text else []

"""HTTP requests to a node or a collector, and the checksum that chunks carry."""

import functools
import http.client
import json
import urllib.parse

HTTP_SECONDS = 60


def make_crc_table():
    table = []
    for byte in range(256):
        for _ in range(8):
            byte = (byte >> 1) ^ (0x82F63B78 if byte & 1 else 0)
        table.append(byte)
    return table


CRC_TABLE = make_crc_table()


@functools.lru_cache(maxsize=1024)  # tests ask again and again, and Python takes 0.3 s a MB
def crc32c(data):
    """As 8 hexadecimal digits, as HTTP carries it."""
    crc = 0xFFFFFFFF
    table = CRC_TABLE
    for byte in data:
        crc = table[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return f"{crc ^ 0xFFFFFFFF:08x}"


def connect(address):
    """A connection to HOST:PORT. It opens at the first request."""
    host, _, port = address.rpartition(":")
    return http.client.HTTPConnection(host, int(port), timeout=HTTP_SECONDS)


class Answer:
    def __init__(self, status, headers, body):
        self.status = status
        self.headers = headers
        self.body = body

    def json(self):
        return json.loads(self.body)

    def __repr__(self):
        return f"{self.status} {self.body[:300]!r}"


class HttpClient:
    """One connection, for one thread. Raises OSError or HTTPException when it breaks."""

    def __init__(self, connection):
        self.connection = connection

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.connection.close()

    def request(self, method, path, body=None, headers=None, **query):
        query = {name.rstrip("_"): value for name, value in query.items() if value is not None}
        if query:
            path += "?" + urllib.parse.urlencode(query)
        self.connection.request(method, path, body=body, headers=headers or {})
        reply = self.connection.getresponse()
        return Answer(reply.status, reply.headers, reply.read())

    def get(self, path, **query):
        return self.request("GET", path, **query)

    def put_chunk(self, key, value, bucket=None, headers=None):
        return self.request("PUT", f"/v1/chunks/{key}", body=value, headers=headers, bucket=bucket)

    def get_chunk(self, key, bucket=None):
        return self.get(f"/v1/chunks/{key}", bucket=bucket)

    def commit(self, epoch, chunks, bucket=None, dc="1"):
        """Chunks: a dict of keys to values."""
        body = json.dumps({"chunks": [describe(key, value) for key, value in chunks.items()]})
        return self.request("POST", f"/v1/seconds/{epoch}-{dc}", body=body, bucket=bucket)

    def seconds(self, bucket=None, from_=0, to=1 << 39, partial=0):
        """All seconds of a range: a dict of (epoch, dc) to the sorted list of keys. `partial`: also
        what a node lists that has lost some of them."""
        found = {}
        while from_ is not None:
            answer = self.get("/v1/seconds", bucket=bucket, from_=from_, to=to, chunks=1,
                              partial=partial)
            if answer.status != 200:
                raise AssertionError(f"/v1/seconds: {answer}")
            page = answer.json()
            for second in page["seconds"]:
                found.setdefault((second["epoch"], second["dc"]), []).extend(second["keys"])
            from_ = page["next_from"]
        return {second: sorted(keys) for second, keys in found.items()}

    def metric(self, name):
        text = self.get("/metrics").body.decode()
        values = [line.split()[-1] for line in text.splitlines() if line.startswith(name + " ")]
        if len(values) != 1:
            raise AssertionError(f"{len(values)} metrics named {name}")
        return float(values[0])


def describe(key, value, events=1):
    return {"key": key, "events": events, "raw_bytes": len(value), "value_bytes": len(value),
            "value_crc32c": crc32c(value)}

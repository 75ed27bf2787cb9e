"""An S3 on loopback that checks signatures, and fails as the real one does when it is told to."""

import hashlib
import hmac
import html
import http.server
import random
import threading
import urllib.parse

from harness import s3_rules

KEY_ID = "AKIAIOSFODNN7EXAMPLE"
SECRET = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
TOKEN = "+/="


def sign(secret, method, path, query, headers, names, payload_hash, scope):
    """AWS Signature Version 4, as its documentation describes it."""
    def keyed(key, text):
        return hmac.new(key, text.encode(), hashlib.sha256).digest()

    pairs = sorted(urllib.parse.parse_qsl(query, keep_blank_values=True))
    canonical_query = "&".join(f"{urllib.parse.quote(name, safe='-_.~')}="
                               f"{urllib.parse.quote(value, safe='-_.~')}" for name, value in pairs)
    lines = "".join(f"{name}:{' '.join(headers[name].split())}\n" for name in names)
    request = "\n".join([method, path, canonical_query, lines, ";".join(names), payload_hash])
    text = "\n".join(["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope),
                      hashlib.sha256(request.encode()).hexdigest()])
    key = f"AWS4{secret}".encode()
    for part in scope:
        key = keyed(key, part)
    return hmac.new(key, text.encode(), hashlib.sha256).hexdigest()


def signer(request, payload_hash, service, keys):
    """The id of the key that has signed a request, or None. `keys`: (secret, token) by id."""
    headers = {name.lower(): value for name, value in request.headers.items()}
    algorithm, _, rest = headers.get("authorization", "").partition(" ")
    fields = dict(part.strip().split("=", 1) for part in rest.split(",") if "=" in part)
    if algorithm != "AWS4-HMAC-SHA256" or len(fields) != 3:
        return None
    key_id, *scope = fields["Credential"].split("/")
    secret, token = keys.get(key_id, ("", ""))
    path, _, query = request.path.partition("?")
    expected = sign(secret, request.command, path, query, headers,
                    fields["SignedHeaders"].split(";"), payload_hash, scope)
    is_right = (expected == fields["Signature"] and scope[2] == service and
                headers.get("x-amz-security-token") == token)
    return key_id if is_right else None


def list_page(objects, bucket, query, most):
    """The body of ListObjectsV2. Its token has the characters of Base64 that need escaping."""
    prefix, after = query.get("prefix", ""), query.get("continuation-token", "")[len(TOKEN):]
    entries = {}
    for path, body in list(objects.items()):
        key = urllib.parse.unquote(path).removeprefix(bucket)
        if not key.startswith(prefix):
            continue
        if end := "delimiter" in query and key.find("/", len(prefix)) + 1:
            entries[key[:end]] = (f"<CommonPrefixes><Prefix>{html.escape(key[:end])}</Prefix>"
                                  "</CommonPrefixes>")
        else:
            entries[key] = (f"<Contents><Key>{html.escape(key)}</Key><Size>{len(body)}</Size>"
                            "</Contents>")
    keys = sorted(key for key in entries if key > after)
    page = "".join(entries[key] for key in keys[:most])
    if len(keys) > most:
        page += ("<IsTruncated>true</IsTruncated><NextContinuationToken>"
                 f"{TOKEN}{html.escape(keys[most - 1])}</NextContinuationToken>")
    return f"<ListBucketResult>{page}</ListBucketResult>".encode()


class S3Server:
    """`objects` are what it keeps. `faults` is asked for each request: None, or one of FAULTS."""

    FAULTS = ["busy", "breaks", "breaks after success", "slow"]

    def __init__(self, faults=lambda: None, tls=None):
        """With `tls`, an SSLContext, it serves HTTPS."""
        self.objects = {}
        self.requests = 0
        self.refused = 0
        self.faults = faults
        self.may_read = True
        self.returns_objects = True
        self.takes_checksums = True
        self.own_headers = {"x-amz-request-id": "1"}  # of each response
        self.page = lambda method, path: None  # or a proxy's answer: status, headers, body
        self.keys_per_page = None  # of a list; None: there are no lists
        self.later_pages = 0
        self.keys = {KEY_ID: (SECRET, None)}  # see signer
        self.writers = []  # the key of each put
        server = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_PUT(self):  # noqa: N802 (named by http.server)
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                self.answer(body, lambda: self.store(body))

            def do_GET(self):  # noqa: N802
                self.answer(b"", self.fetch)

            def do_DELETE(self):  # noqa: N802
                self.answer(b"", self.remove)

            def store(self, body):
                if self.headers["If-None-Match"] == "*" and self.path in server.objects:
                    return 412, "PreconditionFailed"
                if self.headers["x-amz-checksum-sha256"] and not server.takes_checksums:
                    return 400, "InvalidArgument", "Unsupported header x-amz-checksum-sha256"
                server.objects[self.path] = body
                server.writers.append(self.key_id())
                return (200,)

            def fetch(self):
                if not server.may_read:
                    return 403, "AccessDenied"
                bucket, _, text = self.path.partition("?")
                if text and server.keys_per_page:
                    query = dict(urllib.parse.parse_qsl(text))
                    server.later_pages += "continuation-token" in query
                    return 200, "", "", list_page(server.objects, bucket, query,
                                                  server.keys_per_page)
                body = server.objects.get(self.path)
                if body is None or not server.returns_objects:
                    return 404, "NoSuchKey"
                if self.headers["Range"] and not body:
                    return 416, "InvalidRange"
                if self.headers["Range"]:
                    first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
                    part = body[first:last + 1]
                    span = f"bytes {first}-{first + len(part) - 1}/{len(body)}"
                    return (206, "", "", part, {"Content-Range": span}) if part else (416,)
                return 200, "", "", body

            def remove(self):
                server.objects.pop(self.path, None)
                return (200,)

            def answer(self, body, do):
                server.requests += 1
                if page := server.page(self.command, self.path):
                    return self.respond(*page)
                fault = server.faults()
                if fault == "busy":
                    return self.say(503, "SlowDown", "Please reduce your request rate.")
                if fault == "breaks":
                    return self.break_off()
                if fault == "slow":
                    server.pause.wait(1)
                if error := s3_rules.refusal(self.command, self.path, self.headers, body):
                    server.refused += 1
                    return self.say(*error)
                payload_hash = hashlib.sha256(body).hexdigest()
                if not signer(self, payload_hash, "s3", server.keys):
                    server.refused += 1
                    if self.key_id() not in server.keys:
                        return self.say(403, "AccessDenied")  # as Ceph says of an expired key
                    return self.say(403, "SignatureDoesNotMatch",
                                    "The request signature we calculated does not match.")
                response = do()
                if fault == "breaks after success":
                    return self.break_off()
                return self.say(*response)

            def key_id(self):
                return self.headers["Authorization"].partition("Credential=")[2].partition("/")[0]

            def break_off(self):
                self.close_connection = True
                self.connection.close()

            def say(self, status, code="", message="", body=b"", headers=None):
                error = f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()
                self.respond(status, {**server.own_headers, **(headers or {})},
                             error if code else body)

            def respond(self, status, headers, body):
                self.send_response(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        class Server(http.server.ThreadingHTTPServer):
            def handle_error(self, request, client_address):
                pass  # members are killed while they send

        self.pause = threading.Event()
        self.server = Server(("127.0.0.1", 0), Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}"
        self.environment = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET,
                            "AWS_REGION": "us-east-1", "no_proxy": "127.0.0.1",
                            "AWS_ENDPOINT_URL": url}
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def stop(self):
        self.pause.set()
        self.server.shutdown()
        self.server.server_close()


def seeded_faults(seed, share=0.3):
    """A source of faults: that share of the requests have one."""
    chance = random.Random(seed)
    return lambda: chance.choice(S3Server.FAULTS) if chance.random() < share else None

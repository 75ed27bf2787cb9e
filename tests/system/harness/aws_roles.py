"""STS, a container's endpoint, and an instance's metadata service, all on one loopback port.

They give out keys that an S3Server accepts.
"""

import hashlib
import http.server
import json
import os
import threading
import time
import urllib.parse

from harness import s3_server

WEB_TOKEN = "web+token"
CONTAINER_TOKEN = "Bearer container"
ROLES = "/latest/meta-data/iam/security-credentials/"


class RoleServer:
    """The id of a key says who got it: "container-1". `paths` are those of all requests."""

    def __init__(self, s3):
        self.s3 = s3
        self.seconds = 3600  # that a key lives
        self.paths = []
        roles = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self):
                roles.paths.append(self.path)
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                text = roles.answer(self, body)
                self.send_response(403 if text is None else 200)
                self.end_headers()
                self.wfile.write((text or "<Code>AccessDenied</Code>").encode())

            do_GET = do_PUT = do_POST = answer  # noqa: N815 (named by http.server)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def environment(self, home):
        """Has no credentials, and leads every request to these servers."""
        return {**{name: "" for name in os.environ if "AWS_" in name}, "HOME": home,
                "AWS_ENDPOINT_URL": self.s3.environment["AWS_ENDPOINT_URL"],
                "AWS_ENDPOINT_URL_STS": self.url, "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url,
                "no_proxy": "127.0.0.1"}

    def issue(self, owner, token_name):
        key_id = f"{owner}-{len(self.paths)}"
        self.s3.keys[key_id] = (f"secret/{key_id}", f"token+{key_id}")
        end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + self.seconds))
        return {"AccessKeyId": key_id, "SecretAccessKey": self.s3.keys[key_id][0],
                token_name: self.s3.keys[key_id][1], "Expiration": end}

    def answer(self, request, body):
        """None refuses the request."""
        asked = (request.command, request.path)
        if asked == ("POST", "/"):
            return self.assume_role(request, body)
        if asked == ("GET", "/container") and request.headers["Authorization"] == CONTAINER_TOKEN:
            return json.dumps(self.issue("container", "Token"))
        if asked == ("PUT", "/latest/api/token"):
            return "session" if request.headers["X-aws-ec2-metadata-token-ttl-seconds"] else None
        if request.headers["X-aws-ec2-metadata-token"] != "session":
            return None
        if asked == ("GET", ROLES + "writer"):
            return json.dumps(self.issue("instance", "Token"))
        return "writer" if asked == ("GET", ROLES) else None

    def assume_role(self, request, body):
        form = dict(urllib.parse.parse_qsl(body.decode()))
        if form["Action"] == "AssumeRoleWithWebIdentity":
            is_allowed = form["WebIdentityToken"] == WEB_TOKEN
        else:
            is_allowed = s3_server.signer(request, hashlib.sha256(body).hexdigest(), "sts",
                                          self.s3.keys)
        if not is_allowed:
            return None
        fields = self.issue(form["RoleArn"].rpartition("/")[2], "SessionToken")
        return "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())

    def stop(self):
        self.server.shutdown()
        self.server.server_close()

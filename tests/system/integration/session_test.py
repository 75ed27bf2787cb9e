"""The sessions of browsers, in real nodes: a login, and each way in which a session ends."""

import base64
import json
import os
import re
import time

from harness import moved_clock, support

PASSWORD = "correct horse"
JSON = {"Content-Type": "application/json"}
NO_SESSION = {"X-Carillon-Session": "none"}
SESSION_SECONDS = 12 * 3600
MAX_SESSIONS = 32


def ask(node, headers, method="GET", path="/v1/session", body=None):
    with node.client() as client:
        return client.request(method, path, None if body is None else json.dumps(body), headers)


def post_login(node, user="bob", password=PASSWORD, headers=None):
    body = {"user": user, "password": password}
    return ask(node, {**JSON, **(headers or {})}, "POST", body=body)


def basic(user):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{PASSWORD}".encode()).decode()}


class SessionTest(support.NodeTest):
    def create_users(self, node):
        """ann is the admin, and bob reads the bucket `events`."""
        file = os.path.join(self.root, "password")
        with open(file, "w", encoding="utf-8") as out:
            out.write(PASSWORD + "\n")
        self.ann = {"CARILLON_USER": "ann", "CARILLON_PASSWORD_FILE": file}
        node.output("user", "create", "ann", "--password-file", file)
        self.create_bob(node)
        return node

    def create_bob(self, node):
        self.user(node, "create", "bob", "--read", "events", stdin=PASSWORD.encode())

    def user(self, node, *arguments, **options):
        return node.output("user", *arguments, environment=self.ann, **options)

    def log_in(self, node, **options):
        """Returns the headers that the page's requests then have."""
        answer = post_login(node, **options)
        self.assertEqual(answer.status, 200, answer)
        return {"Cookie": "other=1; " + answer.headers["Set-Cookie"].split(";")[0],
                "X-Carillon-Session": answer.json()["key"]}

    def assert_refused(self, answer):
        """With the scheme Basic, the browser would open its own prompt."""
        self.assertEqual((answer.status, answer.headers["WWW-Authenticate"]),
                         (401, 'Session realm="Carillon"'), answer)

    def tokens_of_bob(self, node):
        return json.loads(self.user(node, "list", "--format", "json"))[1]["tokens"]

    def test_a_login_gives_the_permissions_of_its_user(self):
        node = self.start()
        self.assertEqual(ask(node, NO_SESSION).json(), {
            "user": "", "login": "none", "permissions": {"*": ["read", "write", "admin"]}})
        self.assertEqual(post_login(node).status, 409)
        self.create_users(node)
        for path in ("/", "/?from=mail"):
            page = ask(node, {"Accept": "text/html"}, path=path)
            self.assertEqual(page.status, 200, path)
        files = re.findall(r'(?:src|href)="([\w-]+\.\w+)"', page.body.decode())
        self.assertEqual({ask(node, {}, path="/" + file).status for file in files}, {200})
        self.assertIn("Basic", ask(node, {}, path="/").headers["WWW-Authenticate"])
        self.assert_refused(ask(node, NO_SESSION, path="/v1/buckets"))

        session = self.log_in(node)
        who = ask(node, session).json()
        self.assertAlmostEqual(who.pop("expires"), time.time() + SESSION_SECONDS, delta=600)
        self.assertEqual(who, {"user": "bob", "login": "session",
                               "permissions": {"events": ["read"]}})
        self.assertEqual(ask(node, session, path="/v1/events").status, 200)
        # The browser may still send a password from its own prompt.
        self.assertEqual(ask(node, {**session, **basic("ann")}, path="/v1/ring").status, 403)

        self.assertEqual(ask(node, {**NO_SESSION, **basic("ann")}).json()["login"], "password")
        token = {"Authorization": "Bearer " + self.user(node, "token", "bob").decode().strip()}
        self.assertEqual(ask(node, token, "DELETE").status, 400)
        self.assertEqual(ask(node, token).json()["login"], "token")

        self.stop(node)
        self.assertEqual(ask(self.start(), session).status, 200)

    def test_wrong_passwords_are_audited_and_throttled(self):
        node = self.create_users(self.start())
        session = self.log_in(node)
        self.assertEqual(ask(node, session, "DELETE").status, 200)
        for user, password in (("bob", "wrong"), ("nobody", PASSWORD)):
            answer = post_login(node, user, password)
            self.assert_refused(answer)
            self.assertNotIn("Set-Cookie", answer.headers)
        token = self.user(node, "token", "bob").decode().strip()
        self.assertEqual(post_login(node, "", token).status, 400)
        self.assertEqual(ask(node, JSON, "POST", body={"user": 7}).status, 400)
        self.assertIn(429, (post_login(node, password=f"wrong {n}").status for n in range(1000)))
        self.stop(node)

        with open(os.path.join(node.directory, "audit.log"), encoding="utf-8") as file:
            text = file.read()
        lines = [(line["call"], line["user"], line["result"])
                 for line in map(json.loads, text.splitlines()) if line["call"].startswith("log")]
        self.assertEqual(lines[:3], [("login", "bob", "OK"), ("logout", "bob", "OK"),
                                     ("login", "", "UNAUTHENTICATED")])
        for secret in (PASSWORD, "wrong", session["X-Carillon-Session"]):
            self.assertNotIn(secret, text)

    def test_the_cookie_is_secure_if_the_page_is(self):
        node = self.create_users(self.start())
        proxy = {"Host": "events.example:8443"}
        for headers, secure in (({}, ""), ({"Origin": "http://events.example:8443"}, ""),
                                ({"Origin": "https://events.example:8443"}, "; Secure"),
                                ({"X-Forwarded-Proto": "https"}, "; Secure")):
            # Without Path, the cookie is for whatever path the proxy has.
            self.assertRegex(post_login(node, headers={**proxy, **headers}).headers["Set-Cookie"],
                             rf"^carillon_session_8443=[\w-]{{43}}; Max-Age={SESSION_SECONDS}; "
                             rf"HttpOnly; SameSite=Strict{secure}$")

    def test_another_origin_cannot_use_a_session(self):
        node = self.create_users(self.start())
        session, other = self.log_in(node, user="ann"), self.log_in(node)
        # Another port of the host gets the cookie, and a script of the page can read the key.
        cookie, key = {"Cookie": session["Cookie"]}, {**session, "Cookie": other["Cookie"]}
        self.assertEqual(ask(node, cookie).status, 401)
        for half in ({**other, **cookie}, {**cookie, "X-Carillon-Session": "ann"}, key):
            self.assert_refused(ask(node, half))
        both = {**session, "Cookie": f"{other['Cookie']}; {session['Cookie']}"}
        self.assertEqual(ask(node, both).json()["user"], "ann")

        for origin in ("https://other.example", "http://127.0.0.1:1", "null"):
            foreign = {**session, **JSON, "Origin": origin}
            self.assertEqual(post_login(node, headers={"Origin": origin}).status, 403)
            for request in (("GET", "/v1/buckets"), ("POST", "/v1/query", {"sql": "SELECT 1"}),
                            ("PUT", "/v1/buckets/shop", {}), ("DELETE", "/v1/session")):
                self.assertEqual(ask(node, foreign, *request).status, 403, (origin, request))
        self.assertEqual(post_login(node, headers={"Content-Type": "text/plain"}).status, 415)
        self.assertNotIn("Access-Control-Allow-Origin", ask(node, {}, "OPTIONS").headers)
        own = {**session, "Host": "localhost:1", "Origin": "http://localhost:1"}
        self.assertEqual(ask(node, own, "PUT", "/v1/buckets/shop", {}).status, 201)

    def test_a_change_of_its_user_ends_a_session(self):
        node = self.create_users(self.start())
        of_ann = self.log_in(node, user="ann")

        def grant_and_revoke():
            self.user(node, "grant", "bob", "--write", "events")
            self.user(node, "revoke", "bob", "--write", "events")

        def remove_and_create():
            self.user(node, "remove", "bob")
            self.create_bob(node)

        def set_password():
            self.user(node, "password", "bob", stdin=PASSWORD.encode())

        def revoke():
            self.user(node, "token", "bob", "--revoke", self.tokens_of_bob(node)[0]["id"])

        for change in (grant_and_revoke, remove_and_create, set_password, revoke):
            with self.subTest(change.__name__):
                session = self.log_in(node)
                change()
                self.assert_refused(ask(node, session))
                self.assertEqual(self.tokens_of_bob(node), [])
        self.assertEqual(ask(node, of_ann).status, 200)

    def test_sessions_expire_and_do_not_pile_up(self):
        clock = moved_clock.MovedClock.for_test(self)
        node = self.create_users(self.start())
        oldest = self.log_in(node)
        clock.advance(60)
        sessions = [self.log_in(node) for _ in range(MAX_SESSIONS)]
        self.assert_refused(ask(node, oldest))
        self.assertEqual(len(self.tokens_of_bob(node)), MAX_SESSIONS)

        clock.advance(SESSION_SECONDS - 3600)
        self.assertEqual({ask(node, one).status for one in sessions}, {200})
        clock.advance(3600)
        self.assert_refused(ask(node, sessions[-1]))
        self.log_in(node, user="ann")
        self.assertEqual(self.tokens_of_bob(node), [])

    def test_a_session_is_valid_on_every_node_until_its_logout(self):
        nodes = self.start_ring(3)
        self.create_users(nodes[0])
        session, second = self.log_in(nodes[0]), self.log_in(nodes[0])

        def wait_for(node, headers, status):
            def has_arrived():
                answer = ask(node, headers)
                self.assertIn(answer.status, (200, 503, status))
                return answer.status == status
            self.wait_until(has_arrived, f"the node responds with {status}")

        for node in nodes:
            wait_for(node, session, 200)
        logout = ask(nodes[1], session, "DELETE")
        self.assertEqual(logout.status, 200, logout)
        self.assertIn("=; Max-Age=0;", logout.headers["Set-Cookie"])
        self.assert_refused(ask(nodes[1], session))
        for node in nodes:
            wait_for(node, session, 401)
            wait_for(node, second, 200)

        # Without a majority, a session goes on, and a password still works without one.
        for node in nodes[1:]:
            node.kill()
        self.assertEqual(post_login(nodes[0]).status, 503)
        wait_for(nodes[0], second, 200)
        wait_for(nodes[0], {**NO_SESSION, **basic("ann")}, 200)


if __name__ == "__main__":
    support.main()

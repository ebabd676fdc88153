"""OAuth providers for tests: npm's oidc-provider, Keycloak, and a fake one that fails on request.

Each knows the client CLIENT_ID, whose tokens have the group "writers". `rotate()` makes it sign with a new key at once.
"""

import base64
import contextlib
import http.server
import json
import os
import shutil
import signal
import ssl
import subprocess
import threading
import time
import urllib.request

import pytest
from harness import fetched, languages
from harness.keys import AUDIENCE, ISSUER, TokenKey
from harness.node import reserved_port
from harness.waiting import eventually

CLIENT_ID, CLIENT_SECRET = "robot", "a-client-secret"
HANDLER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"


def fetch(name):
    try:
        return fetched.get(name, again=False)
    except fetched.Missing as missing:
        pytest.skip(str(missing))


class Issuer:
    groups_claim = "groups"

    def node_settings(self):
        return {
            "sasl.enabled.mechanisms": "SCRAM-SHA-512,SCRAM-SHA-256,OAUTHBEARER",
            "sasl.oauthbearer.jwks.endpoint.url": self.keys_url,
            "sasl.oauthbearer.expected.issuer": self.name,
            "sasl.oauthbearer.expected.audience": AUDIENCE,
            "ottla.oauthbearer.groups.claim.name": self.groups_claim,
        }

    def client_settings(self, node):
        """For Java's client and ours."""
        return {
            "security.protocol": "SASL_SSL",
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": str(node.trust),
            "sasl.mechanism": "OAUTHBEARER",
            "sasl.login.callback.handler.class": HANDLER,
            "sasl.oauthbearer.token.endpoint.url": self.token_url,
            "sasl.jaas.config": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
            f'clientId="{CLIENT_ID}" clientSecret="{CLIENT_SECRET}";',
        }

    def librdkafka_settings(self, node):
        return {
            "bootstrap.servers": node.address,
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": str(node.trust),
            "sasl.mechanisms": "OAUTHBEARER",
            "sasl.oauthbearer.method": "oidc",
            "sasl.oauthbearer.client.id": CLIENT_ID,
            "sasl.oauthbearer.client.secret": CLIENT_SECRET,
            "sasl.oauthbearer.token.endpoint.url": self.token_url,
        }


class OidcProvider(Issuer):
    """Its keys sign with RS256 and PS256 in turn."""

    def __init__(self, folder, seconds):
        port = reserved_port()
        self.name = f"http://127.0.0.1:{port}"
        self.keys_url, self.token_url = f"{self.name}/jwks", f"{self.name}/token"
        command = ["node", fetch("oidc") / "provider.mjs", str(port), str(seconds), CLIENT_ID, CLIENT_SECRET]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        self.process = subprocess.Popen(command, env=languages.environment("node"), text=True, **pipes)
        self.await_ready()

    def await_ready(self):
        said = []
        while said[-1:] != ["ready\n"]:
            said.append(self.process.stdout.readline())
            assert said[-1], "".join(said)

    def rotate(self):
        print(file=self.process.stdin, flush=True)
        self.await_ready()

    def close(self):
        self.process.communicate(timeout=30)


class Keycloak(Issuer):
    """Its first key signs with RS256. The client's group is a role of the realm."""

    groups_claim = "realm_access.roles"

    def __init__(self, folder, seconds):
        shutil.unpack_archive(next(fetch("keycloak").glob("*.tar.gz")), folder)
        (home,) = folder.glob("keycloak-*")
        audience = {"included.custom.audience": AUDIENCE, "access.token.claim": "true"}
        client = {"clientId": CLIENT_ID, "secret": CLIENT_SECRET, "serviceAccountsEnabled": True}
        client["protocolMappers"] = [
            {
                "name": "kafka",
                "protocol": "openid-connect",
                "protocolMapper": "oidc-audience-mapper",
                "config": audience,
            }
        ]
        user = {"username": CLIENT_ID, "enabled": True, "serviceAccountClientId": CLIENT_ID, "realmRoles": ["writers"]}
        realm = {"id": "shop", "realm": "shop", "enabled": True, "accessTokenLifespan": seconds}
        realm |= {"clients": [client], "users": [user], "roles": {"realm": [{"name": "writers"}]}}
        (home / "data/import").mkdir(parents=True)
        (home / "data/import/shop-realm.json").write_text(json.dumps(realm))
        port = reserved_port()
        self.url, self.priority = f"http://127.0.0.1:{port}", 100
        self.name = f"{self.url}/realms/shop"
        self.keys_url, self.token_url = (f"{self.name}/protocol/openid-connect/{end}" for end in ("certs", "token"))
        command = [home / "bin/kc.sh", "start-dev", "--import-realm", "--http-host=127.0.0.1", f"--http-port={port}"]
        admin = {"KC_BOOTSTRAP_ADMIN_USERNAME": "admin", "KC_BOOTSTRAP_ADMIN_PASSWORD": CLIENT_SECRET}
        with open(folder / "keycloak.log", "w") as log:
            self.process = subprocess.Popen(
                command, env=os.environ | admin, stdout=log, stderr=log, start_new_session=True
            )
        login = f"grant_type=client_credentials&client_id={CLIENT_ID}&client_secret={CLIENT_SECRET}"

        def issues_tokens():
            assert self.process.poll() is None
            with contextlib.suppress(OSError):
                self.post(self.token_url, login)
                return True

        try:
            eventually(issues_tokens, seconds=900)
        except AssertionError:
            self.close()
            pytest.fail((folder / "keycloak.log").read_text())

    def post(self, url, body, headers=None):
        with urllib.request.urlopen(urllib.request.Request(url, body.encode(), headers or {}), timeout=60) as response:
            return response.read()

    def rotate(self):
        login = f"grant_type=password&client_id=admin-cli&username=admin&password={CLIENT_SECRET}"
        token = json.loads(self.post(f"{self.url}/realms/master/protocol/openid-connect/token", login))["access_token"]
        self.priority += 1
        key = {"name": f"key-{self.priority}", "parentId": "shop", "config": {"priority": [str(self.priority)]}}
        key |= {"providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider"}
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        self.post(f"{self.url}/admin/realms/shop/components", json.dumps(key), headers)

    def close(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()


class FakeIssuer(Issuer):
    """`faults` maps "keys" or "token" to a function that responds in its place. `requests` has their times."""

    name = ISSUER

    def __init__(self, folder, seconds=3600, certificate=None):
        self.folder, self.seconds, self.keys = folder, seconds, []
        self.faults, self.requests, self.closing = {}, {"keys": [], "token": []}, threading.Event()
        self.rotate()
        issuer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                kind = {"/keys/?p=1": "keys", "/token/": "token"}[self.path]
                self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                issuer.requests[kind].append(time.monotonic())
                with contextlib.suppress(OSError):
                    issuer.faults.get(kind, getattr(issuer, f"send_{kind}"))(self)

            do_POST = do_GET

            def reply(self, status, body):
                body = body if isinstance(body, bytes) else json.dumps(body).encode()
                self.send_response(status)
                self.send_header("Content-Length", len(body))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate.both)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        url = f"{'https' if certificate else 'http'}://127.0.0.1:{self.server.server_port}"
        self.keys_url, self.token_url = f"{url}/keys/?p=1", f"{url}/token/"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def rotate(self):
        self.keys.append(TokenKey(self.folder / f"key-{len(self.keys)}", "ES256"))

    def token(self, **claims):
        return self.keys[-1].token(**{"exp": self.seconds, "groups": ["writers"]} | claims)

    def send_keys(self, request):
        request.reply(200, {"keys": [key.in_key_set() for key in self.keys]})

    def send_token(self, request):
        if base64.b64decode(request.headers["Authorization"].split()[1]).decode() != f"{CLIENT_ID}:{CLIENT_SECRET}":
            return request.reply(401, {"error": "invalid_client", "error_description": "\x1b[2Jno such client"})
        assert request.body.startswith(b"grant_type=client_credentials")
        request.reply(200, {"access_token": self.token(), "expires_in": self.seconds})

    def hang(self, request):
        self.closing.wait()

    def close(self):
        self.closing.set()
        self.server.shutdown()
        self.server.server_close()

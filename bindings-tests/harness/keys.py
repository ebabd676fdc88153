"""Keys, certificates and tokens for tests.

The command `openssl` makes them, so they share no code with the node's checks.
"""

import base64
import json
import re
import subprocess
import time

ISSUER, AUDIENCE = "https://issuer.example", "kafka"
KINDS = {"RS256": ("RSA", "-pkeyopt", "rsa_keygen_bits:2048"), "ES256": ("EC", "-pkeyopt", "ec_paramgen_curve:P-256")}
KINDS["PS256"] = KINDS["RS256"]


def openssl(*words, stdin=b""):
    done = subprocess.run(["openssl", *words], input=stdin, capture_output=True, timeout=60)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout


def replace(file, data):
    """Changes a file in one step, so that a node never reads half of it."""
    new = file.with_suffix(".new")
    new.write_bytes(data)
    new.replace(file)


class Certificate:
    """A certificate for 127.0.0.1, in the PEM files `key`, `public` and `both`. Without `by` it is an authority."""

    def __init__(self, path, subject, by=None, days=2):
        self.key, self.public, self.both = (path.with_suffix(suffix) for suffix in (".key", ".crt", ".pem"))
        extensions = (
            ["subjectAltName=IP:127.0.0.1"] if by else ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign"]
        )
        added = [word for extension in extensions for word in ("-addext", extension)]
        request = openssl(
            "req", "-newkey", *KINDS["ES256"], "-noenc", "-keyout", self.key, "-utf8", "-subj", subject, *added
        )
        signer = ("-CA", by.both) if by else ("-key", self.key)
        openssl(
            "x509", "-req", *signer, "-days", str(days), "-copy_extensions", "copy", "-out", self.public, stdin=request
        )
        self.both.write_bytes(self.key.read_bytes() + self.public.read_bytes())


def base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def make_token(header, sign, **changes):
    """A token of the user "robot". A member that is None is left out, and `exp` and `nbf` count from now."""
    claims = {"iss": ISSUER, "aud": AUDIENCE, "sub": "robot", "exp": 3600} | changes
    claims |= {name: int(time.time()) + claims[name] for name in ("exp", "nbf") if claims.get(name) is not None}
    parts = [{name: value for name, value in part.items() if value is not None} for part in (header, claims)]
    signed = ".".join(base64url(json.dumps(part).encode()) for part in parts)
    return f"{signed}.{base64url(sign(signed.encode()))}"


class TokenKey:
    """A key of an issuer of tokens. The name of its file is its id."""

    def __init__(self, file, algorithm):
        self.file, self.algorithm, self.id = file, algorithm, file.name
        openssl("genpkey", "-algorithm", *KINDS[algorithm], "-out", file)

    def public(self, form):
        return openssl("pkey", "-in", self.file, "-pubout", "-outform", form)

    def in_key_set(self):
        if self.algorithm == "ES256":
            point = self.public("DER")[-64:]
            return {"kid": self.id, "kty": "EC", "crv": "P-256", "x": base64url(point[:32]), "y": base64url(point[32:])}
        modulus = openssl("rsa", "-in", self.file, "-noout", "-modulus").decode().removeprefix("Modulus=")
        return {"kid": self.id, "kty": "RSA", "n": base64url(bytes.fromhex(modulus)), "e": "AQAB"}

    def sign(self, data):
        pss = (
            ("-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest")
            if self.algorithm == "PS256"
            else ()
        )
        signature = openssl("dgst", "-sha256", "-sign", self.file, *pss, stdin=data)
        if self.algorithm != "ES256":
            return signature
        # OpenSSL writes the two numbers in DER. A token has them side by side.
        numbers = re.findall(rb"INTEGER +:(\w+)", openssl("asn1parse", "-inform", "DER", stdin=signature))
        return b"".join(int(number, 16).to_bytes(32, "big") for number in numbers)

    def token(self, header=None, **changes):
        return make_token({"alg": self.algorithm, "kid": self.id} | (header or {}), self.sign, **changes)


def write_key_set(file, *keys):
    replace(file, json.dumps({"keys": [key.in_key_set() for key in keys]}).encode())


def token_settings(file):
    """The settings of a node that takes passwords, and the tokens of this key set."""
    return {
        "sasl.enabled.mechanisms": "SCRAM-SHA-256,SCRAM-SHA-512,PLAIN,OAUTHBEARER",
        "sasl.oauthbearer.jwks.endpoint.url": f"file:{file}",
        "sasl.oauthbearer.expected.issuer": ISSUER,
        "sasl.oauthbearer.expected.audience": AUDIENCE,
    }

"""The settings with which Python's drivers authenticate (../README.md, "Authentication").

They are empty without a sasl.
"""

import os
import ssl
import time

MECHANISM, USER, SECRET, TRUST = (os.environ.get(f"SASL_{word}") for word in ("MECHANISM", "USER", "SECRET", "TRUST"))


def for_librdkafka():
    if not MECHANISM:
        return {}
    settings = {"security.protocol": "SASL_SSL", "ssl.ca.location": TRUST, "sasl.mechanism": MECHANISM}
    if MECHANISM == "OAUTHBEARER":
        return settings | {"oauth_cb": lambda _: (SECRET, time.time() + 3600)}
    return settings | {"sasl.username": USER, "sasl.password": SECRET}


def for_pure_python(tokens):
    """kafka-python and aiokafka have the same settings, but each has its own class that provides tokens."""
    if not MECHANISM:
        return {}
    settings = {
        "security_protocol": "SASL_SSL",
        "ssl_context": ssl.create_default_context(cafile=TRUST),
        "sasl_mechanism": MECHANISM,
    }
    return settings | {"sasl_plain_username": USER, "sasl_plain_password": SECRET, "sasl_oauth_token_provider": tokens}

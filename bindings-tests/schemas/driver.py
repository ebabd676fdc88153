"""The schema formats without a registry, through cluster/schema/tests/schema_driver.cc."""

import base64
import json
import os
import pathlib
import subprocess

import suite


def case_factor():
    """How many times the usual number of cases the tests generate."""
    return suite.count(1, 10)


class Refused(Exception):
    pass


def schema(kind, text, references=None):
    """`references` maps names to results of this function."""
    listed = [{**each, "name": name} for name, each in (references or {}).items()]
    return {"type": kind, "schema": text if isinstance(text, str) else json.dumps(text), "references": listed}


class Driver:
    def __init__(self):
        program = pathlib.Path(os.environ["OTTLA_PROGRAM"]).parents[1] / "test" / "schema_driver"
        self.process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")

    def close(self):
        self.process.communicate()
        assert self.process.returncode == 0

    def ask(self, action, schema, payload=b"", **more):
        request = {"do": action, "schema": schema, "payload": base64.b64encode(payload).decode(), **more}
        print(json.dumps(request), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, f"the driver ended with {self.process.wait()} on {request!r:.2000}"
        response = json.loads(line)
        if "error" in response:
            raise Refused(response["error"])
        return response["ok"]

    def parse(self, schema):
        return self.ask("parse", schema)

    def check(self, reader, writer):
        return self.ask("check", reader, writer=writer)

    def validate(self, schema, payload):
        return self.ask("validate", schema, payload)

    def encode(self, schema, text, message=""):
        return base64.b64decode(self.ask("encode", schema, json=text, message=message))

    def decode(self, schema, payload, writer=None, message=""):
        return self.ask("decode", schema, payload, writer=writer or schema, message=message)

"""Exports a persistent query to Apache Flink: generates its script, and submits it to Flink's SQL Gateway."""

from __future__ import annotations

import contextlib
import dataclasses
import http.client
import json
import re
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ottla._client.api import client_of
from ottla._common.clock import monotonic
from ottla._common.error_codes import ErrorCode
from ottla.errors import Error, NotConnectedError, SqlError, TimedOutError, TopicExistsError
from ottla.sql import syntax
from ottla.sql.database import connect, literal
from ottla.sql.flink.expressions import Refusal, Term, flink_type, interval, kind, name, shown
from ottla.sql.flink.select import PASSED, Field, Input, Translation, within
from ottla.sql.model import GRACE, SECOND, Column, Relation

if TYPE_CHECKING:
    from ottla._client.api import BaseConnection
    from ottla.sql.runtime.catalog import Definition

# The timeout for one statement is long, because Flink plans and compiles a query before it responds.
_GATEWAY_SECONDS = 300
# The idle timeout has a minimum, because Flink also considers a partition idle that it has not read to its end.
_IDLE_MIN = 60 * SECOND
# This is the broker's default for transaction.max.timeout.ms. Flink would ask for an hour.
_TRANSACTION_MS = 900_000
# This is how the format kafka writes a NULL key. See `formats.NULL`.
_NULL_KEY = r"U&'\0000null'"
_SECURITY = re.compile(r"(security|sasl|ssl)\..*")
# All other security settings count as secrets.
_PUBLIC = re.compile(r".*\.(protocols?|mechanism|type|location|algorithm|suites|certificates)")
# Flink's Kafka connector has its own copy of Kafka's client under this prefix.
_SHADED = "org.apache.flink.kafka.shaded."


def script(connection: BaseConnection, definition: Definition, *, topic: str | None = None) -> str:
    """Flink SQL that recomputes a query from the same topics. Placeholders stand for the connection's secrets.

    It writes `topic`, by default the query's own plus "_flink". Raises SqlError if the query cannot be translated.
    """
    settings = {key: f"<{key}>" if _is_secret(key) else value for key, value in _settings(connection).items()}
    topic = topic or _topic(definition)
    notes, statements = translate(definition, settings, topic)
    notes.insert(
        0, f"Create the topic {topic} first{', with cleanup.policy=compact' if _is_table(definition) else ''}."
    )
    return "".join(f"-- {note}\n" for note in notes) + "\n".join(f"{statement};" for statement in statements)


def submit(connection: BaseConnection, definition: Definition, gateway: str, *, topic: str | None = None) -> Job:
    """Creates the topic, and starts the script as a job. The gateway gets the connection's credentials."""
    settings, topic = _settings(connection), topic or _topic(definition)
    _, statements = translate(definition, settings, topic)
    with session(gateway, [value for key, value in settings.items() if _is_secret(key)]) as execute:
        for statement in statements[:-1]:
            execute(statement)
        partitions = len(connection.topic(definition.relation.topic).partitions())
        try:
            policy = "compact" if _is_table(definition) else "delete"
            connection.create_topic(topic, partitions, settings={"cleanup.policy": policy})
        except TopicExistsError:
            reason = (
                f"the topic {topic} already exists, and a new job would write everything again; stop its job and "
                "delete it first"
            )
            raise TopicExistsError(ErrorCode.TOPIC_ALREADY_EXISTS, reason) from None
        try:
            return Job(gateway, execute(statements[-1])[0][0], topic)
        except Error as error:
            if error.code == ErrorCode.INVALID_REQUEST:
                # The gateway has rejected the statement. After any other error, the job may be running and need its
                # topic.
                connection.delete_topic(topic)
            raise


@dataclasses.dataclass(frozen=True)
class Job:
    """A Flink job, and the topic that it writes."""

    gateway: str
    id: str
    topic: str

    def status(self) -> str:
        """Returns the job's current status in Flink, such as RUNNING, RESTARTING, FAILED or CANCELED."""
        with session(self.gateway) as execute:
            return str(execute(f"DESCRIBE JOB {literal(self.id)}")[0][2])

    def stop(self) -> None:
        """Cancels the job, without a savepoint."""
        with session(self.gateway) as execute:
            execute(f"STOP JOB {literal(self.id)}")

    def __str__(self) -> str:
        return f"Flink job {self.id} is {self.status()} and writes the topic {self.topic}."


@contextlib.contextmanager
def session(gateway: str, secrets: Sequence[str] = ()) -> Iterator[Callable[[str], list[list[Any]]]]:
    """A session of the SQL Gateway, as a function that runs a statement and returns the first rows of its result."""
    if not re.fullmatch(r"https?://[^\s@?#]+", gateway):
        raise Error(ErrorCode.INVALID_ARGUMENT, "the SQL Gateway needs a URL without a user, such as http://flink:8083")

    def request(method: str, path: str, body: object = None) -> Any:
        data = None if body is None else json.dumps(body).encode()
        url, headers = f"{gateway.rstrip('/')}/v1/sessions{path}", {"Content-Type": "application/json"}
        try:
            with urllib.request.urlopen(
                urllib.request.Request(url, data, headers, method=method), timeout=_GATEWAY_SECONDS
            ) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            cause = _root_cause(error.read().decode(errors="replace"), secrets) or error.reason
            if not path or error.code not in (400, 500):
                raise Error(ErrorCode.TRANSPORT, f"{gateway} responded with {error.code}: {cause}") from None
            raise Error(ErrorCode.INVALID_REQUEST, f"Flink reported: {cause}") from None
        except (OSError, ValueError, http.client.HTTPException) as error:
            reason = f"no SQL Gateway responds at {gateway}: {getattr(error, 'reason', error)}"
            raise NotConnectedError(ErrorCode.TRANSPORT, reason) from None

    def execute(statement: str) -> list[list[Any]]:
        operation = request("POST", f"/{handle}/statements", {"statement": statement})["operationHandle"]
        end = monotonic() + _GATEWAY_SECONDS
        while (page := request("GET", f"/{handle}/operations/{operation}/result/0"))["resultType"] == "NOT_READY":
            if monotonic() > end:
                raise TimedOutError(ErrorCode.TIMED_OUT, f"Flink did not run a statement within {_GATEWAY_SECONDS} s")
            time.sleep(0.05)
        return [row["fields"] for row in page["results"]["data"]]

    handle = request("POST", "", {})["sessionHandle"]
    try:
        yield execute
    finally:
        # A failure to close the session is harmless: the gateway ends idle sessions itself, and jobs outlive them.
        with contextlib.suppress(Error):
            request("DELETE", f"/{handle}")


def _root_cause(response: str, secrets: Sequence[str]) -> str:
    """The last cause in a Java stack trace. It may quote the options of a table."""
    with contextlib.suppress(ValueError, LookupError, TypeError):
        response = json.loads(response)["errors"][-1]
    cause = re.split(r"\n\t(?:at |\.\.\.)", response.rpartition("Caused by: ")[2])[0].strip()
    for secret in secrets:
        for part in filter(None, (secret, secret.replace("'", "''"), *re.findall(r'password="(.+?)"', secret))):
            cause = cause.replace(part, "<secret>")
    return re.sub(r"^[\w.$]+(Exception|Error): ", "", cause)[:2000]


def _is_table(definition: Definition) -> bool:
    return definition.relation.kind == "table"


def _topic(definition: Definition) -> str:
    return f"{definition.relation.topic}_flink"


def _is_secret(key: str) -> bool:
    return key != "bootstrap.servers" and not _PUBLIC.fullmatch(key)


def _settings(connection: BaseConnection) -> dict[str, str]:
    found = {
        key: value
        for key, value in client_of(connection).settings
        if key == "bootstrap.servers" or _SECURITY.match(key)
    }
    if "sasl.jaas.config" in found:
        found["sasl.jaas.config"] = re.sub(r"^\s*(?=org\.apache\.kafka\.)", _SHADED, found["sasl.jaas.config"])
    return found


def translate(definition: Definition, settings: Mapping[str, str], topic: str) -> tuple[list[str], list[str]]:
    """Notes on what differs from Ottla's result, and the statements. `settings` are those of Kafka's client."""
    if definition.select is None or definition.is_insert:
        raise SqlError(
            f"{definition.name} is not a CREATE ... AS SELECT query, and only those can be translated for Flink"
        )
    try:
        return _translate(definition, {f"properties.{key}": value for key, value in settings.items()}, topic)
    except Refusal as refusal:
        reason = str(refusal)
        raise syntax.refusal(reason, definition.select, refusal.node) if refusal.node else SqlError(reason) from None


def _translate(definition: Definition, client: dict[str, str], topic: str) -> tuple[list[str], list[str]]:
    plan, relation, options = definition.plan(), definition.relation, definition.options
    assert definition.select is not None
    for source in plan.sources:
        if source.lookup:
            instead = "Flink would change earlier results when the table changes, so write ASOF JOIN"
            raise Refusal(f"the lookup join with {source.relation.name}", instead=instead)
    if definition.select.dialect == "ksqldb":
        raise Refusal("a query in ksqlDB's dialect")
    if options.max_delay is not None:
        raise Refusal("max_delay")
    if options.retention is not None and any(source.relation.kind == "table" for source in plan.sources):
        raise Refusal("retention in a query that reads a table", instead="Flink would also drop the table's rows")
    sources = [_Source(source.relation, plan.is_timed) for source in plan.sources]
    with connect() as db:
        translation = Translation(
            db, passes_joined=bool(plan.unnamed_key and plan.result.joined_on and not definition.select.partition_by)
        )
        tree = syntax.parse(db, definition.select.sql)
        result = translation.query(tree, {source.name.lower(): source.input for source in sources})
    columns, values = _sink(relation, result, plan.keyed)
    common = f"WITH {', '.join(translation.common_tables)}\n" if translation.common_tables else ""
    select = f"{common}SELECT {', '.join(values)}\nFROM {result.sql} AS `_`"

    job = {
        "pipeline.name": topic,
        # Each checkpoint commits a transaction, so this interval is the latency of the output.
        "execution.checkpointing.interval": "1 s",
        "table.local-time-zone": "UTC",
        # -1 makes all operators use the parallelism of the job.
        "table.exec.resource.default-parallelism": "-1",
    }
    if options.retention is not None:
        job["table.exec.state.ttl"] = f"{options.retention // 1000} ms"
    if result.is_grouped:
        # Flink need not reorder the changes of a key, because they all come from one task, in order.
        job["table.exec.sink.upsert-materialize"] = "NONE"
    statements = [f"SET {literal(key)} = {literal(value)}" for key, value in job.items()]
    statements += [
        statement for source in sources for statement in source.declarations(select, definition, client, topic)
    ]
    sink = {
        "sink.delivery-guarantee": "exactly-once",
        "sink.transactional-id-prefix": topic,
        "properties.transaction.timeout.ms": str(_TRANSACTION_MS),
        "value.json.timestamp-format.standard": "ISO-8601",
        "value.json.encode.decimal-as-plain-number": "true",
    }
    # The buffer drops the tombstone that comes before each new row of a key. But its writer always has the job's
    # parallelism. After a stage with another, such as a rank without partitions, the changes would lose their order.
    if relation.kind == "table" and result.is_grouped and result.key:
        sink |= {"sink.buffer-flush.max-rows": "10000", "sink.buffer-flush.interval": "1 s"}
    own = f"{relation.name}_flink"
    statements.append(_table(dataclasses.replace(relation, name=own, topic=topic), columns, client | sink))
    notes = ["Flink has no dead letters: it drops late records, and a bad record fails the job or changes the result."]
    if "DESCRIPTOR(" in select:
        notes.append("Flink writes a window only when the watermark has passed its end.")
    if options.retention is not None:
        notes.append("Flink measures the retention by wall-clock time, not by event time.")
    if "SESSION(" in select or "SYSTEM_TIME" in select:
        notes.append("Flink truncates event times to milliseconds in sessions and ASOF joins.")
    if any(map(_is_secret, (key.removeprefix("properties.") for key in client))):
        notes.append(f"Replace each <placeholder>. The name of a login module begins with {_SHADED}org.apache.kafka.")
    return notes, [*statements, f"INSERT INTO {name(own)}\n{select}"]


def _table(relation: Relation, columns: list[str], options: Mapping[str, str]) -> str:
    """Flink reads and writes each key as it is, in the column `_key`. So keys can be NULL, and have Ottla's formats."""
    if relation.value_format != "json" or relation.key_format not in ("kafka", "json"):
        wrong = relation.key_format if relation.value_format == "json" else relation.value_format
        raise Refusal(f"the format {wrong} of {relation.name}", instead="use json")
    if relation.dialect == "ksqldb" or relation.timestamp_format or relation.headers or not relation.wraps:
        raise Refusal(f"ksqlDB's dialect, timestamp_format, HEADERS or wrap_single_value in {relation.name}")
    if relation.unit not in (None, "ms"):
        raise Refusal(f"timestamp_unit = '{relation.unit}' in {relation.name}")
    is_table = relation.kind == "table"
    head = {"connector": "upsert-kafka" if is_table else "kafka", "topic": relation.topic, "value.format": "json"}
    if any(column.startswith("`_key` ") for column in columns):
        head |= {"key.format": "raw", "value.fields-include": "EXCEPT_KEY"} | (
            {} if is_table else {"key.fields": "_key"}
        )
    lines = ",\n  ".join([*columns, "PRIMARY KEY (`_key`) NOT ENFORCED"] if is_table else columns)
    pairs = ",\n  ".join(f"{literal(key)} = {literal(value)}" for key, value in {**head, **options}.items())
    return f"CREATE TEMPORARY TABLE {name(relation.name)} (\n  {lines}\n) WITH (\n  {pairs}\n)"


def _bare_key(relation: Relation) -> str | None:
    """The type of a key that is one value in the format kafka."""
    is_bare = len(relation.key) == 1 and relation.key_format == "kafka"
    return dict(relation.columns)[relation.key[0]] if is_bare else None


def _hexadecimal(number: str, type: str) -> str:
    return f"RIGHT(LPAD(HEX(CAST({number} AS BIGINT)), 16, '0'), {8 if type == 'INTEGER' else 16})"


def _parsed(text: str, type: str) -> str:
    """Reads a value from its text. A time may be milliseconds since 1970, or ISO 8601 with or without a zone."""
    if kind(type) == "date":
        return f"CAST({text} AS DATE)"
    if kind(type) != "time":
        return text if type == "VARCHAR" else f"CAST({text} AS {flink_type(type)})"
    local, sign = "CAST(REPLACE({}, 'T', ' ') AS TIMESTAMP(6))".format, f"SUBSTRING({text}, -6, 1)"
    minutes = f"CAST(SUBSTRING({text}, -6, 3) AS INT) * 60 + CAST({sign} || SUBSTRING({text}, -2) AS INT)"
    return (
        f"CASE WHEN IS_DIGIT({text}) THEN CAST(TO_TIMESTAMP_LTZ(CAST({text} AS BIGINT), 3) AS TIMESTAMP(6))\n"
        f"    WHEN CHAR_LENGTH({text}) > 24 AND {sign} IN ('+', '-')\n"
        f"    THEN {local(f'SUBSTRING({text}, 1, CHAR_LENGTH({text}) - 6)')} - ({minutes}) * INTERVAL '1' MINUTE\n"
        f"""    ELSE {local(f"REPLACE({text}, 'Z', '')")} END"""
    )


class _Source:
    """A stream or a table as an input. Only the columns that the query uses are declared, as only those are checked."""

    def __init__(self, relation: Relation, is_timed: bool) -> None:
        self.name, self._relation, self._is_timed = relation.name, relation, is_timed
        self._key = bare if (bare := _bare_key(relation)) in ("INTEGER", "BIGINT") else "VARCHAR"
        own = [Field(column, self._term(self._own(column, type), type)) for column, type in relation.columns]
        terms = {
            "rowkey": self._term("_rowkey", "VARCHAR" if self._key == "VARCHAR" else "BLOB"),
            "rowtime": self._term("_rowtime" if relation.event_time == "rowtime" else "_timestamp", "TIMESTAMP"),
            "rowpartition": self._term("_partition", "INTEGER"),
            "rowoffset": self._term("_offset", "BIGINT"),
        }
        own += [Field(column, terms[column], is_hidden=True) for column, _ in relation.pseudocolumns if column in terms]
        at = [field.name for field in own].index(relation.event_time)
        passed = (
            self._term("_key_bytes", "BLOB"),
            terms["rowtime"],
            terms["rowpartition"],
            terms["rowoffset"],
            own[at].term,
        )
        if is_timed:
            own[at] = own[at]._replace(term=own[at].term._replace(time="{t}.`_event_time`"))
        self.input = Input(name(relation.name), own)
        if relation.kind == "stream":
            own += [Field(column, term, is_hidden=True) for column, term in zip(PASSED, passed)]
        elif bare == self._key or not relation.key:
            key = next((field.term for field in own if (field.name,) == relation.key), terms["rowkey"])
            self.input.versions = (key, name(f"{relation.name}_versions"), "`_key`")
        elif len(relation.key) == 1 and dict(relation.columns)[relation.key[0]] in ("INTEGER", "BIGINT"):
            [key] = (field.term for field in own if (field.name,) == relation.key)
            self.input.versions = (key, name(f"{relation.name}_versions"), name(relation.key[0]))

    @staticmethod
    def _term(column: str, type: str) -> Term:
        return Term("{t}." + name(column), type)

    def _own(self, column: str, type: str) -> str:
        is_parsed = kind(type) in ("time", "date") and column not in self._relation.key
        return f"{column}_parsed" if is_parsed else column

    def _value(self, column: str, type: str, is_raw: bool) -> tuple[list[str], str]:
        """The declaration of the field that a column is read from, and the column's value."""
        relation, text = self._relation, f"NULLIF(`_key`, {_NULL_KEY})"
        if column not in relation.key and not is_raw:
            if kind(type) in ("time", "date"):
                return [f"{name(column)} STRING"], _parsed(name(column), type)
            return [f"{name(column)} {flink_type(type)}"], name(column)
        if not re.fullmatch(r"\w+", column) or flink_type(type).startswith(("ARRAY", "ROW")):
            raise Refusal(f"the column {column} of the type {type} in a key or after ASOF JOIN")
        if column not in relation.key:
            return [], _parsed(f"JSON_VALUE(`_value`, '$.{column}')", type)
        if kind(type) == "float":
            raise Refusal(f"the key {column} of the type {type}")
        if self._key != "VARCHAR":
            return [], "`_key`"
        if len(relation.key) > 1:
            text = f"JSON_VALUE(`_key`, '$.{column}')"
        elif relation.key_format == "json":
            text = "JSON_VALUE('[' || `_key` || ']', '$[0]')"
        return [], _parsed(text, type)

    def declarations(self, select: str, definition: Definition, client: Mapping[str, str], group: str) -> Iterator[str]:
        relation, (_, view, key) = self._relation, self.input.versions or (None, "", "")
        if view and f"{view} FOR SYSTEM_TIME" in select:
            # In upsert-kafka a tombstone gets the time of the version that it deletes, so that version would be lost.
            records = dataclasses.replace(relation, name=f"{relation.name}_records", kind="stream")
            yield self._declaration(records, select, definition, client, group)
            rank = f"ROW_NUMBER() OVER (PARTITION BY {key} ORDER BY `_event_time` DESC)"
            ranked = f"SELECT *, {rank} AS `_rank` FROM {name(records.name)}"
            yield f"CREATE TEMPORARY VIEW {view} AS SELECT * FROM (\n  {ranked}\n) WHERE `_rank` = 1"
        if re.search(f"(FROM|JOIN|TABLE) {re.escape(self.input.sql)}", select):
            yield self._declaration(relation, select, definition, client, group)

    def _declaration(
        self, declared: Relation, select: str, definition: Definition, client: Mapping[str, str], group: str
    ) -> str:
        relation, event_time, is_raw = self._relation, "`_timestamp`", declared != self._relation
        columns = [f"`_key` {flink_type(self._key)}", "`_timestamp` TIMESTAMP(3) METADATA FROM 'timestamp' VIRTUAL"]
        for metadata, type in (("partition", "INT"), ("offset", "BIGINT")):
            if f"`_{metadata}`" in select:
                columns.append(f"`_{metadata}` {type} METADATA FROM '{metadata}' VIRTUAL")
        for column, type in relation.columns:
            own = name(self._own(column, type))
            if f".{own}" in select or column == relation.timestamp:
                stored, value = self._value(column, type, is_raw)
                columns += stored
                if value != own:
                    columns.append(f"{own} AS {value}")
                if column == relation.timestamp:
                    event_time = value if kind(type) == "time" else _parsed(shown(Term(value, type)), "TIMESTAMP")
                    event_time = f"COALESCE({event_time}, `_timestamp`)" if relation.kind == "table" else event_time
        computed = {"`_rowkey`": f"NULLIF(`_key`, {_NULL_KEY})", "`_rowtime`": event_time}
        computed["`_key_bytes`"] = (
            "CAST(`_key` AS BYTES)" if self._key == "VARCHAR" else f"UNHEX({_hexadecimal('`_key`', self._key)})"
        )
        columns += [f"{own} AS {value}" for own, value in computed.items() if own in select]
        options = {**client, "properties.group.id": group, "properties.isolation.level": "read_committed"}
        if is_raw:
            columns, options = ["`_value` STRING", *columns], {"value.format": "raw", **options}
        if self._is_timed:
            # Flink also drops a record that is at the watermark, and Ottla does not.
            grace = 1000 + next(it for it in (definition.options.grace, relation.grace, GRACE) if it is not None)
            columns += [
                f"`_event_time` AS CAST({event_time} AS TIMESTAMP(3))",
                f"WATERMARK FOR `_event_time` AS `_event_time` - {interval(grace)}",
            ]
            if definition.options.idle is not None:
                options["scan.watermark.idle-timeout"] = f"{max(definition.options.idle, _IDLE_MIN) // 1000} ms"
        starts = definition.starts.get(relation.name) if definition.options.start != "earliest" else None
        if starts and relation.kind == "table":
            raise Refusal(f"start = '{definition.options.start}' for the table {relation.name}")
        if starts:
            offsets = ";".join(f"partition:{partition},offset:{offset}" for partition, offset in starts.items())
            options |= {"scan.startup.mode": "specific-offsets", "scan.startup.specific-offsets": offsets}
        elif declared.kind == "stream":
            options["scan.startup.mode"] = "earliest-offset"
        return _table(declared, columns, options)


def _json(term: Term) -> str:
    """A part of a key, as formats.py writes it."""
    if kind(term.type) == "text":
        return f"JSON_STRING({term.sql})"
    return f"'\"' || {_text(term)} || '\"'" if kind(term.type) in ("time", "date") else shown(term)


def _text(term: Term) -> str:
    if kind(term.type) != "time":
        return shown(term)
    iso = f"REPLACE({shown(term._replace(type='TIMESTAMP'))}, ' ', 'T')"
    return iso if term.type == "TIMESTAMP" else f"{iso} || 'Z'"


def _key(relation: Relation, parts: Sequence[Term]) -> tuple[str, str]:
    """The type and the value of the bytes that formats.py makes of a key."""
    bare = _bare_key(relation)
    if bare in ("INTEGER", "BIGINT"):
        return "BYTES", f"UNHEX(COALESCE({_hexadecimal(parts[0].sql, bare)}, '006E756C6C'))"
    if bare:
        return "STRING", f"COALESCE({_text(parts[0])}, {_NULL_KEY})"
    texts = [f"COALESCE({_json(part)}, 'null')" for part in parts]
    if len(relation.key) == 1:
        return "STRING", texts[0]
    names = [literal(json.dumps(column, ensure_ascii=False) + ":") for column in relation.key]
    members = " || ',' || ".join([f"{label} || {text}" for label, text in zip(names, texts)] or texts or ["''"])
    return "STRING", f"'{{' || {members} || '}}'" if names else f"'[' || {members} || ']'"


def _sink(relation: Relation, result: Input, keyed: bool) -> tuple[list[str], list[str]]:
    """The columns of the new topic, and their values."""
    terms = [within(field.term, "`_`") for field in result.fields if not field.is_hidden]
    if [term.type for term in terms] != [type for _, type in relation.columns]:
        raise Refusal("a result whose columns or types differ from its SELECT")
    named = dict(zip((column for column, _ in relation.columns), terms))
    types = ["TIMESTAMP_LTZ(6)" if "TIME ZONE" in term.type else flink_type(term.type) for term in terms]
    columns = [(f"{name(column)} {type}", term.sql) for (column, term), type in zip(named.items(), types)]
    columns = [(own, f"CAST({sql} AS TIMESTAMP_LTZ(6))" if own.endswith("LTZ(6)") else sql) for own, sql in columns]
    if joined := result.passed("_joined"):
        unnamed = dataclasses.replace(relation, columns=(Column("key", joined.type),), key=("key",))
        type, key = _key(unnamed, [within(joined, "`_`")])
        columns.append((f"`_key` {type}", key))
    elif keyed:
        if not relation.key and not result.key and not result.is_grouped:
            raise Refusal("a result whose key is not among its columns", instead="select the key")
        type, key = _key(
            relation, [named[column] for column in relation.key] or [within(term, "`_`") for term in result.key]
        )
        columns.append((f"`_key` {type}", key))
    elif passed := result.passed("_key"):
        columns.append(("`_key` BYTES", within(passed, "`_`").sql))
    if relation.kind == "stream" and (passed := result.passed("_time")):
        at = f"CAST({within(passed, '`_`').sql} AS TIMESTAMP_LTZ(3))"
        columns.append(("`_timestamp` TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'", at))
    return [own for own, _ in columns], [sql for _, sql in columns]

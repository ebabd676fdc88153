"""The tables of differences from Apache Kafka agree with the code: APIs, defaults and limits."""

import math
import re

from pages import ROOT

CLIENT_SCOPES = ("producer", "consumer", "admin", "clients", "producer_and_consumer")
# The constants of core/foundation/model/limits, in the order of the page's rows.
LIMITS = """
    kFrameSizeMax kBatchUncompressedSizeMax kConvertedSizeMax kHighlyCompressedSizeMax
    kRequestElementsBase kRequestElementsMax kRequestTextSizeBase kTagsSkippedMax kPartitionsMax
    kPartitionsPerTopicMax kReplicasPerBrokerMax kQuorumVotersMax kAclsMax kClientQuotasMax kQuotaNameSizeMax
    kProducersMax kTransactionalIdsMax kTransactionRecordSizeMax kGroupStringSizeMax kShareGroupIdSizeMax
    kShareMemberTopicsMax kShareGroupsMax kStoredSharePartitionsMax kShareSessionPartitionsMax kSubtopologiesMax
    kSubtopologyIdSizeMax kTopologyTopicsMax kStreamsTasksMax kPatternSizeMax kPatternProgramMax
    kConfigResourcesDescribedMax kOtherConfigsDescribedMax kAutoCreatedTopicsMax kFetchSessionPartitionsMax
    kFetchSessionMissingMax kPendingAuthenticationsMax kUnauthenticatedRequestsMax kClientChainSizeMax
    kTokenSizeMax kTokenGroupsSizeMax kTokenKeysMax
    kScramMessageSizeMax
""".split()
VALUE = r'\s*("[^"]*"|\w+)'


def source(path):
    return (ROOT / path).read_text(encoding="utf-8")


def table(heading, page="reference/differences.md"):
    """The cells of the first table under a heading, without its head."""
    lines = re.search(rf"^#+ {heading}\n.*?((?:^\|[^\n]*\n)+)", source(f"docs/{page}"), re.M | re.S)[1].splitlines()
    return [[cell.strip() for cell in line.strip("|").split("|")] for line in lines[2:]]


def spans(text):
    return re.findall(r"`([^`]+)`", text)


def settings(*scopes):
    """(name, Kafka's default, the rest of the row) for each row of the settings table that has one of the scopes."""
    for path in sorted((ROOT / "core/foundation/model/settings").glob("*.inc")):
        for row in re.split(r"^(?=\w+\()", path.read_text(encoding="utf-8"), flags=re.M)[1:]:
            scope, name, default, rest = re.match(rf'(\w+)\("([^"]+)",\s*\w+,{VALUE}(.*)', row, re.S).groups()
            if scope in scopes:
                yield name, default, rest


def other_defaults(*scopes):
    """{name: [Kafka's default, ours]}. None stands for no value."""
    found = {}
    for name, kafka, rest in settings(*scopes):
        calls = [re.search(rf"\.{method}\({VALUE}", rest) for method in ("on_node", "ours")]
        ours = next((call[1] for call in calls if call), kafka)
        if ours != kafka:
            found[name] = [value[1:-1] if value[0] == '"' else None for value in (kafka, ours)]
    return found


def shown_values(cells):
    return [next(iter(spans(cell)), None) for cell in cells]


def test_the_apis_that_are_not_served_are_listed():
    known = re.findall(r"^OTTLA_WIRE_API\(\d+, (\w+)", source("core/protocol/wire/apis.inc"), re.M)
    served = re.findall(r"^OTTLA_SERVED\(\d+, (\w+)", source("core/broker/api/served.inc"), re.M)
    assert {name for row in table("Missing features") for name in spans(row[2])} == set(known) - set(served)


def test_the_other_defaults_of_nodes_are_listed():
    shown = {spans(row[0])[0]: shown_values(row[1:3]) for row in table("Defaults")}
    assert shown == other_defaults("node", "everywhere")


def test_the_other_defaults_of_the_client_are_listed():
    shown = {
        spans(row[0])[0]: shown_values(row[1:3]) for row in table("Ottla's own client", "guides/from-apache-kafka.md")
    }
    defaults = other_defaults(*CLIENT_SCOPES)
    assert shown == {name: values for name, values in defaults.items() if not name.endswith("serializer")}


def test_the_limits_are_those_of_the_code():
    def number(text):
        units = {"KiB": 2**10, "MiB": 2**20}
        return math.prod(units.get(word) or int(word) for word in re.findall(r"[KM]iB|\d+", re.sub("[,']", "", text)))

    headers = "".join(map(source, ROOT.glob("core/foundation/model/limits/*.h")))
    constants = dict(re.findall(r"(k\w+) =\s+([^;]+);", headers))
    assert [number(row[1]) for row in table("Fixed limits", "operating/limits.md")] == [
        number(constants[name]) for name in LIMITS
    ]

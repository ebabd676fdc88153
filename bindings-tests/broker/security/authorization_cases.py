"""The requests of authorization_test.py.

Each is made from a fixture (authorization_fixture.py), and has the members of all its versions.
"""

import collections

from authorization_fixture import BROKER, GROUP, GROUP_KINDS, TOPIC, acl, acls_of, credential, joining
from harness.protocol import batch

Case = collections.namedtuple("Case", "title api variant make versions")
CASES = []
TOPICS, GROUPS, TRANSACTIONS, USERS = ["no topic", "foreign"], ["no group"], ["no transaction"], ["no user"]
WAIT = dict(timeout_ms=30_000)


def case(title, variants, make, since=0, until=99):
    for variant in ["", *variants]:
        CASES.append(
            Case(f"{title} ({variant})" if variant else title, title.split()[0], variant, make, range(since, until + 1))
        )


def among(_made, **body):
    """A request for a list names nothing, but there must be something to list."""
    return body


def produce(s, transactional_id=None, producer_id=-1, producer_epoch=-1):
    records = batch(producer_id, producer_epoch, transactional_id is not None)
    return dict(
        transactional_id=transactional_id,
        acks=-1,
        topic_data=s.each(id="topic_id", watch="end", partition_data=[dict(records=records)]),
        **WAIT,
    )


def fetch(s, **more):
    return dict(topics=s.each("topic", "topic_id", partitions=[dict(partition_max_bytes=100)]), **more)


def metadata(topics, create=False):
    return dict(
        topics=topics,
        allow_auto_topic_creation=create,
        include_cluster_authorized_operations=True,
        include_topic_authorized_operations=True,
    )


def offset_fetch(s, all=False):
    old, new = (None if all else s.each(id=id, partition_indexes=[0]) for id in (None, "topic_id"))
    return dict(group_id=s.group, topics=old, groups=[dict(group_id=s.group, topics=new)])


def coordinator(kind, key):
    return dict(key_type=kind, key=key, coordinator_keys=[key])


def delete_topics(s):
    topics = s.each(own=True, watch="partitions")
    return dict(topics=topics, topic_names=[topic["name"] for topic in topics], **WAIT)


def adding(s):
    return dict(s.transaction(), topics=s.each(partitions=[0]))


def settings_of(kind, names, key):
    return dict(resources=[dict(resource_type=kind, resource_name=name, configuration_keys=[key]) for name in names])


# The lists come first, while they are short.
case("Metadata of all topics", ["foreign"], lambda s: among(s.topics(), **metadata(None)), since=1)
case("DescribeTopicPartitions of all topics", ["foreign"], lambda s: among(s.topics()))
case("ListGroups", [], lambda s: among(s.group))
case("ListTransactions", [], lambda s: among(s.transaction()))
case("ListConfigResources", [], lambda s: among(s.topics(), resource_types=[TOPIC]))
case("DescribeProducers", TOPICS, lambda s: dict(topics=s.each(partition_indexes=[0])))

case("Produce", TOPICS, produce)
case(
    "Produce with a producer id",
    [],
    lambda s: produce(s, None, s.do("InitProducerId", 4, transactional_id=None)["producer_id"], 0),
)
case("Produce in a transaction", TRANSACTIONS, lambda s: produce(s, **s.transaction(open=True)))
case("Fetch", TOPICS, fetch)
case("Fetch as a follower", ["no topic"], lambda s: fetch(s, replica_id=5, replica_state=dict(replica_id=5)))
case("ListOffsets", TOPICS, lambda s: dict(replica_id=-1, topics=s.each(partitions=[dict(timestamp=-1)])))
case("OffsetForLeaderEpoch", TOPICS, lambda s: dict(topics=s.each("topic", partitions=[{}])))
case(
    "DeleteRecords", TOPICS, lambda s: dict(topics=s.each(own=True, watch="start", partitions=[dict(offset=1)]), **WAIT)
)

case("Metadata", TOPICS, lambda s: metadata(s.each(watch="partitions")), since=4)
case("Metadata that may create", ["no topic"], lambda s: metadata(s.each(watch="partitions"), create=True))
case("Metadata by id", TOPICS, lambda s: metadata([dict(name=None, topic_id=id) for _, id in s.topics()]), since=12)
case("DescribeTopicPartitions", TOPICS, lambda s: dict(topics=s.each()))
case(
    "CreateTopics",
    TOPICS,
    lambda s: dict(topics=s.each(watch="partitions", num_partitions=1, replication_factor=1), **WAIT),
)
case("DeleteTopics", TOPICS, delete_topics)
case(
    "DeleteTopics by id",
    TOPICS,
    lambda s: dict(topics=[dict(name=None, topic_id=id) for _, id in s.topics(True, "partitions")], **WAIT),
    since=6,
)
case(
    "CreatePartitions",
    TOPICS,
    lambda s: dict(topics=s.each(own=True, watch="partitions", count=2, assignments=None), **WAIT),
)

case("FindCoordinator of a group", GROUPS, lambda s: coordinator(0, s.group))
case(
    "OffsetCommit",
    TOPICS + GROUPS,
    lambda s: dict(group_id=s.group, topics=s.each(id="topic_id", partitions=[dict(committed_offset=2)])),
)
case("OffsetFetch", TOPICS + GROUPS, offset_fetch)
case("OffsetFetch of all topics", ["foreign"], lambda s: offset_fetch(s, all=True), since=2)
case("OffsetDelete", TOPICS + GROUPS, lambda s: dict(group_id=s.group, topics=s.each(partitions=[{}])))
case("JoinGroup", GROUPS, lambda s: joining(s.watched_group()))
case("SyncGroup", GROUPS, lambda s: dict(s.member, generation_id=1, protocol_type="test", protocol_name="any"))
case("Heartbeat", GROUPS, lambda s: dict(s.member, generation_id=1))
case("LeaveGroup", GROUPS, lambda s: dict(s.member, members=[dict(member_id=s.member["member_id"])]))
case("DescribeGroups", GROUPS, lambda s: dict(groups=[s.member["group_id"]], include_authorized_operations=True))
case("DeleteGroups", GROUPS, lambda s: dict(groups_names=[s.watched_group()]))
for kind, (_, join) in GROUP_KINDS.items():
    case(
        f"{kind}GroupHeartbeat",
        TOPICS,
        lambda s, kind=kind, join=join: join(s.group_of(kind, joined=False), [name for name, _ in s.topics()]),
    )
    case(
        f"{kind}GroupDescribe",
        ["foreign"] + GROUPS,
        lambda s, kind=kind: dict(group_ids=[s.group_of(kind, joined=True)], include_authorized_operations=True),
    )
case("StreamsGroupTopologyDescriptionUpdate", [], lambda s: dict(group_id=s.name("group"), topology_description={}))

SHARE_MEMBER = dict(member_id="AAECAwQFBgcICQoLDA0ODw")
case(
    "ShareFetch",
    [],
    lambda s: dict(
        s.share_offsets("topic_id", start=0, partitions=[{}]),
        max_wait_ms=10_000,
        min_bytes=1,
        max_records=1,
        batch_size=1,
        **SHARE_MEMBER,
    ),
)
case(
    "ShareAcknowledge without a session",
    [],
    lambda s: dict(group_id=s.name("group"), share_session_epoch=1, **SHARE_MEMBER),
)
case("DescribeShareGroupOffsets", ["foreign"], lambda s: dict(groups=[s.share_offsets(partitions=[0])]))
case(
    "DescribeShareGroupOffsets of all topics",
    ["foreign"],
    lambda s: dict(groups=[dict(s.share_offsets(), topics=None)]),
)
case("AlterShareGroupOffsets", ["foreign"], lambda s: s.share_offsets(partitions=[dict(start_offset=0)]))
case("DeleteShareGroupOffsets", ["foreign"], lambda s: s.share_offsets())

case(
    "FindCoordinator of a transaction",
    TRANSACTIONS,
    lambda s: coordinator(1, s.transaction()["transactional_id"]),
    since=1,
)
case("InitProducerId", [], lambda s: dict(transactional_id=None))
case(
    "InitProducerId for transactions",
    TRANSACTIONS,
    lambda s: dict(transactional_id=s.transaction()["transactional_id"], transaction_timeout_ms=900_000),
)
case(
    "AddPartitionsToTxn",
    TOPICS + TRANSACTIONS,
    lambda s: {f"v3_and_below_{name}": value for name, value in adding(s).items()},
    until=3,
)
case("AddPartitionsToTxn as a broker", TOPICS + TRANSACTIONS, lambda s: dict(transactions=[adding(s)]), since=4)
case("AddOffsetsToTxn", GROUPS + TRANSACTIONS, lambda s: dict(s.transaction(), group_id=s.group))
case(
    "TxnOffsetCommit",
    TOPICS + GROUPS + TRANSACTIONS,
    lambda s: dict(
        s.transaction(group=s.group),
        group_id=s.group,
        topics=s.each(id="topic_id", partitions=[dict(committed_offset=2)]),
    ),
)
case(
    "TxnOffsetCommit that begins a transaction",
    [],
    lambda s: dict(s.transaction(), group_id=s.group, topics=s.each(id="topic_id", partitions=[{}])),
    since=5,
)
case("EndTxn", TRANSACTIONS, lambda s: dict(s.transaction(open=True), committed=True))
case(
    "WriteTxnMarkers",
    TOPICS,
    lambda s: dict(markers=[dict(producer_id=10**6 + s.number, topics=s.each(watch="end", partition_indexes=[0]))]),
)
case(
    "DescribeTransactions",
    ["foreign"] + TRANSACTIONS,
    lambda s: dict(transactional_ids=[s.transaction(open=True)["transactional_id"]]),
)

case(
    "DescribeConfigs of a topic", TOPICS, lambda s: settings_of(TOPIC, [name for name, _ in s.topics()], "retention.ms")
)
case("DescribeConfigs of a group", GROUPS, lambda s: settings_of(GROUP, [s.group], "consumer.session.timeout.ms"))
case("DescribeConfigs of a broker", [], lambda s: settings_of(BROKER, ["1"], "num.partitions"))
for api in "AlterConfigs", "IncrementalAlterConfigs":
    case(
        f"{api} of a topic",
        TOPICS,
        lambda s: dict(resources=[s.change(TOPIC, name, "max.message.bytes") for name, _ in s.topics()]),
    )
    case(
        f"{api} of a group", GROUPS, lambda s: dict(resources=[s.change(GROUP, s.group, "consumer.session.timeout.ms")])
    )
    case(f"{api} of a broker", [], lambda s: dict(resources=[s.change(BROKER, "1", "message.max.bytes")]))

case("DescribeAcls", USERS, lambda s: acls_of(s.user()))
case("CreateAcls", USERS, lambda s: dict(creations=[acl(s.user(), operation=4)]))
case("DeleteAcls", USERS, lambda s: dict(filters=[acls_of(s.user())]))
case("DescribeUserScramCredentials", USERS, lambda s: dict(users=[dict(name=s.user())]))
case("AlterUserScramCredentials", USERS, lambda s: dict(upsertions=[dict(credential(s.user()), iterations=5000)]))
case("AlterUserScramCredentials that removes", USERS, lambda s: dict(deletions=[dict(name=s.user(), mechanism=1)]))

case("DescribeCluster", [], lambda s: dict(include_cluster_authorized_operations=True))
case("DescribeLogDirs", TOPICS, lambda s: dict(topics=s.each("topic", partitions=[0])))
case("DescribeClientQuotas", [], lambda s: {})
case("AlterClientQuotas", [], lambda s: dict(entries=[s.quota()]))
case("AlterReplicaLogDirs", [], lambda s: dict(dirs=[dict(path="/nowhere", topics=s.each(partitions=[0]))]))
for verb in "Create", "Renew", "Expire", "Describe":
    case(f"{verb}DelegationToken", [], lambda s: {})
case("DescribeQuorum", [], lambda s: dict(topics=[dict(topic_name="__cluster_metadata", partitions=[{}])]))
case("ListPartitionReassignments", TOPICS, lambda s: dict(topics=s.each(partition_indexes=[0])))
# These change nothing in a cluster of one node, so only their responses show who is authorized.
case("ElectLeaders", TOPICS, lambda s: dict(topic_partitions=s.each("topic", partitions=[0])))
case("AlterPartitionReassignments", TOPICS, lambda s: dict(topics=s.each(partitions=[dict(replicas=[1])])))
case("UpdateFeatures", [], lambda s: dict(feature_updates=[dict(feature="group.version", max_version_level=1)]))
case("UnregisterBroker", [], lambda s: dict(broker_id=5))
case("UnregisterController", [], lambda s: dict(controller_id=5))
case(
    "AddRaftVoter",
    [],
    lambda s: dict(
        cluster_id="another",
        voter_id=5,
        voter_directory_id=b"d" * 16,
        listeners=[dict(name="CONTROLLER", host="127.0.0.1", port=1)],
        **WAIT,
    ),
)
case("RemoveRaftVoter", [], lambda s: dict(cluster_id="another", voter_id=5, voter_directory_id=b"d" * 16))

case("ApiVersions", [], lambda s: dict(client_software_name="test", client_software_version="1"))
case("SaslHandshake", [], lambda s: dict(mechanism="SCRAM-SHA-256"))
case("SaslAuthenticate", [], lambda s: dict(auth_bytes="n,,n=none,r=nonce"))
case("GetTelemetrySubscriptions", [], lambda s: {})
case("PushTelemetry", [], lambda s: dict(client_instance_id=b"c" * 16))

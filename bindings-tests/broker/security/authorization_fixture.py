"""The resources that a request of authorization_cases.py names.

A super user makes each on first use, and watches what becomes of it.
"""

import itertools
from functools import cached_property

from harness.protocol import ERRORS, batch, decode, encode, salted
from harness.waiting import eventually

PREFIX = "in."  # every ACL is for this prefix
TOPIC, GROUP, BROKER = 2, 32, 4  # resource types that have settings
NUMBERS = itertools.count(1)


def find(message, *names):
    """The values of all members with these names. Errors are given by name, and only if there are any."""
    if isinstance(message, list):
        return [value for item in message for value in find(item, *names)]
    if isinstance(message, dict):
        message = {
            name: ERRORS[item] if name == "error_code" else item
            for name, item in message.items()
            if item or name != "error_code"
        }
        return [value for name, item in message.items() for value in ([item] if name in names else find(item, *names))]
    return []


def credential(user):
    return dict(name=user, mechanism=1, iterations=4096, salt=b"salt", salted_password=salted("secret", b"salt", 4096))


def acl(user, kind=TOPIC, name="ruled", operation=3, prefixed=False, denied=False):
    return dict(
        resource_type=kind,
        resource_name=name,
        resource_pattern_type=4 if prefixed else 3,
        principal=f"User:{user}",
        host="*",
        operation=operation,
        permission_type=2 if denied else 3,
    )


def acls_of(user):
    return dict(
        resource_type_filter=1,
        resource_name_filter=None,
        pattern_type_filter=1,
        principal_filter=f"User:{user}",
        host_filter=None,
        operation=1,
        permission_type=1,
    )


def setting(kind, name, key, value):
    return dict(resource_type=kind, resource_name=name, configs=[dict(name=key, value=str(value))])


def joining(group):
    return dict(
        group_id=group,
        session_timeout_ms=1_000_000,
        rebalance_timeout_ms=1_000_000,
        protocol_type="test",
        protocols=[dict(name="any", metadata=b"m")],
    )


def subscribing(group, topics):
    return dict(
        group_id=group,
        member_id="member",
        rebalance_timeout_ms=1_000_000,
        subscribed_topic_names=topics,
        topic_partitions=[],
    )


def sharing(group, topics):
    return dict(group_id=group, member_id="member", subscribed_topic_names=topics)


def streaming(group, topics):
    return dict(
        group_id=group,
        member_id="member",
        process_id="process",
        rebalance_timeout_ms=1_000_000,
        topology=dict(subtopologies=[dict(subtopology_id="0", source_topics=topics)]),
        **dict.fromkeys(["active_tasks", "standby_tasks", "warmup_tasks"], ()),
    )


# For each kind of group with heartbeats: the version of its two APIs, and the request by which a member joins.
GROUP_KINDS = {"Consumer": (1, subscribing), "Share": (1, sharing), "Streams": (0, streaming)}


class Admin:
    def __init__(self, connection):
        self.connection = connection
        self.topic, self.foreign, _ = (self.create_topic(name) for name in (PREFIX + "topic", "foreign", "clock"))
        for kind in 0, 1:
            self.do("FindCoordinator", 3, key="any", key_type=kind)

    def do(self, api, version, **body):
        """Repeats the request until it succeeds."""
        return eventually(
            lambda: not any(find(response := self.connection.call(api, version, **body), "error_code")) and response
        )

    def create_topic(self, name):
        made = self.do(
            "CreateTopics", 7, topics=[dict(name=name, num_partitions=1, replication_factor=1)], timeout_ms=30_000
        )
        self.do(
            "Produce",
            9,
            acks=-1,
            timeout_ms=30_000,
            topic_data=[dict(name=name, partition_data=[dict(records=batch())])],
        )
        return name, made["topics"][0]["topic_id"]

    def await_metadata(self):
        """Kafka answers a change before its broker knows it. A broker that knows a later change knows that one, too."""
        mark = str(10**9 + next(NUMBERS))
        self.do("IncrementalAlterConfigs", 1, resources=[setting(TOPIC, "clock", "retention.ms", mark)])
        request = dict(resource_type=TOPIC, resource_name="clock", configuration_keys=["retention.ms"])
        eventually(lambda: find(self.do("DescribeConfigs", 4, resources=[request]), "value") == [mark])


class Fixture:
    """`variant` is "", "no topic" and the like if that thing does not exist, or "foreign" for a second topic without
    ACLs.
    """

    def __init__(self, admin, variant):
        self.admin, self.do, self.variant = admin, admin.do, variant
        self.number = next(NUMBERS)
        self.words = {}  # for names and ids, which differ from run to run
        self.probes = {}

    def name(self, word):
        name = f"{PREFIX}{word}{self.number}"
        self.words[name] = word
        return name

    def watch(self, fact, members, api, version, **body):
        self.probes[fact] = members.split(), api, version, encode(api, version, body)

    def state(self):
        def read(members, api, version, frame):
            return find(decode(api, version, self.admin.connection.exchange(frame)), *members)

        def settled():
            state = {fact: read(*probe) for fact, probe in self.probes.items()}
            return "Prepare" not in str(state.get("transaction")) and [state]

        return eventually(settled)[0]

    def topics(self, own=False, watch=""):
        """Names with ids. A request that spoils its topic needs its `own`."""
        if self.variant == "no topic":
            topics = {"topic": (self.name("topic"), b"an unknown topic")}
        else:
            topics = {"topic": self.admin.create_topic(self.name("topic")) if own else self.admin.topic}
        if self.variant == "foreign":
            topics["foreign"] = self.admin.create_topic(f"foreign{self.number}") if own else self.admin.foreign
        for word, (name, id) in topics.items():
            self.words.update({name: word, id: f"{word}-id"})
            if watch == "partitions":
                self.watch(
                    f"{word}-partitions",
                    "partition_index",
                    "Metadata",
                    9,
                    topics=[dict(name=name)],
                    allow_auto_topic_creation=False,
                )
            elif watch:
                self.watch(
                    f"{word}-{watch}",
                    "offset",
                    "ListOffsets",
                    5,
                    replica_id=-1,
                    topics=[dict(name=name, partitions=[dict(timestamp={"end": -1, "start": -2}[watch])])],
                )
        return list(topics.values())

    def each(self, name="name", id=None, own=False, watch="", **rest):
        """An entry of a request for each topic. `name` and `id` say what the request calls them."""
        return [{name: topic[0], **({id: topic[1]} if id else {}), **rest} for topic in self.topics(own, watch)]

    def known_topics(self):
        return [] if self.variant == "no topic" else [name for name, _ in self.topics()]

    def watch_offsets(self, group):
        self.watch(
            "offsets",
            "committed_offset error_code",
            "OffsetFetch",
            7,
            group_id=group,
            topics=self.each(partition_indexes=[0]),
            require_stable=True,
        )

    @cached_property
    def group(self):
        """It has offsets and no members."""
        group = self.name("group")
        if self.variant != "no group":
            topics = [
                dict(name=name, partitions=[dict(committed_offset=1)]) for name in self.known_topics() or ["clock"]
            ]
            self.do("OffsetCommit", 8, group_id=group, topics=topics)
        self.watch_offsets(group)
        return group

    def watched_group(self):
        self.watch("group", "group_state", "DescribeGroups", 5, groups=[self.group])
        return self.group

    @cached_property
    def member(self):
        group = self.watched_group()
        return dict(
            group_id=group,
            member_id="nobody"
            if self.variant == "no group"
            else self.do("JoinGroup", 3, **joining(group))["member_id"],
        )

    def group_of(self, kind, joined):
        group, (version, join) = self.name("group"), GROUP_KINDS[kind]
        if joined and self.variant != "no group":
            topics = self.known_topics()

            def is_assigned():
                response = self.do(f"{kind}GroupHeartbeat", version, **join(group, topics))
                return kind != "Share" or len(find(response, "topic_id")) == len(topics)

            eventually(is_assigned)  # Kafka first initializes the partitions of a share group
        self.watch("members", "member_id", f"{kind}GroupDescribe", version, group_ids=[group])
        return group

    def share_offsets(self, name="topic_name", start=1, **rest):
        """A request about a share group without members. Each of its topics has one record."""
        group, topics = self.name("group"), self.each("topic_name", "topic_id", own=True)

        def each(key="topic_name", **members):
            return [{key: topic[key], **members} for topic in topics]

        self.do("AlterShareGroupOffsets", 0, group_id=group, topics=each(partitions=[dict(start_offset=start)]))
        described = dict(group_id=group, topics=each(partitions=[0]))
        self.watch("offsets", "start_offset", "DescribeShareGroupOffsets", 0, groups=[described])
        return dict(group_id=group, topics=each(name, **rest))

    def quota(self):
        name = self.name("client")
        self.watch("quota", "value", "DescribeClientQuotas", 1, components=[dict(entity_type="client-id", match=name)])
        return dict(
            entity=[dict(entity_type="client-id", entity_name=name)], ops=[dict(key="producer_byte_rate", value=1)]
        )

    def transaction(self, open=False, group=None):
        producer = dict(transactional_id=self.name("transaction"), producer_id=10**6 + self.number, producer_epoch=0)
        id = producer["transactional_id"]
        if self.variant != "no transaction":
            producer["producer_id"] = self.do("InitProducerId", 4, transactional_id=id, transaction_timeout_ms=900_000)[
                "producer_id"
            ]
            if open and self.known_topics():
                self.do(
                    "AddPartitionsToTxn",
                    3,
                    **{
                        f"v3_and_below_{name}": value
                        for name, value in {**producer, "topics": self.each(partitions=[0])}.items()
                    },
                )
            if group:
                self.do("AddOffsetsToTxn", 3, **producer, group_id=group)
        self.watch(
            "transaction", "transaction_state producer_epoch topic", "DescribeTransactions", 0, transactional_ids=[id]
        )
        return producer

    def user(self):
        user = self.name("user")
        if self.variant != "no user":
            self.do("AlterUserScramCredentials", 0, upsertions=[credential(user)])
            self.do("CreateAcls", 3, creations=[acl(user)])
            self.admin.await_metadata()
        self.watch("password", "iterations", "DescribeUserScramCredentials", 0, users=[dict(name=user)])
        self.watch("rules", "operation", "DescribeAcls", 3, **acls_of(user))
        return user

    def change(self, kind, name, key):
        value = 50_000 + self.number % 10_000
        self.words[str(value)] = "new"
        request = dict(resource_type=kind, resource_name=name, configuration_keys=[key])
        self.watch(f"{self.words.get(name, 'broker')}-setting", "value", "DescribeConfigs", 4, resources=[request])
        return setting(kind, name, key, value)

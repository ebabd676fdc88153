@0xb3f2b4714f1a126c;

# How the nodes of an Ottla cluster talk to each other.
#
# Connections
# -----------
# Two nodes have one link at a time. A link is a pair of TCP connections, both opened by the same node:
#
#   control   the metadata quorum, heartbeats of brokers, and requests and responses of up to about 64 KiB
#   data      the replication of partitions, and larger requests and responses
#
# Every port on which a node serves Kafka's clients or its controller also takes these connections. The node that opens
# one first sends eight bytes:
#
#   89 4F 54 54 4C 41 0D 0A
#
# Read as a request of Kafka's protocol they begin with a negative size, so no client sends them. Cap'n Proto RPC
# follows at once, in both directions, with messages in the standard stream framing. The node that opened the connection
# is the "client" of Cap'n Proto's two-party network. The other one offers a PeerService as its bootstrap capability.
#
# Opening a link
# --------------
#   1. The caller opens the control connection and calls PeerService.open() with its own Node and the callee's id.
#   2. The callee refuses, with an error message, or accepts and gives the link a number.
#   3. The caller opens the data connection and calls PeerService.openData() with that number.
#   4. The link is open for the callee when it responds, and for the caller when it has the response.
#
# A node that opens a link has given up its older one to the same node. The callee drops everything of the older link
# that it has not served yet, and serves the new one only then. When either connection of a link ends, the link has
# ended, and both nodes close the other connection.
#
# Two nodes may call each other at the same time. Then the link of the node with the lower id counts: that node refuses
# the other's call, and the other one drops its own when it is called.
#
# If another process with the caller's id still has a link, the callee refuses too: two nodes may have been given one
# id. In both cases `retriable` is set, because the reason may be gone in a moment.
#
# Secure clusters
# ---------------
# In a secure cluster, a handshake of TLS 1.3 follows the eight bytes, and the RPC runs inside TLS. Both ends show a
# certificate of the cluster's authority for nodes, and trust no other authority. A rotation adds a second one for a
# while. The certificate's subject is
#
#   CN=node ID since EPOCH of CLUSTER
#
# EPOCH is that of the registration by which the node was admitted; 0 for the first node. The metadata keep it. A node
# refuses a certificate if it has read the metadata log beyond EPOCH, and finds no node that was admitted with this ID
# and EPOCH.
# The Node in PeerService.open() and in its response must match the sender's certificate.
#
# A caller without such a certificate can do one thing: PeerService.requestCertificate() with `join` or `bootstrap`.
# Nobody can call PeerService.allocateId().
#
# With `bootstrap`, neither end checks a certificate. Each proves that it has the cluster's bootstrap secret instead, the
# caller first. A proof is the HMAC-SHA-256, in hexadecimal digits, of "ottla bootstrap caller " or "ottla bootstrap
# callee " and the session's tls-exporter (RFC 9266), with the secret as the key. So it is worthless in another session.
#
# Versions
# --------
# A node reports which versions of this protocol it speaks, and both then speak the highest that they have in common.
# Version 1 is the one that is described here. A later version may add fields, kinds of messages and methods. A node
# sends none that the version in use does not have. `features` names abilities that do not depend on the version. Both
# nodes use a feature only if both have it. Unknown ones are ignored. There are none yet.
#
# These two cover how a link is opened. What is sent on it depends on the cluster's level of the feature ottla.version
# (core/metadata/features.h): a node sends a new kind of message only when that level is finalized.
#
# Order
# -----
# Each direction of a link has three channels. The messages of a channel arrive in order, and may overtake those of the
# others:
#
#   quorum        QuorumMessage, heartbeats and their results. MessageReceiver.deliver() on the control connection, with
#                 the number 0.
#   requests      all other requests and responses. MessageReceiver.deliver() on either connection. They are numbered
#                 1, 2, 3, ..., and the receiver delivers them in that order.
#   replication   ReplicationMessage. One-way messages on the data connection.
#
# A message is lost only if the link ends, and then all later ones of its channel are lost, too. Nothing is sent again.
#
# One-way messages
# ----------------
# These are no calls, and nothing acknowledges them: replication has its own flow control. They stand between the
# messages of the RPC. The callee may send them before its response to PeerService.openData(). Each consists of:
#
#   FF FF FF FF      no message of the RPC has that many segments
#   size             of the rest in words, as a little-endian UInt32
#   OneWayMessage    in the standard stream framing
#   batches          of each partition in turn, as they are in the log
#   zeros            up to the next word

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("ottla::peer");

struct Uuid {
  # 16 bytes, as two numbers in network byte order.
  high @0 :UInt64;
  low @1 :UInt64;
}

struct Node {
  cluster @0 :Text;      # cluster.id; empty while the node belongs to no cluster
  id @1 :Int32;          # node.id
  incarnation @2 :Uuid;  # chosen at random by each process
  firstVersion @3 :UInt16;
  lastVersion @4 :UInt16;
  features @5 :List(Text);
  address @6 :Text;  # "host:port" at which the node accepts connections; empty: none that others can use
  recovery @7 :Int64;  # the id of its cluster's last forced recovery; 0: none. A link needs the same one at both ends
  founding @8 :Uuid;  # random, from the node that founded the cluster. It tells two clusters with one id apart
}

interface PeerService @0x81b2759590b5ee6a {
  describe @0 () -> (node :Node, others :List(Neighbour), leader :Int32);
  # Returns the node, to which nodes it has links, and which node leads the metadata quorum, as far as it knows. This
  # opens no link. A node that belongs to no cluster yet finds its cluster in this way.

  open @1 (caller :Node, callee :Int32, receiver :MessageReceiver) -> (response :OpenResponse);
  # `callee` is the node that the caller wants to reach. Another one refuses.

  openData @2 (link :UInt64, receiver :MessageReceiver) -> (receiver :MessageReceiver);
  # Fails if there is no such link. Each connection has its own receivers, one at either end.

  allocateId @3 (request :Message) -> (response :Message);
  # For a new node without an id, which can open no link. It asks the controller to register it under the id -1, and the
  # response has the id that it gets. If the callee is not the controller, it returns an error, and the new node tries
  # another.

  requestCertificate @4 (request :CertificateRequest) -> (response :CertificateResponse);
  # Only in a secure cluster.
}

struct CertificateRequest @0x9e8aadf42b5ef6e3 {
  enum What {
    invite @0;            # the controller records an invitation; responds with its own nodeCertificate
    join @1;              # the controller uses it up, registers the caller, and responds with everything
    renew @2;             # a voter responds with a serverCertificate
    fetchAuthorities @3;  # a voter gives another voter both authorities with their private keys
    bootstrap @4;         # as join, with a proof in place of an invitation. Without keys it only asks for the controller
    # From ottla.version 1 on, `ottla ca` sends these. cluster/server/node/security/node_keys.h explains the steps.
    describeRotation @5;
    trustNodeCa @6;
    useNodeCa @7;
    dropNodeCa @8;
    useClientCa @9;
    dropClientCa @10;
  }
  what @0 :What;
  secret @1 :Text;       # join: that of the invitation. invite: its SHA-256, in hexadecimal digits. bootstrap: the proof
  node @2 :Node;         # join: id (-1: any), incarnation and address
  nodeKey @3 :Text;      # join: a public key in PEM, for links
  serverKey @4 :Text;    # join, renew: another one, for clients
  names @5 :List(Text);  # join, renew: by which clients call the node
  newestAuthority @6 :Text;   # every step: as in the callee's RotationState, or the step is refused
  nodeCertificate @7 :Text;   # useNodeCa: for the nodeKey of that state. This and the rest are PEM
  nodesAuthority @8 :Text;    # trustNodeCa: the new CA. useNodeCa, for a voter: the same with its key
  clientsAuthority @9 :Text;  # useNodeCa, for a voter: the old and the new CA, each with its key
  clientsTrust @10 :Text;     # useNodeCa: the same without the keys
}

struct RotationState {
  # cluster/transport/rpc/peer_authenticator.h explains the fields.
  struct Member {
    id @0 :Int32;
    admitted @1 :Int64;
    address @2 :Text;
    votes @3 :Bool;
  }
  stage @0 :UInt8;
  newestAuthority @1 :Text;
  nodeKey @2 :Text;
  members @3 :List(Member);
  oldClients @4 :List(Text);
  failedClients @5 :List(Text);
  hasRetiredSecret @6 :Bool;
}

struct CertificateResponse @0x99ee836989381be3 {
  refusal @0 :Text;          # an error message; empty: it is done
  controller @1 :Text;       # invite and bootstrap, also if refused: where the controller is, "host:port"
  nodeCertificate @2 :Text;  # this and the next three are PEM
  serverCertificate @3 :Text;
  nodesAuthority @4 :Text;
  clientsAuthority @5 :Text;
  saslSecret @6 :Text;  # from which all nodes invent the same salts for unknown users
  proof @7 :Text;       # bootstrap: the callee's. Without it nothing in the response counts
  newcomer @8 :Node;    # bootstrap: the callee, if it has no cluster yet either; otherwise null
  rotation @9 :RotationState;  # describeRotation
  retiredSecret @10 :Text;     # join, bootstrap: an HMAC by the bootstrap secret from before the last rotation
}

struct Neighbour {
  id @0 :Int32;
  address @1 :Text;  # "host:port"
}

struct OpenResponse @0xe66e70c7d9705ea7 {
  node @0 :Node;  # the callee
  union {
    refused @1 :Rejection;
    accepted :group {
      link @2 :UInt64;
      receiver @3 :MessageReceiver;
    }
  }
}

struct Rejection @0x9cc687c9161f6a92 {
  why @0 :Text;        # an error message, which names both nodes
  retriable @1 :Bool;  # the same call may succeed in a moment
  notMember @2 :Bool;  # the caller's certificate does not count, so it should stop
  recovery @3 :Int64;  # the callee's, as in Node. The caller ignores notMember if its own is later
  superseded @4 :Bool;  # the callee has a later recovery and knows the leader of its quorum, so the caller should stop
}

interface MessageReceiver @0xe24b02f3d99fcfef {
  deliver @0 (number :UInt64, message :Message) -> ();
  # Returns when the message has arrived, not when it was served. The sender uses that to limit what is in flight.
}

struct OneWayMessage {
  message @0 :Message;           # a ReplicationMessage
  batchesSizes @1 :List(UInt32);  # if it is `batches`: the bytes that follow for each of its partitions
}

struct Message {
  correlationId @0 :UInt64;  # chosen by the sender of a request; the response repeats it. 0: neither of them
  timeoutNs @1 :Int64;       # of a request: how long the sender waits, in nanoseconds
  quorumEpoch @9 :Int32 = -1;
  # Of a controllerRequest: the leadership that it is meant for; -1: any. In another one the error is NOT_CONTROLLER.
  # The response repeats it.
  union {
    quorum @2 :QuorumMessage;                           # one-way: the quorum has its own retries
    controllerRequest @3 :ControllerRequest;            # a request
    controllerResponse @4 :ControllerResponse;          # its response
    transactionCheck @5 :TransactionCheck;              # a request
    writeMarkersRequest @6 :WriteMarkersRequest;        # a request
    transactionCheckResult @7 :TransactionCheckResult;  # the response to either of the two
    replication @8 :ReplicationMessage;                 # one-way, as above
    registryRequest @10 :RegistryRequest;               # a request
    registryResponse @11 :RegistryResponse;             # its response
    endOffsetsRequest @12 :List(PartitionId);           # a request, from ottla.version 1 on
    endOffsetsResponse :group {                         # its response; -1: unknown
      ends @13 :List(Int64);                            # the high watermarks
      starts @14 :List(Int64);
    }
    shareStateRequest @15 :List(ShareOperation);        # a request, from share.version 1 on
    internalProduceRequest @16 :InternalProduceRequest; # a request, from share.version 2 on
    leaderResponse @17 :List(LeaderOutcome);            # the response to either of the two
    fencingRequest @18 :Int64;                          # a request with the end of the sender's metadata, from level 1 on
    fencingResponse @19 :Bool;                          # its response: newer metadata have the sender as fenced
    conditionsRequest @20 :Void;                        # a request, from level 2 on
    conditionsResponse @21 :List(Condition);            # its response
    digestRequest @22 :DigestRequest;                   # a request, from level 2 on
    digestResponse @23 :DigestResponse;                 # its response
  }
}

struct Condition {
  code @0 :Text;
  severity @1 :UInt8;
  count @2 :Int64;
  subjects @3 :List(Text);
  problem @4 :Text;
  remedy @5 :Text;
}

struct DigestRequest {
  comparison @0 :UInt64;
  partition @1 :PartitionId;
  leaderEpoch @2 :Int32;
  range @3 :Range;
  committedEnd @4 :Int64;
  difference @5 :Difference;

  struct Difference {
    reason @0 :Text;
    outlier @1 :Int32;
    partitionEpoch @2 :Int32;
  }

  struct Range {
    start @0 :Int64;
    end @1 :Int64;
    byKey @2 :Bool;
  }
}

struct DigestResponse {
  status @0 :Status;
  reason @1 :Text;
  logStart @2 :Int64;
  lastStableOffset @3 :Int64;
  highWatermark @4 :Int64;
  compacts @5 :Bool;
  hasLostRecords @6 :Bool;
  sums @7 :List(UInt64);
  compactedSlices @8 :UInt64;

  enum Status {
    done @0;
    pending @1;
    refused @2;
  }
}

struct PartitionId {
  topic @0 :Uuid;
  partition @1 :Int32;
}

# --- Requests to the leader of a partition. core/broker/peers/leader_messages.h explains the fields.

struct ShareOperation {
  group @0 :Text;
  topic @1 :Uuid;
  partition @2 :Int32;
  leaderEpoch @3 :Int32;
  token @4 :UInt64;  # 0: a load
  sequence @5 :Int64;
  snapshot @6 :Data;
}

struct InternalProduceRequest {
  topic @0 :Uuid;
  partition @1 :Int32;
  batch @2 :Data;
}

struct LeaderOutcome {
  error @0 :Int16;
  token @1 :UInt64;
  snapshot @2 :Data;
}

# --- The metadata quorum. core/replication/raft/messages.h says who sends what when.
#
# An offset is a place in the metadata log, and an epoch is one leadership. Epoch -1 and node -1 stand for none.

struct Voter {
  id @0 :Int32;
  directory @1 :Uuid;  # a node that lost its disk is another voter
}

struct LogPosition {
  # Where a log ends, and the epoch of its last batch.
  epoch @0 :Int32;
  end @1 :Int64;
}

struct SnapshotId {
  end @0 :Int64;
  epoch @1 :Int32;
}

struct QuorumMessage {
  union {
    bootstrapRequest :group {
      round @0 :UInt64;
      voters @1 :List(Int32);  # as configured at the sender
    }
    bootstrapResponse :group {
      round @2 :UInt64;
      node @3 :Voter;
      isEmpty @4 :Bool;
      votersMatch @5 :Bool;  # it has the same configured voters
    }
    timeoutNow :group {
      epoch @6 :Int32;
    }
    voteRequest :group {
      cluster @7 :Uuid;
      voter @8 :Voter;
      candidate @9 :Voter;
      epoch @10 :Int32;
      log @11 :LogPosition;  # of the candidate
      preVote @12 :Bool;     # the voter only reports whether it would grant the vote
    }
    voteResponse :group {
      epoch @13 :Int32;  # of the request
      preVote @14 :Bool;
      granted @15 :Bool;
      latestEpoch @16 :Int32;  # the highest epoch that the voter knows
    }
    findLeaderRequest @17 :Void;
    leaderHint :group {
      leader @18 :Int32;
    }
    beginQuorumEpoch :group {
      epoch @19 :Int32;
    }
    epochFenced :group {
      latestEpoch @20 :Int32;
    }
    streamRequest :group {
      epoch @21 :Int32;
      node @22 :Voter;
      mayVote @23 :Bool;
      log @24 :LogPosition;
      machine @50 :Text;  # which it shares with other nodes; empty: it has one to itself
      epochId @51 :UInt32;  # the checksum of the batch that began the epoch of its last one; 0: unknown
    }
    streamResponse :group {
      epoch @25 :Int32;
      stream @26 :UInt64;
      requested @27 :LogPosition;  # as in the request
      matches @28 :Bool;
      epochEnd @29 :LogPosition;  # where the follower's last epoch ends in the leader's log
      snapshot @30 :SnapshotId;   # null: the follower needs none
    }
    snapshotRequest :group {
      epoch @31 :Int32;
      snapshot @32 :SnapshotId;
      position @33 :Int64;  # in its file
    }
    snapshotChunk :group {
      epoch @34 :Int32;
      snapshot @35 :SnapshotId;
      position @36 :Int64;
      size @37 :Int64;  # of the whole file
      bytes @38 :Data;
    }
    appendEntriesRequest :group {
      epoch @39 :Int32;
      stream @40 :UInt64;
      start @41 :Int64;
      batches @42 :Data;  # whole record batches, in Kafka's format
      highWatermark @43 :Int64;
      leadershipCheck @48 :UInt64;  # the newest by which the leader checks that it still leads
    }
    appendEntriesResponse :group {
      epoch @44 :Int32;
      stream @45 :UInt64;
      logEnd @46 :Int64;
      syncedEnd @47 :Int64;
      leadershipCheck @49 :UInt64;  # the newest that the follower has received in this epoch
    }
  }
}

# --- The controller. core/replication/controller/channel.h has the meaning of each request.

struct Listener {
  name @0 :Text;
  host @1 :Text;
  port @2 :UInt16;
  securityProtocol @3 :Int16;
}

struct FeatureRange {
  name @0 :Text;
  first @1 :Int16;
  last @2 :Int16;
}

struct Replica {
  id @0 :Int32;
  epoch @1 :Int64;  # of its broker's registration, as the leader knows it
}

enum ShutdownKind @0xeed4304050cbf78e {
  # How a broker's previous process has ended.
  logIntact @0;  # it shut down cleanly or was killed. The system has all that the process wrote
  powerLost @1;  # only what was synced is certain
  diskLost @2;
}

struct AlterIsrResult @0xe76d42a7df772a39 {
  error @0 :Int16;  # Kafka's number
}

struct IsrChange @0xe3ecbdb2c98beacd {
  # The ISR that the leader of a partition requests.
  topic @0 :Uuid;
  partition @1 :Int32;
  leaderEpoch @2 :Int32;
  partitionEpoch @3 :Int32;
  isr @4 :List(Replica);
  onDisk @5 :Bool;  # all of them have what was acknowledged on their disks
  failure @6 :UInt8;  # not 0: a follower reports that its log is offline (1), damaged (2) or ahead of the leader (3)
  directory @7 :Uuid;  # not zero: any replica reports that its folder was moved to this data directory
}

struct PartitionSize {
  topic @0 :Uuid;
  partition @1 :Int32;
  size @2 :Int64;
}

struct DiskUsage {
  freeSize @0 :Int64;
  usualSize @1 :Int64;  # the average of the other replicas
  largest @2 :List(PartitionSize);
}

struct ReplicaLogInfo @0xeca4b207199b660e {
  # A replica on the sender's disk of a partition that nobody may lead any more.
  topic @0 :Uuid;
  partition @1 :Int32;
  leaderEpoch @2 :Int32;  # of the partition
  log @3 :LogPosition;    # the epoch of the last batch, and where the log ends
}

struct DirectoryPosition {
  # core/foundation/model/journal_position.h explains it.
  directory @0 :Uuid;
  brokerEpoch @1 :Int64;
  frame @2 :UInt64;
}

struct ControllerRequest {
  union {
    forwarded :group {
      # A client's request, unchanged. The controller responds in the client's version.
      apiKey @0 :Int16;
      apiVersion @1 :Int16;
      body @2 :Data;
      principalType @3 :Text;
      principalName @4 :Text;
      principalGroups @34 :Text;  # each followed by a line feed
      clientId @5 :Text;
      clientHost @25 :Text;
      isInternal @26 :Bool;  # the node's own request, to which no ACL applies
      timeoutMs @6 :Int64;
    }
    registerBroker :group {
      id @7 :Int32;  # -1: the node has none yet (PeerService.allocateId)
      incarnation @8 :Uuid;
      rack @9 :Text;  # null: none
      listeners @10 :List(Listener);
      directories @11 :List(Uuid);
      features @12 :List(FeatureRange);
      lastShutdown @23 :ShutdownKind;
      machine @27 :Text;  # as in streamRequest
      full @28 :List(Uuid);  # the directories that have only their reserve left
      stalled @30 :List(Uuid);  # the directories whose syncs hang
      positions @31 :List(DirectoryPosition);
    }
    heartbeat :group {
      id @13 :Int32;
      epoch @14 :Int64;
      metadataEnd @15 :Int64;
      wantsFence @16 :Bool;
      wantsShutdown @17 :Bool;
      logInfos @24 :List(ReplicaLogInfo);
      usage @29 :DiskUsage;  # null: unchanged
      positions @32 :List(DirectoryPosition);
      wallMs @33 :Int64 = -1;  # the sender's clock
    }
    allocateProducerIds :group {
      id @18 :Int32;
      epoch @19 :Int64;
    }
    alterPartition :group {
      id @20 :Int32;
      epoch @21 :Int64;
      partitions @22 :List(IsrChange);
    }
  }
}

struct ControllerResponse {
  error @0 :Int16;  # Kafka's number
  message @1 :Text;
  body @2 :Data;  # the response to a forwarded request
  appliedEnd @3 :Int64;
  hasWritten @16 :Bool;  # the request has changed the metadata
  union {
    nothing @4 :Void;
    registered :group {
      id @11 :Int32;
      epoch @5 :Int64;
    }
    heartbeat :group {
      caughtUp @6 :Bool;
      fenced @7 :Bool;
      mayShutDown @8 :Bool;
      isClockCompared @13 :Bool;
      clockSkewNs @14 :Int64;  # 0: a majority agrees with the broker's clock
      isClockOutvoted @15 :Bool;  # the skew is that from a majority
    }
    producerIds :group {
      first @9 :Int64;
      count @10 :Int32;
    }
    alterPartition :group {
      partitions @12 :List(AlterIsrResult);  # in the order of the request
    }
  }
}

# --- Replication of partitions. core/replication/replica/replication_messages.h says who sends what when.

struct ReplicationStream @0xb503c77e52c65957 {
  topic @0 :Uuid;
  partition @1 :Int32;
  number @2 :UInt64;  # chosen by the follower for each request; what has another number than the latest is dropped
}

struct ReplicationRequestPartition @0xe3a3687c27d9cbf8 {
  # A follower requests a stream for a partition.
  stream @0 :ReplicationStream;
  leaderEpoch @1 :Int32;
  logStart @2 :Int64;
  logEnd @3 :Int64;
  lastEpoch @4 :Int32;  # of the last batch
  partitionEpoch @5 :Int32;
  isDurable @6 :Bool;
  lacksProducers @7 :Bool;  # its log is empty, and knows no producer
}

enum ReplicationVerdict @0x8c61b18266677c67 {
  accepted @0;
  diverged @1;
  needsFullTruncation @2;
  notReady @3;
  offsetOutOfRange @4;
}

struct ReplicationResponsePartition @0xa3f1aac8526d6595 {
  stream @0 :ReplicationStream;
  verdict @1 :ReplicationVerdict;
  epochEnd @2 :LogPosition;  # where the follower's last epoch ends in the leader's log
  logStart @3 :Int64;
  highWatermark @4 :Int64;
  producers @5 :Data;
  # Only after lacksProducers: the producers below logStart. A snapshot's size in four big-endian bytes, the snapshot,
  # and its windows (docs/internals/log-format.md). The follower counts these bytes in receivedCatchingUp.
}

struct ReplicationBatchesPartition @0x9ad730a363d580ac {
  stream @0 :ReplicationStream;
  start @1 :Int64;  # the follower's log end when this arrives
  highWatermark @2 :Int64;
  logStart @3 :Int64;
  leadershipCheck @4 :UInt64;  # the follower echoes it while it follows in this epoch; 0: none
  retriesStart @5 :Int64;  # no producer repeats a batch below this any more
}

struct ReplicationProgressPartition @0xd92aaf6dc01d6400 {
  # Up to where a follower has the log.
  stream @0 :ReplicationStream;
  logEnd @1 :Int64;
  syncedEnd @2 :Int64;
  leadershipCheck @3 :UInt64;  # the latest that came
}

struct ReplicationMessage @0xcaa209ed801bf966 {
  union {
    request :group {
      brokerEpoch @0 :Int64;  # the follower's registration
      partitions @1 :List(ReplicationRequestPartition);
    }
    response :group {
      partitions @2 :List(ReplicationResponsePartition);
    }
    batches :group {
      catchingUp @3 :Bool;  # which window the batches count against
      partitions @4 :List(ReplicationBatchesPartition);
    }
    progress :group {
      partitions @5 :List(ReplicationProgressPartition);
      receivedInSync @6 :UInt64;  # bytes in each window since the link was opened
      receivedCatchingUp @7 :UInt64;
    }
    repair :group {
      topic @8 :Uuid;
      partition @9 :Int32;
      start @10 :Int64;
      end @11 :Int64;
      isResponse @12 :Bool;
      batches @13 :Data;
      isComplete @14 :Bool;
    }
  }
}

# --- Transactions. core/broker/transactions/transaction_router.h says when a request ends.

struct TopicPartition {
  topic @0 :Text;
  partition @1 :Int32;
}

struct TransactionCheck {
  # The leader of these partitions asks the coordinator, before it writes a transaction's first record.
  id @0 :Text;
  producerId @1 :Int64;
  producerEpoch @2 :Int16;
  adds @3 :Bool;  # the coordinator adds them now; otherwise the producer should have done that
  partitions @4 :List(TopicPartition);
}

struct WriteMarkersRequest @0xa373dccbd6602727 {
  # The coordinator has the leader of these partitions write down how the transaction ended.
  producerId @0 :Int64;
  producerEpoch @1 :Int16;
  commit @2 :Bool;
  coordinatorEpoch @3 :Int32;
  transactionVersion @4 :Int16;
  partitions @5 :List(PartitionAndEpoch);
}

struct PartitionAndEpoch @0xc00b63a937c7c1bc {
  partition @0 :TopicPartition;
  leaderEpoch @1 :Int32;  # a leader in another epoch refuses
}

struct TransactionCheckResult @0x93288c9530559b9b {
  partitions @0 :List(PartitionResult);  # in the order of the request
  coordinatorEpoch @1 :Int32;            # of the coordinator that responds to a check
}

struct PartitionResult @0x81e41e5a9d7bc4c6 {
  error @0 :Int16;  # Kafka's number
}

# --- The schema registry. core/broker/peers/registry_messages.h explains the members and the errors.

struct RegistryRequest {
  # For the leader of the topic __schemas.
  leaderEpoch @0 :Int32;  # a leader in a later epoch refuses
  union {
    fetch :group {
      position @1 :Int64;
      removedTombstonesEnd @2 :Int64;
    }
    write :group {
      # An HTTP request, and the client that the sender has authenticated.
      method @3 :Text;
      target @4 :Text;
      body @5 :Text;
      principalType @6 :Text;
      principalName @7 :Text;
      principalGroups @9 :Text;  # as in ControllerRequest
      clientHost @8 :Text;
    }
  }
}

struct RegistryResponse {
  error @0 :Int16;  # Kafka's number
  union {
    records :group {
      batches @1 :Data;
      committedEnd @2 :Int64;
      removedTombstonesEnd @3 :Int64;
    }
    writeResult :group {
      status @4 :Int32;
      contentType @5 :Text;
      body @6 :Text;
    }
  }
}

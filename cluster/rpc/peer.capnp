@0xb3f2b4714f1a126c;

# How the nodes of an Ottla cluster talk to each other.
#
# Connections
# -----------
# Two nodes have one link at a time. A link is a pair of TCP connections, both opened by the same node:
#
#   control   messages of up to 64 KiB: votes, heartbeats, small requests
#   data      larger messages: batches of the metadata log, pieces of snapshots, large requests
#
# Every port on which a node serves Kafka's clients or its controller also takes these connections. The node that opens
# one first sends eight bytes:
#
#   89 4F 54 54 4C 41 0D 0A
#
# Read as a request of Kafka's protocol they begin with a negative size, so no client sends them. Cap'n Proto RPC
# follows at once, in both directions, with messages in the standard stream framing. The node that opened the connection
# is the "client" of Cap'n Proto's two-party network. The other one offers a Door as its bootstrap capability.
#
# Opening a link
# --------------
#   1. The caller opens the control connection and calls Door.open(). It says who it is and whom it wants to reach.
#   2. The callee refuses, with a sentence for people, or accepts and gives the link a number.
#   3. The caller opens the data connection and calls Door.openData() with that number.
#   4. The link is open for the callee when it answers that call, and for the caller when it has the answer.
#
# A node that opens a link has given up its older one to the same node. The callee drops everything of the older link
# that it has not served yet, and serves the new one only then. When either connection of a link ends, the link has
# ended, and both nodes close the other connection.
#
# Two nodes may call each other at the same time. Then the link of the node with the lower id counts: that node refuses
# the other's call, and the other one drops its own when it is called.
#
# If another process with the caller's id still has a link, the callee refuses too: two nodes may have been given one
# id. In both cases `again` is set, because the reason may be gone in a moment.
#
# Secure clusters
# ---------------
# In a secure cluster, a handshake of TLS 1.3 follows the eight bytes, and the RPC runs inside TLS. Both ends show a
# certificate of the cluster's authority for nodes, and trust no other authority. Its subject is
#
#   CN=node ID since EPOCH of CLUSTER
#
# EPOCH is that of the registration by which the node was admitted; 0 for the founder. The metadata keep it. A node refuses
# a certificate if it has read the metadata log beyond EPOCH, and finds no node that was admitted with this ID and EPOCH.
# What a node says of itself in Door.open() and in the answer must be what its certificate says.
#
# A caller without such a certificate can do one thing: Door.errand() with `join`. Nobody can call Door.enroll().
#
# Versions
# --------
# A node says which versions of this protocol it speaks, and both then speak the highest that they have in common.
# Version 1 is the one that is described here. A later version may add fields, kinds of messages and methods. A node
# sends none that the version in use does not have. `features` names abilities that do not depend on the version. Both
# nodes use a feature only if both have it. Unknown ones are ignored. There are none yet.
#
# Order
# -----
# The messages of one direction of a link are numbered 1, 2, 3, ... over both connections, and the receiver takes them up
# in that order. A message is lost only if the link ends, and then all later ones are lost, too. Nothing is sent again.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("ottla::peer");

struct Uuid {
  # 16 bytes, as two numbers in network byte order.
  high @0 :UInt64;
  low @1 :UInt64;
}

struct Node {
  cluster @0 :Text;       # cluster.id; empty while the node belongs to no cluster
  id @1 :Int32;           # node.id
  incarnation @2 :Uuid;   # chosen at random by each process
  firstVersion @3 :UInt16;
  lastVersion @4 :UInt16;
  features @5 :List(Text);
  address @6 :Text;       # "host:port" at which the node takes calls; empty: none that others can use
}

interface Door {
  introduce @0 () -> (node :Node, others :List(Neighbour), leader :Int32);
  # Asks who is there, to which nodes it has links, and which node leads the metadata quorum, as far as it knows. This
  # opens no link. A node that belongs to no cluster yet finds its cluster in this way.

  open @1 (caller :Node, called :Int32, ear :Ear) -> (answer :Answer);
  # `called` is the node that the caller wants to reach. Another one refuses.

  openData @2 (link :UInt64, ear :Ear) -> (ear :Ear);
  # Fails if there is no such link. Each connection has its own ears, one at either end.

  enroll @3 (question :Message) -> (answer :Message);
  # For a new node without an id, which can open no link. It asks the controller to register it under the id -1, and the
  # answer has the id that it gets. If the node that was asked is not the controller, it says so, and the new one asks
  # another.

  errand @4 (errand :CertificateRequest) -> (answer :CertificateResponse);
  # Only in a secure cluster.
}

struct CertificateRequest {
  enum What {
    invite @0;            # the controller notes an invitation; answers with its own nodeCertificate
    join @1;              # the controller strikes it off, registers the caller, and answers with everything
    renew @2;             # a voter answers with a serverCertificate
    fetchAuthorities @3;  # a voter gives another voter both authorities with their private keys
  }
  what @0 :What;
  secret @1 :Text;       # join: that of the invitation. invite: its SHA-256, in hexadecimal digits
  node @2 :Node;         # join: id (-1: any), incarnation and address
  nodeKey @3 :Text;      # join: a public key in PEM, for links
  serverKey @4 :Text;    # join, renew: another one, for clients
  names @5 :List(Text);  # join, renew: by which clients call the node
}

struct CertificateResponse {
  refusal @0 :Text;     # a sentence for people; empty: it is done
  controller @1 :Text;  # invite, also if it is refused: where the controller is, "host:port"
  nodeCertificate @2 :Text;  # this and the next three are PEM
  serverCertificate @3 :Text;
  nodesAuthority @4 :Text;
  clientsAuthority @5 :Text;
  loginSecret @6 :Text;  # from which all nodes invent the same salts for unknown users
}

struct Neighbour {
  id @0 :Int32;
  address @1 :Text;  # "host:port"
}

struct Answer {
  node @0 :Node;  # who was called
  union {
    refused @1 :Refusal;
    accepted :group {
      link @2 :UInt64;
      ear @3 :Ear;
    }
  }
}

struct Refusal {
  why @0 :Text;   # a sentence for people, which names both nodes
  again @1 :Bool; # the same call may succeed in a moment
  noMember @2 :Bool;  # the caller's certificate does not count, so it should stop
}

interface Ear {
  hear @0 (number :UInt64, message :Message) -> ();
  # Answered when the message has arrived, not when it was served. The sender uses that to limit what is on its way.
}

struct Message {
  question @0 :UInt64;   # the sender's number for a question; an answer repeats it. 0: neither of them
  timeoutNs @1 :Int64;   # of a question: how long the sender waits, in nanoseconds
  quorumEpoch @9 :Int32 = -1;
  # Of a controllerRequest: the leadership that it is meant for; -1: any. In another one the answer is NOT_CONTROLLER.
  # The answer repeats it.
  union {
    quorum @2 :QuorumMessage;               # needs no answer: who hears nothing says it again
    controllerRequest @3 :ControllerRequest;    # a question
    controllerResponse @4 :ControllerResponse;  # its answer
    transactionCheck @5 :TransactionCheck;      # a question
    markersWanted @6 :WriteMarkersRequest;            # a question
    transactionVerdict @7 :TransactionCheckResult;  # the answer to either of the two
    copy @8 :ReplicationMessage;                       # needs no answer, as above
  }
}

# --- The metadata quorum. core/raft/messages.h says who sends what when.
#
# An offset is a place in the metadata log, and an epoch is one leadership. Epoch -1 stands for none, and so does node -1.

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
    foundingQuestion :group {
      round @0 :UInt64;
      voters @1 :List(Int32);  # as the sender's settings name them
    }
    foundingAnswer :group {
      round @2 :UInt64;
      node @3 :Voter;
      isEmpty @4 :Bool;
      agrees @5 :Bool;  # its settings name the same voters
    }
    takeOver :group {
      epoch @6 :Int32;
    }
    voteRequest :group {
      cluster @7 :Uuid;
      asked @8 :Voter;
      candidate @9 :Voter;
      epoch @10 :Int32;
      log @11 :LogPosition;  # of the candidate
      onTrial @12 :Bool;     # would the node vote so? Nobody votes yet
    }
    voteResponse :group {
      epoch @13 :Int32;  # of the question
      onTrial @14 :Bool;
      granted @15 :Bool;
      latest @16 :Int32;  # the highest epoch that the voter knows
    }
    leaderQuestion @17 :Void;
    knownLeader :group {
      leader @18 :Int32;
    }
    leaderAnnouncement :group {
      epoch @19 :Int32;
    }
    epochOutdated :group {
      latest @20 :Int32;
    }
    streamRequest :group {
      epoch @21 :Int32;
      node @22 :Voter;
      mayVote @23 :Bool;
      log @24 :LogPosition;
    }
    streamResponse :group {
      epoch @25 :Int32;
      stream @26 :UInt64;
      asked @27 :LogPosition;  # as in the request
      continues @28 :Bool;
      here @29 :LogPosition;     # where the follower's last epoch ends in the leader's log
      snapshot @30 :SnapshotId;  # null: the follower needs none
    }
    snapshotRequest :group {
      epoch @31 :Int32;
      snapshot @32 :SnapshotId;
      position @33 :Int64;  # in its file
    }
    snapshotPiece :group {
      epoch @34 :Int32;
      snapshot @35 :SnapshotId;
      position @36 :Int64;
      size @37 :Int64;  # of the whole file
      bytes @38 :Data;
    }
    push :group {
      epoch @39 :Int32;
      stream @40 :UInt64;
      start @41 :Int64;
      batches @42 :Data;  # whole record batches, in Kafka's format
      committedEnd @43 :Int64;
      question @48 :UInt64;  # the newest by which the leader asks whether it still leads
    }
    progress :group {
      epoch @44 :Int32;
      stream @45 :UInt64;
      logEnd @46 :Int64;
      syncedEnd @47 :Int64;
      answered @49 :UInt64;  # the newest question that the follower has heard in this epoch
    }
  }
}

# --- The controller. core/controller/channel.h has the meaning of each request.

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

enum LastLife {
  # How a broker's last life has ended.
  killed @0;     # or it has stopped. The system has all that the process wrote
  powerLost @1;  # only what was synced is certain
  diskLost @2;
}

struct AlterIsrResult {
  error @0 :Int16;  # Kafka's number
}

struct InSyncSet {
  # The one that the leader of a partition asks for.
  topic @0 :Uuid;
  partition @1 :Int32;
  leaderEpoch @2 :Int32;
  partitionEpoch @3 :Int32;
  inSync @4 :List(Replica);
  onDisk @5 :Bool;  # all of them have what was acknowledged on their disks
}

struct ReplicaLogInfo {
  # A copy on the sender's disk of a partition that nobody may lead any more.
  topic @0 :Uuid;
  partition @1 :Int32;
  leaderEpoch @2 :Int32;  # of the partition
  log @3 :LogPosition;    # the epoch of the last batch, and where the log ends
}

struct ControllerRequest {
  union {
    forwarded :group {
      # A client's request, unchanged. The controller answers it in the client's version.
      apiKey @0 :Int16;
      apiVersion @1 :Int16;
      body @2 :Data;
      principalType @3 :Text;
      principalName @4 :Text;
      clientId @5 :Text;
      clientHost @25 :Text;
      ofNode @26 :Bool;  # a node asks for itself, so access rules do not judge it
      timeoutMs @6 :Int64;
    }
    registerBroker :group {
      id @7 :Int32;  # -1: the node has none yet (Door.enroll)
      incarnation @8 :Uuid;
      rack @9 :Text;  # null: none
      listeners @10 :List(Listener);
      directories @11 :List(Uuid);
      features @12 :List(FeatureRange);
      lastLife @23 :LastLife;
    }
    heartbeat :group {
      id @13 :Int32;
      epoch @14 :Int64;
      metadataEnd @15 :Int64;
      wantsFence @16 :Bool;
      wantsShutdown @17 :Bool;
      remains @24 :List(ReplicaLogInfo);
    }
    allocateProducerIds :group {
      id @18 :Int32;
      epoch @19 :Int64;
    }
    alterPartition :group {
      id @20 :Int32;
      epoch @21 :Int64;
      partitions @22 :List(InSyncSet);
    }
  }
}

struct ControllerResponse {
  error @0 :Int16;  # Kafka's number
  message @1 :Text;
  body @2 :Data;  # the response to a forwarded request
  appliedEnd @3 :Int64;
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
    }
    producerIds :group {
      first @9 :Int64;
      count @10 :Int32;
    }
    inSyncSets :group {
      partitions @12 :List(AlterIsrResult);  # in the order of the request
    }
  }
}

# --- Copies of partitions. core/replica/replication_messages.h says who sends what when.

struct ReplicationStream {
  topic @0 :Uuid;
  partition @1 :Int32;
  number @2 :UInt64;  # chosen by the follower for each request; what has another number than the latest is dropped
}

struct CopyRequested {
  # A follower wants to be sent a partition.
  stream @0 :ReplicationStream;
  leaderEpoch @1 :Int32;
  logStart @2 :Int64;
  logEnd @3 :Int64;
  lastEpoch @4 :Int32;  # of the last batch
  partitionEpoch @5 :Int32;
}

enum CopyVerdict {
  goesOn @0;
  diverges @1;
  beginsAnew @2;
  notYet @3;
  laterStart @4;
}

struct CopyAnswered {
  stream @0 :ReplicationStream;
  verdict @1 :CopyVerdict;
  there @2 :LogPosition;  # where the follower's last epoch ends in the leader's log
  logStart @3 :Int64;
}

struct CopiedPartition {
  stream @0 :ReplicationStream;
  start @1 :Int64;  # the follower's log end when this arrives
  batches @2 :Data;
  highWatermark @3 :Int64;
  logStart @4 :Int64;
  question @5 :UInt64;  # whether the follower still follows in this epoch; 0: none
}

struct CopyEnds {
  # Up to where a follower has the log.
  stream @0 :ReplicationStream;
  logEnd @1 :Int64;
  syncedEnd @2 :Int64;
  question @3 :UInt64;  # the latest that came
}

struct ReplicationMessage {
  union {
    request :group {
      brokerEpoch @0 :Int64;  # the follower's registration
      partitions @1 :List(CopyRequested);
    }
    answer :group {
      partitions @2 :List(CopyAnswered);
    }
    batches :group {
      catchingUp @3 :Bool;  # the account of the window
      partitions @4 :List(CopiedPartition);
    }
    progress :group {
      partitions @5 :List(CopyEnds);
      takenInSync @6 :UInt64;  # bytes in each account since the link was opened
      takenCatchingUp @7 :UInt64;
    }
  }
}

# --- Transactions. core/broker/peers/transaction_route.h says when a question ends.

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

struct WriteMarkersRequest {
  # The coordinator has the leader of these partitions write down how the transaction ended.
  producerId @0 :Int64;
  producerEpoch @1 :Int16;
  commit @2 :Bool;
  coordinatorEpoch @3 :Int32;
  transactionVersion @4 :Int16;
  partitions @5 :List(LedPartition);
}

struct LedPartition {
  partition @0 :TopicPartition;
  leaderEpoch @1 :Int32;  # a leader in another epoch refuses
}

struct TransactionCheckResult {
  partitions @0 :List(PartitionVerdict);  # in the order of the question
  coordinatorEpoch @1 :Int32;             # of the coordinator that answers a check
}

struct PartitionVerdict {
  error @0 :Int16;  # Kafka's number
}

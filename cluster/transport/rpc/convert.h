// Translates peer messages between core's structs and peer.capnp. Only the files named convert know
// both.
//
// The structs are taken apart member by member, so a new member does not compile until it is translated, and the test
// fills every field of peer.capnp and expects it back. To add a kind of message, add it to a union in peer.capnp, and a
// write() and a case of the read() to the convert file for its subject.
#pragma once

#include <cluster/transport/rpc/peer.capnp.h>

#include <optional>
#include <vector>

#include "cluster/transport/rpc/links.h"
#include "core/broker/peers/peer_message.h"

namespace ottla {

// Leaves out the batches of partitions, which only a one-way message carries.
void write(const PeerMessage& message, peer::Message::Builder to);
// For a ReplicationMessage. Adds the bytes that have to follow it to `batches`.
void write(const PeerMessage& message, peer::OneWayMessage::Builder to, std::vector<Bytes>& batches);
void write(const PeerNode& node, peer::Node::Builder to);
void write(const CertificateRequest& value, peer::CertificateRequest::Builder to);
void write(const CertificateResponse& value, peer::CertificateResponse::Builder to);

// Nothing if the bytes are malformed, a list is longer than core allows, or the kind of message is unknown. The result
// keeps nothing of the reader's memory.
std::optional<PeerMessage> read(peer::Message::Reader from);
// A OneWayMessage and what follows it, aligned like a word. The batches of the result are slices of `bytes`.
std::optional<PeerMessage> read_one_way(const Bytes& bytes);
std::optional<PeerNode> read(peer::Node::Reader from);
// These throw, as Cap'n Proto's own readers do.
CertificateRequest read(peer::CertificateRequest::Reader from);
CertificateResponse read(peer::CertificateResponse::Reader from);

}  // namespace ottla

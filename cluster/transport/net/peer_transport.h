// The interface between a Host and the links to other nodes (cluster/transport/rpc/links.h). A host without one belongs to a
// single node.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "cluster/transport/net/socket.h"
#include "core/broker/peers/peer_message.h"

namespace ottla {

// The connection preface: the first bytes that another node sends. As a request of Kafka's protocol they would have a
// negative size.
inline constexpr std::array<uint8_t, 8> kConnectionPreface{0x89, 'O', 'T', 'T', 'L', 'A', '\r', '\n'};

class PeerTransport {
 public:
  virtual ~PeerTransport() = default;

  // Takes over a connection that begins with the connection preface, which is still unread.
  virtual void take(AcceptedSocket connection) = 0;
  // Whether links authenticate both ends. Then every listener may accept them.
  [[nodiscard]] virtual bool authenticates_peers() const { return false; }
  // Whether deliver_events() has something to deliver.
  [[nodiscard]] virtual bool has_events() const = 0;
  // When it has something to deliver although nothing more arrives.
  [[nodiscard]] virtual Instant next_delivery() const { return Instant::never(); }
  // Passes the messages and link changes from other nodes to the broker. The host calls it in its turn, after tick().
  virtual void deliver_events() = 0;
  // Sends these, or drops what it cannot send. Leaves the vector empty.
  virtual void send(std::vector<PeerEnvelope>& messages) = 0;
};

}  // namespace ottla

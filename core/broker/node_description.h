// What nodes tell each other before they have a link.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/metadata/image.h"

namespace ottla {

// A node as it describes itself to others.
struct PeerNode {
  // The cluster.id is empty while the node belongs to no cluster.
  std::string cluster;
  BrokerId id = kNoBroker;
  Incarnation incarnation;
  // The node supports this range of versions of the protocol in peer.capnp.
  uint16_t first_version = 1;
  uint16_t last_version = 1;
  std::vector<std::string> features;
  // The node accepts connections at this "host:port". The address is empty if it accepts none.
  std::string address;
  // Broker::recovery() and Broker::founding() explain these two ids.
  Offset recovery{0};
  Uuid founding{};

  [[nodiscard]] bool is_of_other_cluster(const PeerNode& other) const {
    return cluster != other.cluster || founding != other.founding;
  }

  friend bool operator==(const PeerNode&, const PeerNode&) = default;
};

struct NodeDescription {
  PeerNode node;
  // The addresses of the other nodes to which this node has links.
  std::map<BrokerId, std::string> others;
  // The leader of the metadata quorum. If there is one, the cluster has been bootstrapped.
  BrokerId leader = kNoBroker;
};

struct VoterAddress {
  // The id is kNoBroker if the settings give only the voter's address.
  BrokerId id = kNoBroker;
  // The address has the form "host:port".
  std::string address;
};

}  // namespace ottla

// The clients of a group coordinator, and the replies to them. A response is encoded at once, in the version of its
// request, and is sent later: the state that it came from may change in between.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <utility>

#include "core/metadata/image.h"
#include "core/protocol/wire/codec.h"
#include "core/replication/state_machine/coordinator_shard.h"

namespace ottla {

class GroupReply : public Reply {
 public:
  [[nodiscard]] virtual wire::Version version() const = 0;
  // Returns memory for the parts of a response. The memory lives as long as the reply.
  virtual wire::Arena& arena() = 0;
  // What a client wants to do with a topic: change its offsets, subscribe to it by name, or find it by a pattern.
  enum class TopicUse : uint8_t { offsets, subscription, pattern };
  [[nodiscard]] virtual bool is_topic_authorized(TopicUse use, std::string_view topic) const = 0;

  template <wire::WireMessage M>
  void prepare(const M& response) {
    prepare(wire::message_of<M>(), &response);
  }
  virtual void prepare(const wire::Message& message, const void* response) = 0;
};
using GroupReplyPtr = std::unique_ptr<GroupReply>;

// Sends the response when everything that was written so far is committed.
template <wire::WireMessage M>
void respond_with(const M& response, CoordinatorWriter& writer, GroupReplyPtr reply) {
  reply->prepare(response);
  writer.respond(std::move(reply));
}

// Identifies the client that sends a request, as DescribeGroups shows it.
struct GroupClient {
  std::string_view id;
  // The host has Kafka's format, such as "/127.0.0.1".
  std::string_view host;
};

// The client that commits offsets: the common fields of OffsetCommit and TxnOffsetCommit.
struct Committer {
  std::string_view group;
  std::string_view member;
  wire::Nullable<wire::String> instance;
  // In the consumer protocol, the generation is the member epoch.
  int32_t generation = -1;
  bool in_transaction = false;
  wire::Version version = 0;
  // `all_partitions` returns whether a condition holds for every partition in the request. It skips partitions that do
  // not exist.
  using PartitionCondition = std::function<bool(const TopicImage& topic, PartitionIndex partition)>;
  std::function<bool(const PartitionCondition&)> all_partitions;

  // Returns true if the client is not a member of the group. Such a client assigns its partitions manually, or is a
  // transactional producer that does not know the consumer's member id.
  [[nodiscard]] bool is_standalone() const { return generation < 0 && member.empty() && !instance; }
  // Older request versions get illegal_generation where newer ones get group_id_not_found or stale_member_epoch.
  [[nodiscard]] bool supports_newer_errors() const { return version >= (in_transaction ? 6 : 9); }
};

}  // namespace ottla

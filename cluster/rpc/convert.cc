#include "cluster/rpc/convert.h"

#include <kj/debug.h>

#include <type_traits>
#include <utility>

#include "cluster/rpc/convert_parts.h"

namespace ottla {
namespace {

void write(const QuorumMessage& said, peer::Message::Builder to) { write(said, to.initQuorum()); }
void write(const ControllerRequest& asked, peer::Message::Builder to) { write(asked, to.initControllerRequest()); }
void write(const ControllerResponse& answer, peer::Message::Builder to) { write(answer, to.initControllerResponse()); }
void write(const TransactionCheck& asked, peer::Message::Builder to) { write(asked, to.initTransactionCheck()); }
void write(const WriteMarkersRequest& asked, peer::Message::Builder to) { write(asked, to.initMarkersWanted()); }
void write(const TransactionCheckResult& answer, peer::Message::Builder to) { write(answer, to.initTransactionVerdict()); }

template <class T>
bool take(std::optional<T> read, PeerMessage& message) {
  if (!read.has_value()) return false;
  message.what = std::move(*read);
  return true;
}

bool read_kind(peer::Message::Reader from, const MessageMemory& memory, PeerMessage& message) {
  switch (from.which()) {
    case peer::Message::QUORUM: return take(read_quorum(from.getQuorum()), message);
    case peer::Message::CONTROLLER_REQUEST: return take(read_request(from.getControllerRequest()), message);
    case peer::Message::CONTROLLER_RESPONSE: return take(read_response(from.getControllerResponse()), message);
    case peer::Message::TRANSACTION_CHECK: return take(read_check(from.getTransactionCheck()), message);
    case peer::Message::MARKERS_WANTED: return take(read_markers(from.getMarkersWanted()), message);
    case peer::Message::TRANSACTION_VERDICT: return take(read_verdict(from.getTransactionVerdict()), message);
    case peer::Message::COPY: return take(read_copy(from.getCopy(), memory), message);
  }
  return false;
}

}  // namespace

void write(const PeerMessage& message, peer::Message::Builder to, std::vector<Bytes>* lent) {
  const auto& [question, timeout, quorum_epoch, what] = message;
  to.setQuestion(question);
  to.setTimeoutNs(timeout.ns());
  to.setQuorumEpoch(quorum_epoch.value());
  if (const auto* copy = std::get_if<ReplicationMessage>(&what)) return write(*copy, to.initCopy(), lent);
  std::visit(
      [&](const auto& kind) {
        if constexpr (!std::is_same_v<decltype(kind), const ReplicationMessage&>) write(kind, to);
      },
      what);
}

void write(const PeerNode& node, peer::Node::Builder to) {
  const auto& [cluster, id, incarnation, first_version, last_version, features, address] = node;
  to.setCluster(text_of(cluster));
  to.setId(id.value());
  write(incarnation, to.initIncarnation());
  to.setFirstVersion(first_version);
  to.setLastVersion(last_version);
  auto names = to.initFeatures(count_of(features));
  for (uint32_t i = 0; i < names.size(); ++i) names.set(i, text_of(features[i]));
  to.setAddress(text_of(address));
}

// Cap'n Proto checks a pointer when it is followed, and throws if it is wrong.
std::optional<PeerMessage> read(peer::Message::Reader from, const MessageMemory& memory) {
  std::optional<PeerMessage> result;
  const auto failure = kj::runCatchingExceptions([&] {
    PeerMessage message;
    message.question = from.getQuestion();
    message.timeout = Duration::from_ns(from.getTimeoutNs());
    message.quorum_epoch = LeaderEpoch(from.getQuorumEpoch());
    if (read_kind(from, memory, message)) result = std::move(message);
  });
  return failure == nullptr ? std::move(result) : std::nullopt;
}

std::optional<PeerNode> read(peer::Node::Reader from) {
  std::optional<PeerNode> result;
  const auto failure = kj::runCatchingExceptions([&] {
    result = PeerNode{.cluster = read_text(from.getCluster()),
                      .id = BrokerId(from.getId()),
                      .incarnation = read_uuid(from.getIncarnation()),
                      .first_version = from.getFirstVersion(),
                      .last_version = from.getLastVersion(),
                      .features = read_list(from.getFeatures(), limits::kSettingListMax, read_text),
                      .address = read_text(from.getAddress())};
  });
  return failure == nullptr ? std::move(result) : std::nullopt;
}

}  // namespace ottla

#include "core/broker/peers/transaction_route.h"

#include <algorithm>

#include "core/broker/coordinators/coordinator_shards.h"
#include "core/broker/coordinators/markers.h"
#include "core/model/limits.h"
#include "core/model/topic_name.h"

namespace ottla {
namespace {

// The producer repeats what its partition's leader could not have checked.
constexpr Duration kCheckTimeout = Duration::from_s(2);

TransactionCheckResult verdict_of(size_t partition_count, ErrorCode error) {
  return {.errors = std::vector<ErrorCode>(partition_count, error)};
}

}  // namespace

// Goes out when the last of its partitions was told, unless the link is gone by then: the process that asked may be
// gone too, and the next one uses the same numbers again.
class TransactionRoute::Answer {
 public:
  Answer(TransactionRoute& route, BrokerId to, uint64_t question, std::shared_ptr<const bool> link)
      : route_(route), to_(to), question_(question), link_(std::move(link)) {}

  [[nodiscard]] const std::shared_ptr<const bool>& link() const { return link_; }
  void wait_for(size_t partition_count) { verdict_.errors.resize(left_ = partition_count); }
  void told(size_t partition, ErrorCode error) {
    verdict_.errors[partition] = error;
    if (--left_ == 0) send(std::move(verdict_));
  }
  void send(TransactionCheckResult verdict) {
    if (*link_) route_.outgoing_.push_back({.to = to_, .message = {.question = question_, .what = std::move(verdict)}});
  }

 private:
  TransactionRoute& route_;
  const BrokerId to_;
  const uint64_t question_;
  const std::shared_ptr<const bool> link_;
  TransactionCheckResult verdict_;
  size_t left_ = 0;
};

class TransactionRoute::Whole {
 public:
  Whole(size_t partition_count, TransactionChecked checked) : checked_(std::move(checked)), left_(partition_count) {
    whole_.errors.resize(partition_count);
  }
  void told(size_t begin, const TransactionCheckResult& part) {
    std::copy(part.errors.begin(), part.errors.end(), whole_.errors.begin() + static_cast<std::ptrdiff_t>(begin));
    // The coordinator may have been replaced in between. The older word is worth less. A part without an epoch is an
    // error for all its partitions, and says nothing about the others.
    const bool is_first = whole_.coordinator_epoch == kNoLeaderEpoch;
    if (part.coordinator_epoch != kNoLeaderEpoch && (is_first || part.coordinator_epoch < whole_.coordinator_epoch)) {
      whole_.coordinator_epoch = part.coordinator_epoch;
    }
    left_ -= part.errors.size();
    if (left_ == 0) checked_(whole_);
  }

 private:
  const TransactionChecked checked_;
  TransactionCheckResult whole_;
  size_t left_;
};

const PartitionImage* TransactionRoute::find(const TopicPartition& partition) const {
  const TopicImage* topic = services_.image->find_topic(partition.topic);
  return topic == nullptr ? nullptr : topic->find(partition.partition);
}

// --- This node asks

void TransactionRoute::ask(BrokerId node, Duration timeout, decltype(PeerMessage::what) what, Question question) {
  const uint64_t number = ++last_question_;
  question.asked = node;
  questions_.emplace(number, std::move(question));
  if (timeout > Duration()) due_.emplace_back(services_.now + timeout, number);
  outgoing_.push_back({.to = node, .message = {.question = number, .timeout = timeout, .what = std::move(what)}});
}

void TransactionRoute::write_markers(const TransactionMarkers& markers, MarkerReplyPtr reply) {
  const std::shared_ptr<MarkerReply> asker = std::move(reply);
  const Markers::Marker marker = Markers::Marker::of(markers);
  std::map<BrokerId, WriteMarkersRequest> elsewhere;
  for (const TopicPartition& partition : markers.partitions) {
    const PartitionImage* image = find(partition);
    if (image == nullptr || image->leader == kNoBroker || image->leader == services_.self) {
      services_.markers->write(marker, partition,
                               [asker, partition](ErrorCode error) { asker->on_result(partition, error); });
      continue;
    }
    WriteMarkersRequest& wanted = elsewhere[image->leader];
    if (wanted.leader_epochs.size() == limits::kPeerPartitionsMax) {
      ask_for_markers(image->leader, std::exchange(wanted, {}), asker);
    }
    if (wanted.leader_epochs.empty()) {
      wanted.markers = {.producer = markers.producer,
                        .commit = markers.commit,
                        .coordinator_epoch = markers.coordinator_epoch,
                        .transaction_version = markers.transaction_version,
                        .partitions = {}};
    }
    wanted.markers.partitions.push_back(partition);
    wanted.leader_epochs.push_back(image->leader_epoch);
  }
  for (auto& [leader, wanted] : elsewhere) ask_for_markers(leader, std::move(wanted), asker);
}

void TransactionRoute::ask_for_markers(BrokerId leader, WriteMarkersRequest wanted,
                                       const std::shared_ptr<MarkerReply>& asker) {
  Question question{.partition_count = wanted.markers.partitions.size(),
                    .told = [asker, partitions = wanted.markers.partitions](const TransactionCheckResult& verdict) {
                      for (size_t i = 0; i < partitions.size(); ++i) {
                        asker->on_result(partitions[i], verdict.errors[i]);
                      }
                    }};
  ask(leader, Duration(), std::move(wanted), std::move(question));
}

bool TransactionRoute::check(const TransactionCheck& check, const TransactionChecked& checked) {
  const TopicImage* topic = services_.image->find_topic(kTransactionsTopic);
  if (topic == nullptr) return false;
  const BrokerId coordinator = topic->find(coordinating_partition(check.id, topic->partitions.size()))->leader;
  if (coordinator == kNoBroker || coordinator == services_.self) return false;
  const size_t count = check.partitions.size();
  const auto whole = std::make_shared<Whole>(count, checked);
  for (size_t begin = 0; begin < count; begin += limits::kPeerPartitionsMax) {
    const std::span part =
        std::span(check.partitions).subspan(begin).first(std::min(count - begin, limits::kPeerPartitionsMax));
    ask(coordinator, kCheckTimeout,
        TransactionCheck{
            .id = check.id, .producer = check.producer, .adds = check.adds, .partitions = {part.begin(), part.end()}},
        {.partition_count = part.size(),
         .told = [whole, begin](const TransactionCheckResult& verdict) { whole->told(begin, verdict); }});
  }
  return true;
}

void TransactionRoute::take(uint64_t number, TransactionCheckResult verdict) {
  const auto taken = questions_.extract(number);
  while (!due_.empty() && !questions_.contains(due_.front().second)) due_.pop_front();
  const Question& question = taken.mapped();
  verdict.errors.resize(question.partition_count, ErrorCode::network_exception);
  question.told(verdict);
}

void TransactionRoute::tick() {
  while (!due_.empty() && due_.front().first <= services_.now) take(due_.front().second, {});
}

// --- Another node asks

void TransactionRoute::receive(BrokerId from, PeerMessage message) {
  if (auto* verdict = std::get_if<TransactionCheckResult>(&message.what)) {
    const auto found = questions_.find(message.question);
    if (found != questions_.end() && found->second.asked == from) take(message.question, std::move(*verdict));
    return;
  }
  std::shared_ptr<bool>& link = links_[from];
  if (link == nullptr) link = std::make_shared<bool>(true);
  const auto answer = std::make_shared<Answer>(*this, from, message.question, link);
  if (const auto* wanted = std::get_if<WriteMarkersRequest>(&message.what)) {
    write(*wanted, answer);
  } else if (auto* check = std::get_if<TransactionCheck>(&message.what)) {
    look_up(std::move(*check), answer);
  }
}

void TransactionRoute::write(const WriteMarkersRequest& wanted, const std::shared_ptr<Answer>& answer) {
  const std::vector<TopicPartition>& partitions = wanted.markers.partitions;
  OTTLA_ASSERT(partitions.size() == wanted.leader_epochs.size(), partitions.size(), wanted.leader_epochs.size());
  answer->wait_for(partitions.size());
  Markers::Marker marker = Markers::Marker::of(wanted.markers);
  marker.link = answer->link();
  for (size_t i = 0; i < partitions.size(); ++i) {
    marker.leader_epoch = wanted.leader_epochs[i];
    services_.markers->write(marker, partitions[i], [answer, i](ErrorCode error) { answer->told(i, error); });
  }
}

// This node may not know a new partition yet. If it were added, the coordinator would take it for a deleted one, and
// end the transaction without a marker there.
void TransactionRoute::look_up(TransactionCheck check, const std::shared_ptr<Answer>& answer) {
  const auto is_unknown = [&](const TopicPartition& partition) { return find(partition) == nullptr; };
  if (check.adds && std::ranges::any_of(check.partitions, is_unknown)) {
    return answer->send(verdict_of(check.partitions.size(), ErrorCode::coordinator_not_available));
  }
  check_transaction_here(services_, std::move(check),
                         [answer](const TransactionCheckResult& verdict) { answer->send(verdict); });
}

// --- Links

// What has not been sent yet would go by the next link, although its question has ended.
void TransactionRoute::peer_closed(BrokerId peer) {
  if (const auto link = links_.extract(peer)) *link.mapped() = false;
  std::erase_if(outgoing_, [&](const PeerEnvelope& envelope) { return envelope.to == peer; });
  std::vector<uint64_t> lost;
  for (const auto& [number, question] : questions_) {
    if (question.asked == peer) lost.push_back(number);
  }
  for (const uint64_t number : lost) take(number, {});
}

void TransactionRoute::collect(std::vector<PeerEnvelope>& messages) {
  std::move(outgoing_.begin(), outgoing_.end(), std::back_inserter(messages));
  outgoing_.clear();
}

}  // namespace ottla

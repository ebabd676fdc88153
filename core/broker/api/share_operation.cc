#include "core/broker/api/share_operation.h"

#include "core/broker/api/request_authorizer.h"
#include "core/broker/partitions/partition_module.h"
#include "core/broker/shares/share_module.h"
#include "core/foundation/model/limits/produce.h"
#include "core/foundation/model/limits/shares.h"
#include "core/metadata/features.h"

namespace ottla {

bool ShareOperation::refuse(ErrorCode error, std::string_view message) {
  refusal_ = {error, message};
  return false;
}

bool ShareOperation::check_request(size_t partition_count) {
  if (services_.image->feature(kShareVersion) < share_version::kShareGroups) {
    return refuse(ErrorCode::unsupported_version, "Share groups need the feature share.version.");
  }
  if (group_.empty() || group_.size() > limits::kShareGroupIdSizeMax) {
    return refuse(ErrorCode::invalid_request, "The group id must be 1 to 255 bytes long.");
  }
  if (!RequestAuthorizer(services_, *context_).group(AclOperation::read, group_)) {
    return refuse(ErrorCode::group_authorization_failed, "The client needs permission to read the group.");
  }
  if (member_.empty() || member_.size() > limits::kShareMemberIdSizeMax) {
    return refuse(ErrorCode::invalid_request, "The member id must be 1 to 36 characters long.");
  }
  return partition_count <= limits::kShareSessionPartitionsMax ||
         refuse(ErrorCode::invalid_request, "The request names more partitions than a share session can have.");
}

void ShareOperation::read_batch(Part& part, const Batch& batch, bool may_renew) {
  using Verdict = SharePartition::Verdict;
  const auto& [first, last, types, is_unstarted, reason] = batch;
  const auto malformed = [&](std::string_view why) { part.acknowledge_error = {ErrorCode::invalid_request, why}; };
  auto& list = part.acknowledgements;
  part.has_acknowledgements = true;
  if (Offset(first) < (list.empty() ? Offset(0) : list.back().end) || last < first || last == INT64_MAX) {
    return malformed("Acknowledged offsets must ascend from 0 or above, and must not overlap.");
  }
  const int64_t count = last - first + 1;
  if (types.size() != 1 && std::cmp_not_equal(types.size(), count)) {
    return malformed("A batch needs one acknowledge type, or one for each offset.");
  }
  Offset from(first);
  for (const int8_t type : types) {
    auto verdict = static_cast<Verdict>(type);
    if (verdict < Verdict::gap || verdict > Verdict::renew) return malformed("An acknowledge type must be 0 to 4.");
    if (verdict == Verdict::renew && !may_renew) return malformed("The acknowledge type Renew needs IsRenewAck.");
    if (verdict == Verdict::release && is_unstarted) verdict = Verdict::unstarted;
    if (list.empty() || list.back().end != from || list.back().verdict != verdict)
      list.push_back({from, from, verdict});
    from += types.size() == 1 ? count : 1;
    list.back().end = from;
  }
  if (reason.empty()) return;
  if (reason.size() > limits::kRecordErrorSizeMax) return malformed("The reason is too long.");
  part.reasons.push_back({Offset(first), from, std::string(reason)});
}

bool ShareOperation::continue_session(int32_t epoch) {
  ShareSessions& sessions = services_.shares->sessions();
  session_ = sessions.find(group_, member_);
  if (session_ == nullptr) {
    return refuse(ErrorCode::share_session_not_found, "The member has no share session here. Epoch 0 opens one.");
  }
  if (epoch != kFinalEpoch && epoch != session_->epoch) {
    return refuse(ErrorCode::invalid_share_session_epoch, "The epoch must be one more than that of the last request.");
  }
  sessions.begin_request(*session_);
  return true;
}

ErrorCode ShareOperation::check_access(const ShareTopicPartition& id) const {
  const TopicLookup topic = RequestAuthorizer(services_, *context_).find_topic(AclOperation::read, id.first);
  if (!topic.allowed) return ErrorCode::topic_authorization_failed;
  if (topic.image == nullptr) return ErrorCode::unknown_topic_id;
  return services_.partitions->lookup.access_leader(topic.image, id.second).error;
}

void ShareOperation::acknowledge() {
  for (auto& [id, part] : parts_) {
    if (part.has_acknowledgements) part.acknowledge_error = acknowledge(id, part);
    // The applied acknowledgements are freed now, because a ShareFetch may go on to wait for a long time.
    part.acknowledgements = std::vector<SharePartition::Acknowledgement>();
    part.reasons = std::vector<FailureReason>();
  }
}

ShareOperation::Refusal ShareOperation::acknowledge(const ShareTopicPartition& id, Part& part) {
  if (const ErrorCode error = check_access(id); error != ErrorCode::none) return {error};
  if (part.acknowledge_error.error != ErrorCode::none) return part.acknowledge_error;
  SharePartitionLeader& leader = services_.shares->partition(session_->group, id);
  SharePartition* state = leader.change();
  if (state == nullptr) return {ErrorCode::invalid_record_state, "The session holds no records of the partition."};
  services_.budget.spend(1 + static_cast<int64_t>((state->ranges().size() + part.acknowledgements.size()) / 64));
  const int64_t dropped_before = state->dropped().count;
  const auto save = state->acknowledge(session_->id, part.acknowledgements, services_.now);
  if (!save.ok()) return save.error();
  part.dropped = {state->dropped().count - dropped_before, state->dropped().last};
  for (const FailureReason& reason : part.reasons) leader.keep(reason);
  part.awaits_confirmation = !state->is_committed(*save);
  await_save(part, leader, *save);
  return {};
}

void ShareOperation::await_save(Part& part, SharePartitionLeader& leader, SaveSequence save) {
  if (std::exchange(part.leader, &leader) == nullptr) leader.pin();
  if (leader.state()->is_committed(save)) return;
  ++wait_count_;
  leader.await_save(save, shared_from_this());
}

// A partition may wait for two saves of its state. The save of its acknowledgements always ends before the save of its
// acquired records.
void ShareOperation::on_save_ended(SharePartitionLeader& partition, bool is_committed) {
  Part& part = parts_.at({partition.key().topic, partition.key().partition});
  if (std::exchange(part.awaits_confirmation, false) && !is_committed) {
    part.acknowledge_error = {ErrorCode::not_leader_or_follower};
    on_save_failed();
  }
  finish();
}

void ShareOperation::finish() {
  if (--wait_count_ > 0) return;
  respond();
  for (const auto& [id, part] : parts_) {
    if (part.leader != nullptr) part.leader->unpin();
  }
}

int32_t ShareOperation::lock_duration_ms() const {
  session_->settings.refresh(services_.shares->context(), group_);
  return static_cast<int32_t>(session_->settings.rules.lock_duration.ms());
}

CurrentLeader ShareOperation::current_leader(const ShareTopicPartition& id) const {
  const TopicImage* topic =
      RequestAuthorizer(services_, *context_).quiet().find_topic(AclOperation::read, id.first).image;
  return topic == nullptr ? CurrentLeader()
                          : services_.partitions->lookup.current_leader(*topic, id.second, context_->listener());
}

}  // namespace ottla

// What the client of a Fetch request is told.
#include <algorithm>
#include <vector>

#include "core/broker/api/fetch_work.h"
#include "core/broker/metrics.h"
#include "core/broker/partition_access.h"
#include "core/model/limits.h"

namespace ottla {

void FetchWork::answer_error(ErrorCode error) {
  wire::FetchResponse answer;
  answer.error_code = static_cast<int16_t>(error);
  request_->answer(answer);
}

void FetchWork::answer() {
  constexpr wire::Version kLeaderHintsSince = 16;
  const std::span<Part> parts = parts_.first(part_count_);
  copy_small_slices(parts);
  count_metrics(parts);
  wire::FetchResponse answer;
  answer.session_id = tell_session(parts);
  if (refused_ && request_->version() >= kLeaderHintsSince) answer.node_endpoints = add_leader_hints(parts);
  answer.responses = group_by_topic(parts);
  request_->answer(answer, services_->fetch_scratch->slices);
  services_->fetch_scratch->clear();
}

// Small records are copied into the answer, since a system call for each slice costs more than the copy. That works
// where the bytes are in memory, as fresh ones are; the host reads the others.
void FetchWork::copy_small_slices(std::span<Part> parts) {
  std::vector<FileSlice>& slices = services_->fetch_scratch->slices;
  auto next = slices.begin();
  for (Part& part : parts) {
    if (part.size == 0) continue;
    FileSlice& slice = *next++;
    const auto size = static_cast<size_t>(part.size);
    if (size >= limits::kSliceSizeMin) continue;
    const std::span<uint8_t> bytes(static_cast<uint8_t*>(request_->arena().take(size)), size);
    const auto read = slice.file->read_cached(slice.position, bytes);
    if (!read.ok() || *read != size) continue;
    part.answer.records = wire::Records(BytesView(bytes.data(), size));
    slice = {};
  }
  std::erase_if(slices, [](const FileSlice& slice) { return slice.file == nullptr; });
}

const TopicImage* FetchWork::find_again(const Part& part) const {
  FetchLimits limits = whole_limits();
  limits.rights = limits.rights.quiet();
  return find_fetched_topic(limits, *part.item).image;
}

void FetchWork::count_metrics(std::span<const Part> parts) {
  for (const Part& part : parts) {
    if (part.size == 0 && part.answer.error_code == 0) continue;
    const TopicImage* topic = find_again(part);
    if (topic == nullptr) continue;
    TopicMetrics& counts = services_->metrics->topic(topic->name);
    counts.bytes_out += static_cast<uint64_t>(part.size);
    if (part.answer.error_code != 0) ++counts.failed_fetches;
  }
}

// The session remembers what this answer says, so that the next one need not repeat it. Returns the session's id, or 0
// when there is none.
int32_t FetchWork::tell_session(std::span<const Part> parts) {
  for (const Part& part : parts) {
    FetchItem& item = *part.item;
    item.told_high_watermark = part.answer.high_watermark;
    item.told_log_start = part.answer.log_start_offset;
    item.gave = part.size > 0;
    item.failed = part.answer.error_code != 0;
  }
  FetchSession* its_session =
      begins_session_ ? services_->fetch_sessions->create(items_, by_id(), services_->now) : session();
  if (its_session == nullptr) return 0;
  its_session->answered();
  return its_session->id;
}

std::span<wire::FetchResponse::Topic> FetchWork::group_by_topic(std::span<const Part> parts) {
  wire::Arena& arena = request_->arena();
  const auto partitions = arena.array<wire::FetchResponse::Partition>(parts.size());
  const auto topics = arena.array<wire::FetchResponse::Topic>(parts.size());
  size_t count = 0;
  size_t begin = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    partitions[i] = parts[i].answer;
    const bool last = i + 1 == parts.size() || parts[i + 1].item->name != parts[i].item->name ||
                      parts[i + 1].item->topic_id != parts[i].item->topic_id;
    if (!last) continue;
    topics[count].topic = parts[i].item->name;
    topics[count].topic_id = parts[i].item->topic_id;
    topics[count].partitions = partitions.subspan(begin, i + 1 - begin);
    ++count;
    begin = i + 1;
  }
  return topics.first(count);
}

std::span<wire::FetchResponse::NodeEndpoint> FetchWork::add_leader_hints(std::span<Part> parts) {
  LeaderEndpoints<wire::FetchResponse::NodeEndpoint> endpoints(*services_->image, request_->arena());
  for (Part& part : parts) {
    const auto error = static_cast<ErrorCode>(part.answer.error_code);
    if (error != ErrorCode::not_leader_or_follower && error != ErrorCode::fenced_leader_epoch) continue;
    const TopicImage* topic = find_again(part);
    if (topic == nullptr) continue;
    const LeaderHint hint = leader_hint(*services_, *topic, PartitionIndex(part.item->index), request_->listener());
    part.answer.current_leader = {.leader_id = hint.leader_id, .leader_epoch = hint.leader_epoch};
    endpoints.add(hint);
  }
  return endpoints.told();
}

}  // namespace ottla

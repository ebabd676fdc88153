#include "core/sim/world/workloads/share_admin_client.h"

#include <algorithm>

#include "core/protocol/wire/messages/76_share_group_heartbeat.h"
#include "core/protocol/wire/messages/90_describe_share_group_offsets.h"
#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"

namespace ottla::sim {

ShareAdminClient::ShareAdminClient(World& world, Invariants& invariants, ShareInvariants& shares, std::string group,
                                   std::vector<TopicPartition> partitions, uint64_t reset_count)
    : world_(world),
      clock_(world.clock()),
      invariants_(invariants),
      shares_(shares),
      group_(std::move(group)),
      partitions_(std::move(partitions)),
      resets_left_(reset_count),
      prng_(world.prng().fork()),
      client_(world.add_client("operator")),
      task_(world, prng_.fork(), Duration::from_ms(10), Duration::from_ms(300), [this] { act(); }) {
  act();
}

void ShareAdminClient::act() {
  if (in_flight_) return;
  if (!has_joined_ || is_member_) return heartbeat(!has_joined_);
  if (!reset_ && !quiescing_ && resets_left_ > 0 && prng_.chance(1, 4)) {
    --resets_left_;
    const TopicPartition& partition = prng_.pick(std::span(partitions_));
    reset_ = {partition, Offset(prng_.between(0, invariants_.observed_end_offset(partition).value())), clock_.now()};
  }
  if (reset_) return send_reset();
  if (quiescing_) look_up_lag();
}

template <class Request, class Response, class Build, class Read>
void ShareAdminClient::call(Build build, Read read) {
  in_flight_ = true;
  client_.call<Request, Response>(
      Duration::from_s(1), build,
      [this, read](ErrorCode failure, const Response& response) {
        in_flight_ = false;
        if (failure != ErrorCode::none) return;
        const ErrorCode error = error_from_wire(read(response));
        if (error == ErrorCode::none) return;
        client_.client().admin().refresh_metadata();
        if (!is_retriable(error)) invariants_.report_violation("the operator got " + std::string(error_name(error)));
      },
      wire::kVersionLast, CoordinatorKey::of_group(group_));
}

void ShareAdminClient::heartbeat(bool joins) {
  call<wire::ShareGroupHeartbeatRequest, wire::ShareGroupHeartbeatResponse>(
      [this, joins](auto& request, wire::Arena& arena) {
        request.group_id = arena.copy(group_);
        request.member_id = "operator";
        request.member_epoch = joins ? 0 : -1;
        if (joins) request.subscribed_topic_names = arena.single(arena.copy(partitions_.front().topic));
      },
      [this, joins](const auto& response) -> int16_t {
        const bool has_left = !joins && error_from_wire(response.error_code) == ErrorCode::unknown_member_id;
        if (response.error_code != 0 && !has_left) return response.error_code;
        has_joined_ = true;
        is_member_ = joins;
        return 0;
      });
}

void ShareAdminClient::send_reset() {
  using Request = wire::AlterShareGroupOffsetsRequest;
  call<Request, wire::AlterShareGroupOffsetsResponse>(
      [this](Request& request, wire::Arena& arena) {
        const auto& [topic, index] = reset_->partition;
        const auto partitions = arena.single<Request::Partition>({index.value(), reset_->start.value()});
        request.group_id = arena.copy(group_);
        request.topics = arena.single<Request::Topic>({arena.copy(topic), partitions});
      },
      [this](const auto& response) -> int16_t {
        if (response.error_code != 0) return response.error_code;
        if (const int16_t error = response.responses[0].partitions[0].error_code; error != 0) return error;
        shares_.reset(reset_->partition, reset_->start, {reset_->begun, clock_.now()});
        reset_.reset();
        return 0;
      });
}

// After a truncation the lag is too low until the new leader has loaded and saved the state.
void ShareAdminClient::look_up_lag() {
  using Request = wire::DescribeShareGroupOffsetsRequest;
  call<Request, wire::DescribeShareGroupOffsetsResponse>(
      [this](Request& request, wire::Arena& arena) {
        request.groups = arena.single<Request::Group>({arena.copy(group_), wire::null});
      },
      [this, sent = clock_.now()](const auto& response) {
        if (!world_.machine().ready()) return response.groups[0].error_code;
        const TopicImage& image = *world_.machine().broker().image()->find_topic(partitions_.front().topic);
        const auto has_no_lag = [&](const auto& partition) {
          const LeaderEpoch saved(partition.leader_epoch);
          return partition.lag == 0 && (saved == kNoLeaderEpoch ||
                                        saved >= image.find(PartitionIndex(partition.partition_index))->leader_epoch);
        };
        for (const auto& topic : response.groups[0].topics) {
          if (std::ranges::count_if(topic.partitions, has_no_lag) == std::ssize(partitions_)) caught_up_at_ = sent;
        }
        return response.groups[0].error_code;
      });
}

}  // namespace ottla::sim

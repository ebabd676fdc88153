#include "cluster/clients/admin/share_offsets.h"

#include <algorithm>

#include "core/protocol/wire/messages/90_describe_share_group_offsets.h"
#include "core/protocol/wire/messages/91_alter_share_group_offsets.h"

namespace ottla::admin {
namespace {

ShareProgress share_progress_of(const wire::DescribeShareGroupOffsetsResponse::Partition& partition) {
  ShareProgress progress{.dead_letter_problem = std::string(partition.ottla_dead_letter_problem.view())};
  if (partition.start_offset >= 0) progress.start = Offset(partition.start_offset);
  if (partition.lag >= 0) progress.lag = partition.lag;
  if (partition.ottla_unfinished >= 0) progress.unfinished = partition.ottla_unfinished;
  if (partition.ottla_dead >= 0) progress.dead = partition.ottla_dead;
  return progress;
}

}  // namespace

Future<ShareOffsets> fetch_share_offsets(Admin admin, std::string group) {
  using Request = wire::DescribeShareGroupOffsetsRequest;
  using Response = wire::DescribeShareGroupOffsetsResponse;
  const auto build = [group](Request& request, wire::Arena& arena) {
    add_only(request.groups, arena) = {std::string_view(group), wire::null};
  };
  const auto read = [about = "group " + group](const Response& response) {
    const Response::Group& result = only_result(response.groups, about);
    check_code(result.error_code, about, result.error_message);
    ShareOffsets offsets;
    for (const Response::Topic& topic : result.topics) {
      for (const Response::Partition& partition : topic.partitions) {
        if (error_from_wire(partition.error_code) == ErrorCode::unknown_topic_or_partition) continue;  // just deleted
        check_code(partition.error_code, about, partition.error_message);
        offsets[{std::string(topic.topic_name.view()), PartitionIndex(partition.partition_index)}] =
            share_progress_of(partition);
      }
    }
    return offsets;
  };
  return admin.send<Request, Response>({.to = CoordinatorKey::of_group(group)}, build, read)
      .ignore_error(is_missing_group);
}

Future<Done> alter_share_offsets(Admin admin, std::string group, std::map<TopicPartition, Offset> offsets,
                                 OffsetDetails details) {
  using Request = wire::AlterShareGroupOffsetsRequest;
  using Response = wire::AlterShareGroupOffsetsResponse;
  std::map<std::string, std::vector<Request::Partition>> by_topic;
  for (const auto& [name, offset] : offsets) by_topic[name.topic].push_back({name.partition.value(), offset.value()});
  return admin.send<Request, Response>(
      {.to = CoordinatorKey::of_group(group), .is_change = true},
      [group, by_topic = std::move(by_topic), details = std::move(details)](Request& request, wire::Arena& arena) {
        const auto topics = arena.array<Request::Topic>(by_topic.size());
        size_t count = 0;
        for (const auto& [name, wanted] : by_topic) {
          const auto partitions = arena.array<Request::Partition>(wanted.size());
          std::ranges::copy(wanted, partitions.begin());
          topics[count++] = {std::string_view(name), partitions, OffsetDetails::find(details.mirror_sources, name)};
        }
        request.group_id = std::string_view(group);
        request.topics = topics;
      },
      [about = "group " + group](const Response& response) {
        check_code(response.error_code, about, response.error_message);
        for (const Response::Topic& topic : response.responses) {
          for (const Response::Partition& partition : topic.partitions)
            check_stored_offset(partition.error_code, about);
        }
        return Done();
      });
}

void check_stored_offset(int16_t code, const std::string& about) {
  // The coordinator may not know of a new topic yet, so this error becomes one that is retried.
  if (error_from_wire(code) == ErrorCode::unknown_topic_or_partition)
    throw response_error(ErrorCode::unknown_topic_id, about, "its coordinator lacks the topic");
  check_code(code, about);
}

}  // namespace ottla::admin

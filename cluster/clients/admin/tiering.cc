#include "cluster/clients/admin/tiering.h"

#include <algorithm>
#include <ranges>
#include <tuple>

#include "cluster/clients/admin/cluster.h"
#include "cluster/clients/admin/settings.h"
#include "core/foundation/model/settings.h"
#include "core/protocol/wire/messages/1005_describe_remote_logs.h"
#include "core/protocol/wire/messages/1007_attach_remote_topic.h"
#include "core/protocol/wire/messages/1008_take_over_remote_topic.h"

namespace ottla::admin {
namespace {

constexpr Duration kRemoteLeaderTimeout = Duration::from_s(2);
// A broker waits this long for the bucket.
constexpr Duration kBucketListingTimeout = Duration::from_s(25);

// --- Describing

RemoteLogInfo read_remote_log(const std::string& topic, const wire::DescribeRemoteLogsResponse::Partition& found) {
  RemoteLogInfo log{.partition = {topic, PartitionIndex(found.index)},
                    .leader = found.leader,
                    .folder = std::string(found.folder.view()),
                    .version = found.version,
                    .log_start = found.log_start,
                    .remote_end = found.remote_end,
                    .remote_size = found.remote_size,
                    .halt_reason = std::string(found.halt_reason.view()),
                    .problem = std::string(found.problem.view())};
  if (found.state > static_cast<int8_t>(RemoteLogState::resuming))
    throw Error(ErrorCode::malformed, "partition " + log.partition.text() + " has an unknown state");
  if (found.state >= 0) log.state = static_cast<RemoteLogState>(found.state);
  if (found.local_start >= 0)
    log.local = {found.local_start, found.log_end, found.local_size, found.waiting_size, found.is_source_empty};
  return log;
}

Future<RemoteLogs> request_remote_logs(Admin admin, Route route, std::vector<std::string> topics) {
  using Request = wire::DescribeRemoteLogsRequest;
  const auto build = [topics = std::move(topics)](Request& request, wire::Arena& arena) {
    request.topics = views_of(topics, arena);
    if (topics.empty()) request.topics = wire::null;
  };
  const auto read = [](const wire::DescribeRemoteLogsResponse& response) {
    RemoteLogs logs;
    for (const auto& topic : response.topics) {
      const std::string name(topic.name.view());
      check_topic_code(topic.error_code, name);
      for (const auto& partition : topic.partitions) logs.push_back(read_remote_log(name, partition));
    }
    std::ranges::sort(logs, {}, &RemoteLogInfo::partition);
    return logs;
  };
  return admin.send<Request, wire::DescribeRemoteLogsResponse>(std::move(route), build, read);
}

// The leader's whole entry counts, so that its two tiers are of the same moment.
Future<Done> ask_remote_leader(Admin admin, int32_t leader, const std::vector<std::string>& topics,
                               const std::shared_ptr<RemoteLogs>& logs) {
  const auto explain = [leader, logs](const std::string& why) {
    for (RemoteLogInfo& log : *logs) {
      if (log.leader == leader && !log.local) log.problem = "its leader, " + nodes_text({leader}) + ", " + why;
    }
    return Done();
  };
  return request_remote_logs(admin.within(kRemoteLeaderTimeout).once(), {.to = BrokerId(leader)}, topics)
      .then([logs, explain](RemoteLogs answered) {
        for (RemoteLogInfo& log : answered) {
          const auto at = std::ranges::lower_bound(*logs, log.partition, {}, &RemoteLogInfo::partition);
          if (log.local && at != logs->end() && at->partition == log.partition) *at = std::move(log);
        }
        return explain("is not ready yet");
      })
      .recover([explain](const Error& error) {
        return explain(is_local(error.code) ? "does not respond"
                                            : "responded with " + std::string(error_name(error.code)));
      });
}

Future<RemoteLogs> add_local_parts(Admin admin, RemoteLogs found) {
  const auto logs = std::make_shared<RemoteLogs>(std::move(found));
  std::map<int32_t, std::vector<std::string>> by_leader;
  for (RemoteLogInfo& log : *logs) {
    if (log.leader < 0) log.problem = "it has no leader";
    if (log.leader < 0 || log.local) continue;
    std::vector<std::string>& topics = by_leader[log.leader];
    if (topics.empty() || topics.back() != log.partition.topic) topics.push_back(log.partition.topic);
  }
  if (by_leader.empty()) return std::move(*logs);
  return describe_brokers(admin).then([=](const ClusterDescription& cluster) {
    for (const auto& [id, endpoint] : cluster.endpoints_of_live_brokers())
      admin.scheduler->client().network().add_broker(BrokerId(id), endpoint);
    std::vector<Future<Done>> asked;
    for (const auto& [leader, topics] : by_leader) asked.push_back(ask_remote_leader(admin, leader, topics, logs));
    return when_all(asked).then([logs](const std::vector<Done>&) { return std::move(*logs); });
  });
}

// --- Listing

// Adds the page at `cursor` and all later ones.
Future<Done> add_remote_topics(Admin admin, const std::shared_ptr<BucketListing>& listing, const std::string& cursor) {
  using Request = wire::ListRemoteTopicsRequest;
  const auto build = [cursor](Request& request, wire::Arena&) { request.cursor = std::string_view(cursor); };
  const auto read = [listing](const wire::ListRemoteTopicsResponse& response) {
    check_code(response.error_code, "cannot list the bucket", response.error_message);
    listing->url = response.url.view();
    for (const auto& topic : response.topics) {
      listing->topics.push_back({.id = topic.topic_id,
                                 .name = std::string(topic.name.view()),
                                 .problem = std::string(topic.problem.view()),
                                 .largest_timestamp = topic.name.empty() ? -1 : topic.largest_timestamp,
                                 .folder_ids = {topic.folder_ids.begin(), topic.folder_ids.end()},
                                 .is_deleted = topic.is_deleted});
      for (const auto& [name, value] : topic.settings)
        listing->topics.back().settings.emplace(name.view(), value.view());
    }
    return std::string(response.next_cursor.view());
  };
  return admin.send<Request, wire::ListRemoteTopicsResponse>({.extra_timeout = kBucketListingTimeout}, build, read)
      .then([admin, listing](const std::string& next) -> Future<Done> {
        return next.empty() ? Done() : add_remote_topics(admin, listing, next);
      });
}

// A broker holds the request while the bucket is slow, and this client's records must not wait behind it.
Future<Done> list_on_own_connection(Admin admin, const std::shared_ptr<BucketListing>& listing) {
  return admin.retry<Done>([listing](Admin once) {
    return with_node(once).then([listing](Admin chosen) {
      ClientNetwork* const network = &chosen.scheduler->client().network();
      const ClientChannel channel = network->open_channel();
      chosen.node = ClientNetwork::on_channel(chosen.node, channel);
      listing->topics.clear();
      return Future<Done>(add_remote_topics(chosen, listing, "").state()->chain([=](FutureState& outcome) {
        network->close_channel(channel);
        return outcome.error ? throw Error(*outcome.error) : FutureState::ready(outcome.value);
      }));
    });
  });
}

void add_users_of_folders(BucketListing& listing, const RemoteLogs& logs) {
  std::map<std::string, RemoteTopicInfo*> by_folder;
  for (RemoteTopicInfo& topic : listing.topics) {
    for (int32_t index = 0; const Uuid& id : topic.folder_ids)
      by_folder[RemoteFolder{topic.id, PartitionIndex(index++), id}.path()] = &topic;
  }
  for (const RemoteLogInfo& log : logs) {
    const auto found = by_folder.find(log.folder);
    if (found == by_folder.end()) continue;
    RemoteTopicInfo& topic = *found->second;
    if (!log.is_read_only()) {
      topic.owned_as = log.partition.topic;
    } else if (!std::ranges::contains(topic.attached_as, log.partition.topic)) {
      topic.attached_as.push_back(log.partition.topic);
    }
  }
}

// --- Attach and take-over

RemoteTopicInfo choose_source(const BucketListing& listing, const Attachment& wanted) {
  const std::string& id = wanted.source_id;
  const std::string& name = wanted.source.empty() && id.empty() ? wanted.topic : wanted.source;
  std::vector<const RemoteTopicInfo*> found;
  std::string ids;
  for (const RemoteTopicInfo& topic : listing.topics) {
    const bool has_name = name.empty() || topic.name == name || (topic.name.empty() && !id.empty());
    if (!has_name || (!id.empty() && topic.id.text() != id)) continue;
    found.push_back(&topic);
    ids += (ids.empty() ? "" : ", ") + topic.id.text();
  }
  if (found.empty()) {
    throw Error(ErrorCode::resource_not_found,
                "the bucket " + listing.url + " has no topic" + (name.empty() ? "" : " " + name) +
                    (id.empty() ? "" : " with the id " + id) + ". `ottla tier list` shows what it has");
  }
  if (found.size() > 1) {
    throw Error(ErrorCode::invalid_argument, "the bucket has " + count_text(found.size(), "topic") + " named " + name +
                                                 ", with the ids " + ids + ". Specify the id of the one to attach");
  }
  if (found[0]->folder_ids.empty())
    throw Error(ErrorCode::invalid_state, "the topic with the id " + id + " cannot be read: " + found[0]->problem);
  return *found[0];
}

Future<Done> request_attach(Admin admin, RemoteTopicInfo source, const Attachment& attachment) {
  using Request = wire::AttachRemoteTopicRequest;
  for (const auto& [name, value] : attachment.settings) {
    if (name == "remote.storage.enable" && value != "true")
      throw Error(ErrorCode::invalid_config, "an attached topic must have remote.storage.enable=true");
    source.settings.erase(name);
    if (value) source.settings[name] = *value;
  }
  const auto build = [source = std::move(source), attachment](Request& request, wire::Arena& arena) {
    const auto settings = arena.array<wire::RemoteTopicSetting>(source.settings.size());
    for (size_t at = 0; const auto& [name, value] : source.settings)
      settings[at++] = {std::string_view(name), std::string_view(value)};
    request.name = std::string_view(attachment.topic);
    request.source_topic_id = source.id;
    request.folder_ids = source.folder_ids;
    request.replication_factor = attachment.replication_factor;
    request.settings = settings;
  };
  const auto read = [about = "topic " + attachment.topic](const wire::AttachRemoteTopicResponse& response) {
    check_code(response.error_code, about, response.error_message);
    return Done();
  };
  return admin.send<Request, wire::AttachRemoteTopicResponse>({.is_change = true}, build, read);
}

// An attached topic keeps the folders that its source had at the attach. This returns the source if it has no others.
const RemoteTopicInfo& find_unchanged_source(const BucketListing& listing, const RemoteLogs& attached) {
  const auto refusal = [&](const std::string& why) {
    return Error(ErrorCode::invalid_state, "the source of topic " + attached[0].partition.topic + " " + why);
  };
  const auto source = std::ranges::find_if(
      listing.topics, [&](const RemoteTopicInfo& topic) { return attached[0].folder.starts_with(topic.id.text()); });
  if (source == listing.topics.end()) throw refusal("is no longer in the bucket " + listing.url);
  if (source->folder_ids.empty()) throw refusal("cannot be read: " + source->problem);
  const std::string remedy = " since the attach. Delete the attached topic, and attach it again";
  if (source->folder_ids.size() > attached.size())
    throw refusal("has grown to " + count_text(source->folder_ids.size(), "partition") + remedy);
  for (const auto& [id, log] : std::views::zip(source->folder_ids, attached)) {
    if (!id.is_zero() && RemoteFolder{source->id, log.partition.partition, id}.path() != log.folder)
      throw refusal("has begun a new folder for partition " + std::to_string(log.partition.partition.value()) + remedy);
  }
  return *source;
}

// The source may have extended its retention since the attach, and the new owner would at once delete the difference.
void check_retention(const RemoteTopicInfo& source, const SettingInfo& own) {
  const auto limit = [](std::string_view text) {
    const int64_t value = read_integer(text).value_or(-1);
    return value < 0 ? INT64_MAX : value;
  };
  const auto theirs = source.settings.find(own.name);
  if (theirs == source.settings.end() || limit(own.value.value_or("")) >= limit(theirs->second)) return;
  const std::string wanted = own.name + "=" + theirs->second;
  throw Error(ErrorCode::invalid_state, "topic " + own.owner.name + " has " + own.name + "=" + *own.value +
                                            ", which would delete records that its source keeps with " + wanted +
                                            ". Run `ottla config set topic " + own.owner.name + " " + wanted +
                                            "` first. You can shorten the retention after the take-over");
}

// Each leader repeats these checks for its own partition. Here they keep a take-over from succeeding only in part.
Future<Done> check_take_over(Admin admin, const RemoteLogs& logs) {
  const auto is_attached = [](const RemoteLogInfo& log) { return log.state == RemoteLogState::attached; };
  if (std::ranges::none_of(logs, is_attached)) return Done();
  return list_remote_topics(admin).then([admin, logs](const BucketListing& listing) {
    const RemoteTopicInfo source = find_unchanged_source(listing, logs);
    return fetch_settings(admin, {"topic", logs[0].partition.topic}, {"retention.ms", "retention.bytes"})
        .then([source](const std::vector<SettingInfo>& retention) {
          for (const SettingInfo& own : retention) check_retention(source, own);
          return Done();
        });
  });
}

// After an adoption the leader begins a new epoch, and only then is its high watermark at the remote end.
bool serves_bucket(const RemoteLogInfo& log) {
  return log.local && (log.version > 0 ? log.local->high_watermark >= log.remote_end : log.local->is_source_empty);
}

bool is_taken_over(const RemoteLogInfo& log) {
  return log.local && !log.needs_take_over() && log.local->high_watermark >= log.remote_end;
}

// Waits until `is_done` accepts all partitions. Any error gets the `caveat`.
Future<RemoteLogs> await_remote_logs(Admin admin, const std::string& topic, bool (*is_done)(const RemoteLogInfo&),
                                     const std::string& caveat) {
  // A broker may learn of a new topic a moment after the one that has answered.
  const auto attempt = [topic](Admin once) {
    return describe_remote_logs(once, {topic}).ignore_error(ErrorCode::unknown_topic_or_partition);
  };
  const auto is_final = [is_done](const RemoteLogs& logs) {
    return !logs.empty() && std::ranges::all_of(logs, is_done);
  };
  return admin.retry<RemoteLogs>(attempt, is_final)
      .then([=](RemoteLogs logs) {
        if (is_final(logs)) return logs;
        std::erase_if(logs, is_done);
        if (logs.empty()) throw Error(ErrorCode::invalid_state, "topic " + topic + " is gone, or no longer tiered");
        const auto why = [](const RemoteLogInfo& log) { return log.problem.empty() ? log.halt_reason : log.problem; };
        const RemoteLogInfo& worst = *std::ranges::max_element(logs, {}, [&](auto& log) { return !why(log).empty(); });
        throw Error(ErrorCode::timed_out, "partition " + worst.partition.text() + " is not ready in time" +
                                              (why(worst).empty() ? "" : ": " + why(worst)));
      })
      .recover([caveat](Error error) -> RemoteLogs {
        if (error.code != ErrorCode::invalid_state) error.caveat = caveat;
        throw Error(error);
      });
}

}  // namespace

std::string_view RemoteLogInfo::state_text() const {
  return !state ? "new" : state == RemoteLogState::owned && is_halted() ? "halted" : text(*state);
}

Fields RemoteLogInfo::fields() const {
  const Local known = local.value_or(Local());
  return partition_fields(partition) + Fields{{"leader", leader},
                                              {"state", state_text()},
                                              {"logStartOffset", null_if(!state, log_start)},
                                              {"localStartOffset", null_if(!local, known.start)},
                                              {"remoteEndOffset", null_if(!state, remote_end)},
                                              {"highWatermark", null_if(!local, known.high_watermark)},
                                              {"remoteBytes", remote_size},
                                              {"localBytes", null_if(!local, known.size)},
                                              {"waitingBytes", null_if(!local, known.waiting_size)},
                                              {"folder", null_if_empty(folder)},
                                              {"haltReason", null_if_empty(halt_reason)},
                                              {"problem", null_if_empty(problem)}};
}

Fields RemoteTopicInfo::fields() const {
  return {{"topic", null_if_empty(name)},
          {"topicId", id.text()},
          {"partitions", folder_ids.size()},
          {"largestTimestamp", null_if(largest_timestamp < 0, largest_timestamp)},
          {"deleted", is_deleted},
          {"ownedAs", null_if_empty(owned_as)},
          {"attachedAs", attached_as},
          {"settings", settings},
          {"problem", null_if_empty(problem)}};
}

Future<RemoteLogs> fetch_remote_logs(Admin admin, std::vector<std::string> topics) {
  return request_remote_logs(admin, {}, std::move(topics));
}

Future<RemoteLogs> describe_remote_logs(Admin admin, std::vector<std::string> topics) {
  return fetch_remote_logs(admin, std::move(topics)).then([admin](RemoteLogs logs) {
    return add_local_parts(admin, std::move(logs));
  });
}

Future<BucketListing> list_remote_topics(Admin admin) {
  const auto listing = std::make_shared<BucketListing>();
  return list_on_own_connection(admin, listing)
      .then([admin](Done) { return fetch_remote_logs(admin, {}); })
      .then([listing](const RemoteLogs& logs) {
        std::ranges::sort(listing->topics, {}, [](const auto& topic) { return std::tie(topic.name, topic.id); });
        add_users_of_folders(*listing, logs);
        return std::move(*listing);
      });
}

Future<RemoteLogs> attach_topic(Admin admin, Attachment attachment, Duration patience) {
  return list_remote_topics(admin)
      .then([admin, attachment](const BucketListing& listing) -> Future<Done> {
        RemoteTopicInfo source = choose_source(listing, attachment);
        if (!std::ranges::contains(source.attached_as, attachment.topic))
          return request_attach(admin, std::move(source), attachment);
        return fetch_remote_logs(admin, {attachment.topic}).then([listing](const RemoteLogs& logs) {
          if (!logs.empty()) find_unchanged_source(listing, logs);
          return Done();
        });
      })
      .then([admin, patience, topic = attachment.topic](Done) {
        return await_remote_logs(admin.within(patience), topic, serves_bucket,
                                 "The topic is attached, and its leaders keep trying to read the bucket");
      });
}

Future<TakeOver> take_over_topic(Admin admin, std::string topic, Duration patience) {
  using Request = wire::TakeOverRemoteTopicRequest;
  const auto build = [topic](Request& request, wire::Arena&) { request.name = std::string_view(topic); };
  const auto read = [topic](const wire::TakeOverRemoteTopicResponse& response) {
    check_topic_code(response.error_code, topic, response.error_message);
    return TakeOver{topic, response.partition_count};
  };
  return fetch_remote_logs(admin, {topic})
      .then([admin](const RemoteLogs& logs) { return check_take_over(admin, logs); })
      .then([admin, build, read](Done) {
        return admin.send<Request, wire::TakeOverRemoteTopicResponse>({.is_change = true}, build, read);
      })
      .then([admin, patience](const TakeOver& begun) -> Future<TakeOver> {
        if (begun.partition_count == 0) return begun;
        return await_remote_logs(admin.within(patience), begun.topic, is_taken_over,
                                 "The take-over has begun, and the leaders keep trying to finish it")
            .then([begun](const RemoteLogs&) { return begun; });
      });
}

}  // namespace ottla::admin

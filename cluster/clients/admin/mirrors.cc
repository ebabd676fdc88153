#include "cluster/clients/admin/mirrors.h"

#include <algorithm>
#include <map>

#include "cluster/clients/admin/settings.h"
#include "cluster/clients/admin/topics.h"
#include "core/foundation/model/handles/topics.h"
#include "core/protocol/wire/messages/1000_mirror_append.h"

namespace ottla::admin {
namespace {

using MirrorTopics = std::vector<MirrorTopic>;

constexpr std::string_view kMirrorPhases[] = {"mirroring", "restoring", "promoting"};

Future<MirrorTopics> find_mirrors(Admin admin, const Metadata& metadata) {
  std::map<std::string, int32_t> counts;
  for (const PartitionInfo& partition : metadata.partitions) ++counts[partition.topic];
  std::vector<std::string> names;
  for (const auto& [name, count] : counts) names.push_back(name);
  const std::vector keys{std::string(settings::kMirrorSource.name),
                         std::string(settings::kMirrorBootstrapServers.name)};
  return fetch_topic_settings(admin, names, keys).then([counts](const std::vector<SettingInfo>& found) {
    std::map<std::string, MirrorTopic> by_name;
    for (const SettingInfo& setting : found) {
      if (setting.value.value_or("").empty() || !counts.contains(setting.owner.name)) continue;
      MirrorTopic& topic = by_name[setting.owner.name];
      (setting.name == settings::kMirrorSource.name ? topic.token : topic.bootstrap) = *setting.value;
    }
    MirrorTopics topics;
    for (auto& [name, topic] : by_name) {
      if (!topic.token.empty()) topics.push_back({name, topic.token, topic.bootstrap, counts.at(name)});
    }
    return topics;
  });
}

void add_report(MirrorTopic& topic, const wire::MirrorAppendResponse::Partition& partition) {
  const ErrorCode error = error_from_wire(partition.error_code);
  const std::string_view problem = error == ErrorCode::none ? partition.problem.view() : error_info(error).description;
  if (topic.problem.empty() && !problem.empty())
    topic.problem = "partition " + std::to_string(partition.index) + ": " + std::string(problem);
  if (partition.last_stable_offset < partition.high_watermark) ++topic.open_transaction_count;
  if (partition.source_end < 0) topic.lag.reset();
  if (partition.report_age_ms < 0) topic.report_age.reset();
  if (topic.lag)
    *topic.lag += std::clamp<int64_t>(partition.source_end - partition.high_watermark, 0, INT64_MAX - *topic.lag);
  if (topic.report_age) topic.report_age = std::max(*topic.report_age, Duration::from_ms(partition.report_age_ms));
}

// `led` has the partitions of one leader, by the index of their topic.
Future<Done> query_mirrors(Admin admin, const Route& route, const std::shared_ptr<MirrorTopics>& topics,
                           const std::map<size_t, std::vector<int32_t>>& led) {
  using Request = wire::MirrorAppendRequest;
  const auto build = [topics, led](Request& request, wire::Arena& arena) {
    const auto named = arena.array<Request::Topic>(led.size());
    auto next = named.begin();
    for (const auto& [topic, indexes] : led) {
      const auto partitions = arena.array<Request::Partition>(indexes.size());
      for (size_t i = 0; i < indexes.size(); ++i) partitions[i].index = indexes[i];
      *next++ = {std::string_view((*topics)[topic].name), {}, partitions};
    }
    request.is_query = true;
    request.topics = named;
  };
  const auto read = [topics, led](const wire::MirrorAppendResponse& response) {
    if (response.topics.size() != led.size()) throw Error(ErrorCode::malformed, "the response lacks a topic");
    auto next = led.begin();
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) add_report((*topics)[next->first], partition);
      ++next;
    }
    return Done();
  };
  // This includes the six round trips of a secure connection to a distant leader.
  return admin.within(Duration::from_s(3))
      .once()
      .send<Request, wire::MirrorAppendResponse>(route, build, read)
      .recover([topics, led](const Error& error) {
        for (const auto& [topic, indexes] : led)
          add_report(
              (*topics)[topic],
              {.index = indexes[0], .error_code = 0, .error_message = {}, .problem = std::string_view(error.what())});
        return Done();
      });
}

Future<MirrorTopics> query_leaders(Admin admin, const Metadata& metadata, MirrorTopics found) {
  const auto topics = std::make_shared<MirrorTopics>(std::move(found));
  for (MirrorTopic& topic : *topics) topic.lag = 0, topic.report_age = Duration();
  std::map<int32_t, std::map<size_t, std::vector<int32_t>>> by_leader;
  for (const PartitionInfo& partition : metadata.partitions) {
    const auto topic = std::ranges::lower_bound(*topics, partition.topic, {}, &MirrorTopic::name);
    if (topic == topics->end() || topic->name != partition.topic) continue;
    if (partition.leader >= 0) {
      by_leader[partition.leader][topic - topics->begin()].push_back(partition.index);
    } else {
      add_report(*topic,
                 {.index = partition.index, .error_code = 0, .error_message = {}, .problem = "it has no leader"});
    }
  }
  std::vector<Future<Done>> asked;
  for (const auto& [leader, led] : by_leader)
    asked.push_back(query_mirrors(admin, metadata.route_to(admin, leader), topics, led));
  return when_all(asked).then([topics](const std::vector<Done>&) { return std::move(*topics); });
}

}  // namespace

std::optional<MirrorToken> MirrorToken::parse(std::string_view text) {
  MirrorToken token;
  for (const Phase phase : {Phase::restoring, Phase::promoting}) {
    if (text.ends_with(kMirrorPhases[static_cast<size_t>(phase)])) token.phase = phase;
  }
  if (token.phase != Phase::mirroring) text = text.substr(0, text.rfind('/'));
  const size_t slash = text.rfind('/');
  const auto ms = slash == std::string_view::npos ? std::nullopt : read_integer(text.substr(slash + 1));
  if (!ms) return std::nullopt;
  token.source = text.substr(0, slash);
  token.time = Timestamp::from_ms(*ms);
  return token;
}

std::string MirrorToken::text() const {
  const std::string start = source + "/" + std::to_string(time.ms());
  return phase == Phase::mirroring ? start : start + "/" + std::string(kMirrorPhases[static_cast<size_t>(phase)]);
}

std::string MirrorTopic::state() const {
  const MirrorToken::Phase phase = MirrorToken::parse(token).value_or(MirrorToken()).phase;
  const bool is_stalled =
      !problem.empty() || !report_age || report_age->ms() > wire::MirrorAppendRequest::kReportAgeMaxMs;
  return phase == MirrorToken::Phase::mirroring && is_stalled ? "stalled"
                                                              : std::string(kMirrorPhases[static_cast<size_t>(phase)]);
}

Future<MirrorTopics> fetch_mirror_topics(Admin admin) {
  return fetch_metadata(admin, {}).then([admin](const Metadata& metadata) { return find_mirrors(admin, metadata); });
}

Future<MirrorTopics> fetch_mirror_status(Admin admin) {
  return fetch_metadata(admin, {}).then([admin](Metadata metadata) {
    const Future<MirrorTopics> found = find_mirrors(admin, metadata);
    return found.then([admin, metadata = std::move(metadata)](MirrorTopics topics) {
      return query_leaders(admin, metadata, std::move(topics));
    });
  });
}

Fields MirrorTopic::fields() const {
  return {{"topic", name},
          {"state", state()},
          {"source", bootstrap},
          {"partitions", partition_count},
          {"lag", lag},
          {"reportAgeMs", report_age ? report_age->ms() : Json()},
          {"partitionsWithOpenTransactions", open_transaction_count},
          {"problem", null_if_empty(problem)}};
}

}  // namespace ottla::admin

// ottla mirror: copies topics of another cluster into this one, with the same offsets.
//
//   ottla mirror --from kafka:9092 --topics 'orders.*'     runs until the topics are promoted
//   ottla mirror status
//   ottla mirror verify
//   ottla mirror promote                                   when the producers at the source have stopped
//   ottla mirror failover                                  when the source is lost
#include <cstdio>

#include "cluster/cli/admin/copy_host.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/mirror/compare.h"
#include "core/foundation/base/printable.h"

namespace ottla::cli {
namespace {

using MirrorTopics = std::vector<admin::MirrorTopic>;

struct MirrorOptions : CopyCommandOptions {
  std::string from;
  std::string from_config;
  std::string from_registry;
  std::optional<Duration> quiet;
  std::optional<Duration> timeout;
};

// Whoever may create or change a topic can choose its address. So that is used only without credentials, only if all
// mirrors agree, and not for ACLs and quotas.
mirror::Cluster connect_to_source(CopyHost& host, const MirrorOptions& options, const MirrorTopics& mirrors) {
  ClientConfig config = read_client_config(options.from_config, "--from-config");
  if (!options.from.empty()) config.bootstrap = options.from;
  const auto agrees = [&](const admin::MirrorTopic& topic) { return topic.bootstrap == mirrors.front().bootstrap; };
  if (config.bootstrap.empty() && config.file.empty() && !options.with_acls && !options.with_quotas &&
      !mirrors.empty() && std::ranges::all_of(mirrors, agrees))
    config.bootstrap = mirrors.front().bootstrap;
  if (config.bootstrap.empty()) throw CommandError("--from must name the source, as host:port");
  return host.connect(config, "--from", options.from_registry, "--from-schema-registry", !options.without_schemas);
}

void mirror_topics(const MirrorOptions& options) {
  const mirror::CopyOptions copy = options.copy_options();
  CopyHost host(true);
  const mirror::Cluster source = connect_to_source(host, options, {});
  const mirror::Cluster target = host.connect(options);
  try {
    mirror::run_mirror(host, source, target, copy, [&] { report_start(options); });
  } catch (const mirror::Interrupted&) {
    return;
  }
  host.clear_line();
  print_message(options, "All mirrors have been promoted.");
}

void show_mirrors(const MirrorOptions& options) {
  MirrorTopics topics = ClusterClient(options).call(admin::fetch_mirror_status);
  std::erase_if(topics,
                [filter = options.copy_options().topics](const auto& topic) { return !filter.matches(topic.name); });
  if (options.json) return print_json(topics);
  if (topics.empty()) return void(std::puts("There are no mirror topics."));
  const ShownRows rows(topics.size(), options.all, [&](size_t row) {
    return topics[row].state() == "mirroring" ? topics[row].lag.value_or(0) : INT64_MAX;
  });
  TextTable table({"TOPIC", "STATE", "PARTITIONS", "LAG", "REPORTED", "SOURCE"});
  for (const size_t row : rows) {
    const admin::MirrorTopic& topic = topics[row];
    table.add({topic.name, topic.state(), std::to_string(topic.partition_count),
               topic.lag ? std::to_string(*topic.lag) : "?",
               topic.report_age ? duration_text(*topic.report_age) + " ago" : "never",
               topic.bootstrap.empty() ? "-" : cut(topic.bootstrap, 30)});
  }
  rows.print(table, "topics, those with problems and the most lag first");
  for (const size_t row : rows) {
    const admin::MirrorTopic& topic = topics[row];
    if (topic.problem.empty() && topic.state() != "stalled") continue;
    std::printf("\n%s",
                wrapped("", printable(topic.name + ": " +
                                      (topic.problem.empty() ? "`ottla mirror` is not running, or excludes this topic"
                                                             : topic.problem)) +
                                ".")
                    .c_str());
  }
}

int verify_mirrors(const MirrorOptions& options) {
  const mirror::CopyOptions copy = options.copy_options();
  CopyHost host;
  const mirror::Cluster target = host.connect(options);
  const mirror::Comparison found = host.run("", [&] {
    MirrorTopics mirrors = host.await(admin::fetch_mirror_topics(target.admin()));
    std::erase_if(mirrors,
                  [&](const auto& topic) { return !copy.topics.matches(topic.name) || topic.bootstrap.empty(); });
    return mirror::compare(host, connect_to_source(host, options, mirrors), target, copy);
  });
  if (options.json) {
    print_json_object({{"topics", found.topic_count},
                       {"records", found.record_count},
                       {"uncompared", found.uncompared_count},
                       {"lag", found.lag},
                       {"schemas", found.schema_count},
                       {"differences", found.differences},
                       {"warnings", host.warnings()}});
  } else {
    for (const std::string& difference : found.differences) std::puts(printable(difference).c_str());
    print_wrapped("Compared " + count_text(found.record_count, "record") + " in " +
                  count_text(found.topic_count, "topic") +
                  (found.schema_count == 0 ? "" : " and " + count_text(found.schema_count, "schema")) + ", and found " +
                  (found.differences.empty() ? "no difference" : count_text(found.differences.size(), "difference")) +
                  "." + (found.lag == 0 ? "" : " The mirror lags by " + count_text(found.lag, "offset") + "."));
    if (found.uncompared_count > 0) {
      print_wrapped("Could not compare " + count_text(found.uncompared_count, "record") +
                    " found on only one side, because the two sides compact at different times.");
    }
  }
  return found.differences.empty() ? 0 : kVerifyFailed;
}

admin::Fields promotion_fields(const mirror::Promotion& done) {
  return {{"topics", done.topics}, {"abortedTransactions", done.aborted_counts}};
}

void promote_mirrors(const MirrorOptions& options) {
  const mirror::CopyOptions copy = options.copy_options();
  CopyHost host;
  const mirror::Cluster target = host.connect(options);
  const mirror::Promotion done = host.run("; `ottla mirror status` shows whether the promotion must be repeated", [&] {
    const MirrorTopics mirrors =
        mirror::choose_mirrors(host.await(admin::fetch_mirror_topics(target.admin())), copy.topics);
    return mirror::promote(host, connect_to_source(host, options, mirrors), target, mirrors, copy,
                           options.quiet.value_or(Duration::from_ms(500)),
                           options.timeout.value_or(Duration::from_s(300)));
  });
  if (options.json)
    return print_json_object(promotion_fields(done) +
                             admin::Fields{{"groups", done.group_count}, {"warnings", host.warnings()}});
  if (!done.aborted_counts.empty())
    print_wrapped("Aborted " + aborted_text(done.aborted_counts) + ", whose markers the source has deleted.");
  print_wrapped("Promoted " + mirror::names_text(done.topics) + ", with the offsets of " +
                count_text(done.group_count, "group") + ". Producers can write here now.");
}

void fail_over_mirrors(const MirrorOptions& options) {
  const mirror::CopyOptions copy = options.copy_options();
  CopyHost host;
  const mirror::Cluster target = host.connect(options);
  MirrorTopics mirrors;
  const mirror::Promotion done = host.run("; `ottla mirror status` shows whether the failover must be repeated", [&] {
    mirrors = mirror::choose_mirrors(host.await(admin::fetch_mirror_status(target.admin())), copy.topics);
    for (const admin::MirrorTopic& topic : mirrors) {
      if (!topic.problem.empty())
        host.warn("topic " + topic.name + " was stalled, and may be missing more: " + topic.problem);
    }
    return mirror::fail_over(host, target, mirrors);
  });
  if (options.json) return print_json_object(promotion_fields(done) + admin::Fields{{"mirrors", mirrors}});
  const ShownRows rows(mirrors.size(), options.all, [&](size_t row) { return mirrors[row].lag.value_or(INT64_MAX); });
  TextTable table({"TOPIC", "NOT-COPIED", "ABORTED", "REPORTED"});
  for (const size_t row : rows) {
    const admin::MirrorTopic& topic = mirrors[row];
    const auto aborted = done.aborted_counts.find(topic.name);
    table.add({topic.name, topic.lag ? std::to_string(*topic.lag) : "?",
               std::to_string(aborted == done.aborted_counts.end() ? 0 : aborted->second),
               topic.report_age ? duration_text(*topic.report_age) + " ago" : "never"});
  }
  rows.print(table, "topics, those missing the most first");
  std::puts("");
  print_wrapped("Promoted " + count_text(done.topics.size(), "topic") +
                ". Producers can write here now. The following are lost: offsets that were known but not yet copied, "
                "open transactions (now aborted), and everything the source received after the mirror last read it. "
                "Groups may see records again.");
}

}  // namespace

void add_mirror_command(CLI::App& program, int& exit_code) {
  CLI::App* command = program.add_subcommand("mirror",
                                             "Copies topics, groups and schemas from Apache Kafka or Ottla into this "
                                             "cluster, preserving offsets. Runs until they are promoted.");
  const auto options = std::make_shared<MirrorOptions>();
  command->add_option("--from", options->from,
                      "Source broker addresses, as host:port,... Subcommands take them from the mirror topics, unless "
                      "you pass --from-config, --acls or --quotas.");
  command
      ->add_option("--from-config", options->from_config,
                   "A client configuration file for the source, with its TLS and SASL settings.")
      ->type_name("FILE");
  command
      ->add_option("--from-schema-registry", options->from_registry,
                   "The source's schema registry. An Ottla source advertises its own.")
      ->type_name("URL");
  add_copy_options(*command, *options, true);
  add_all_option(*command, *options);
  set_default_action(*command, [options] { run_copy_command(*options, [&] { mirror_topics(*options); }); });
  const auto add = [&](const char* name, const char* what, const std::function<void()>& run) {
    return command->add_subcommand(name, what)->fallthrough()->callback([options, run] {
      run_copy_command(*options, run);
    });
  };
  add("status", "Shows the mirror topics with their lag and problems. Works without the source.",
      [options] { show_mirrors(*options); });
  add("verify",
      "Compares all records and schemas with the source's, even after a promotion. Exits with 3 if they differ.",
      [options, &exit_code] { exit_code = verify_mirrors(*options); });
  CLI::App* promote =
      add("promote",
          "Waits until the source is idle, copies the rest, and lets producers write to the mirrors. Nothing is lost.",
          [options] { promote_mirrors(*options); });
  add_duration_option(*promote, "--quiet", options->quiet,
                      "How long the source must have received no records, such as 10s. Defaults to half a second.");
  add_duration_option(*promote, "--timeout", options->timeout,
                      "How long to wait before giving up and leaving the mirrors unchanged. Defaults to 5m.");
  add("failover",
      "Lets producers write to the mirrors immediately, without the source. Aborts open transactions, and reports what "
      "may be lost.",
      [options] { fail_over_mirrors(*options); });
}

}  // namespace ottla::cli

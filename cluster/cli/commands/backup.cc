// ottla backup and ottla restore: copy a cluster that runs into an archive, and back.
//
//   ottla backup /backups/prod
//   ottla backup --follow --keep 30d s3://backups/prod
//   ottla backup list s3://backups/prod
//   ottla backup verify s3://backups/prod
//   ottla restore s3://backups/prod --until 2026-12-24T18:00Z
#include "cluster/clients/mirror/backup.h"

#include <cstdio>

#include "cluster/cli/admin/backup_metrics.h"
#include "cluster/cli/admin/copy_host.h"
#include "cluster/cli/commands/commands.h"
#include "cluster/cli/text_table.h"
#include "cluster/clients/admin/offset_spec.h"
#include "cluster/clients/mirror/restore.h"
#include "cluster/server/embedded/embedded_cluster.h"
#include "core/foundation/base/printable.h"
#include "core/foundation/model/limits/mirrors.h"

namespace ottla::cli {
namespace {

struct ArchiveOptions : CopyCommandOptions {
  std::string archive;
  bool follows = false;
  std::optional<Duration> interval;
  std::optional<Duration> keep;
  std::vector<std::string> anew;
  std::vector<std::string> no_records;
  std::string metrics;
  std::string until;
  bool salvages = false;
};

mirror::Archive open_archive(CopyHost& host, const ArchiveOptions& options, bool creates) {
  return {host, mirror::open_archive_bucket(options.archive, creates)};
}

mirror::RestoreOptions restore_options(const ArchiveOptions& options) {
  mirror::RestoreOptions restore{options.copy_options(), std::nullopt, options.salvages};
  if (options.until.empty()) return restore;
  restore.until = admin::parse_moment(options.until);
  if (!restore.until) throw CommandError("--until " + options.until + ": expects " + admin::kMomentHelp);
  return restore;
}

admin::Fields backup_fields(const mirror::Manifest& manifest) {
  return {{"time", manifest.time().ms()},     {"complete", manifest.is_complete}, {"topics", manifest.topic_count},
          {"offsets", manifest.offset_count}, {"groups", manifest.group_count},   {"addedBytes", manifest.added_size},
          {"problems", manifest.problems},    {"warnings", manifest.warnings}};
}

void print_backup(CopyHost& host, const ArchiveOptions& options, const mirror::Manifest& manifest) {
  for (const std::string& problem : manifest.problems) host.warn(problem);
  if (options.json) return print_json_object(backup_fields(manifest));
  std::printf("Backup of %s: %s, %s, %s; %s new.\n", mirror::time_text(manifest.time()).c_str(),
              count_text(manifest.topic_count, "topic").c_str(), count_text(manifest.offset_count, "offset").c_str(),
              count_text(manifest.group_count, "group").c_str(), size_text(manifest.added_size).c_str());
  (void)std::fflush(stdout);
}

void back_up_cluster(const ArchiveOptions& options) {
  if (options.archive.empty()) throw CommandError("backup needs an archive: a directory, or s3://BUCKET/PREFIX");
  mirror::BackupOptions backup{options.copy_options(), options.keep};
  if (!options.anew.empty()) backup.anew = mirror::TopicFilter(options.anew, {});
  if (!options.no_records.empty()) backup.no_records = mirror::TopicFilter(options.no_records, {});
  const Duration interval = options.interval.value_or(Duration::from_s(60));
  std::optional<BackupMetrics> metrics;
  if (!options.metrics.empty()) metrics.emplace(options.metrics, interval);
  CopyHost host(options.follows);
  const mirror::Cluster source = host.connect(options);
  mirror::Archive archive = open_archive(host, options, true);
  if (!options.follows) {
    const mirror::Manifest manifest =
        host.run("; the earlier backups are intact", [&] { return mirror::back_up(host, source, archive, backup); });
    print_backup(host, options, manifest);
    if (!manifest.problems.empty()) throw CommandError("the backup was written, but has the problems listed above");
    return;
  }
  try {
    (void)host.await(archive.list(mirror::kManifestsFolder, "9"));  // a wrong bucket or key is not retried for ever
    report_start(options);
    mirror::follow(host, source, archive, backup, interval, [&](const mirror::Manifest* manifest) {
      host.end_progress();
      if (metrics) metrics->count(manifest);
      if (manifest != nullptr) print_backup(host, options, *manifest);
    });
  } catch (const mirror::Interrupted&) {
    return;
  }
}

void list_backups(const ArchiveOptions& options) {
  CopyHost host;
  mirror::Archive archive = open_archive(host, options, false);
  const std::vector<std::string> names = host.run("", [&] { return archive.list_manifests(); });
  const ShownRows rows(names.size(), options.all || options.json,
                       [&](size_t row) { return row == 0 ? INT64_MAX : static_cast<int64_t>(row); });
  TextTable table({"TIME", "STATE", "TOPICS", "OFFSETS", "NEW"});
  for (const std::vector<size_t>& some :
       mirror::in_chunks(std::vector(rows.begin(), rows.end()), limits::kArchiveTransfersMax)) {
    std::vector<admin::Future<mirror::Manifest>> reads;
    for (const size_t row : some) {
      reads.push_back(archive.read_manifest(names[row]).recover([name = names[row]](const admin::Error& error) {
        if (!mirror::is_damage(error)) throw admin::Error(error);
        return mirror::Manifest{.name = name, .is_complete = false, .problems = {error.what()}};
      }));
    }
    for (const mirror::Manifest& manifest : host.run("", [&] { return host.await(admin::when_all(reads)); })) {
      if (options.json) print_json_object(backup_fields(manifest));
      const std::string state = manifest.state.key.empty()  ? "damaged"
                                : !manifest.is_complete     ? "unfinished"
                                : manifest.problems.empty() ? "complete"
                                                            : count_text(manifest.problems.size(), "problem");
      table.add({mirror::time_text(manifest.time()), state, std::to_string(manifest.topic_count),
                 std::to_string(manifest.offset_count), size_text(manifest.added_size)});
    }
  }
  if (options.json) return;
  names.empty() ? print_wrapped("There is no backup in " + archive.url() + ".")
                : rows.print(table, "backups: the oldest and the newest");
}

admin::Fields restoration_fields(const mirror::Restoration& done, const CopyHost& host) {
  const admin::JsonArray lost(done.lost, [](const mirror::LostOffsets& offsets) {
    return admin::partition_fields(offsets.partition) + admin::Fields{{"first", offsets.first}, {"end", offsets.end}};
  });
  return {{"time", done.time.ms()}, {"topics", done.topics},      {"records", done.record_count},
          {"bytes", done.size},     {"groups", done.group_count}, {"errors", done.errors},
          {"lost", lost},           {"warnings", host.warnings()}};
}

void print_damage(const mirror::Restoration& found) {
  for (const std::string& error : found.errors) std::puts(printable(error).c_str());
  for (const mirror::LostOffsets& lost : found.lost) std::printf("Lost: %s\n", lost.text().c_str());
}

int verify_backup(const ArchiveOptions& options) {
  const mirror::RestoreOptions wanted = restore_options(options);
  CopyHost host;
  mirror::Archive archive = open_archive(host, options, false);
  // The budget is a limit, and must not be the reason that a large backup fails.
  const auto opened =
      expect_ok(EmbeddedCluster::open({.settings = {{"ottla.memory.budget.bytes", "17179869184"}}, .log = nullptr}),
                "cannot start a temporary cluster for the check: ");
  const mirror::Cluster target =
      host.connect({opened->bootstrap_servers(), "", {}}, "the temporary cluster", "", "", !options.without_schemas);
  const mirror::Restoration found = host.run("", [&] { return mirror::check_archive(host, archive, wanted, &target); });
  if (options.json) {
    print_json_object(restoration_fields(found, host));
  } else {
    print_damage(found);
    print_wrapped("Read " + count_text(found.record_count, "record") + " of " +
                  count_text(found.topics.size(), "topic") + " from " + count_text(found.object_count, "object") +
                  (found.errors.empty() ? ". The backup of " + mirror::time_text(found.time) + " can be restored."
                                        : ". A restore will fail unless you use --salvage or an earlier --until."));
  }
  return found.errors.empty() ? 0 : kVerifyFailed;
}

void restore_cluster(const ArchiveOptions& options) {
  const mirror::RestoreOptions wanted = restore_options(options);
  CopyHost host;
  mirror::Archive archive = open_archive(host, options, false);
  const mirror::Cluster target = host.connect(options);
  const mirror::Restoration done = host.run("; run the same command again to continue the restore",
                                            [&] { return mirror::restore(host, archive, target, wanted); });
  if (options.json) {
    return print_json_object(
        restoration_fields(done, host) +
        admin::Fields{{"abortedTransactions", done.aborted_counts}, {"retentionMs", done.retentions}});
  }
  print_wrapped("Restored " + count_text(done.topics.size(), "topic") + " with " +
                count_text(done.record_count, done.was_continued ? "more record" : "record") + " and the offsets of " +
                count_text(done.group_count, "group") + ", as of " + mirror::time_text(done.as_of) + "." +
                (done.aborted_counts.empty() ? "" : " Aborted " + aborted_text(done.aborted_counts) + "."));
  print_damage(done);
  if (done.retentions.empty()) return;
  std::puts("");
  print_wrapped(
      "Retention is now unlimited, so that old records are not deleted immediately. These commands restore the "
      "original retention:");
  std::puts("");
  for (const auto& [topic, ms] : done.retentions)
    std::printf("  ottla config set topic %s retention.ms=%s\n", topic.c_str(), std::to_string(ms).c_str());
}

CLI::Option* add_archive_argument(CLI::App& command, ArchiveOptions& options) {
  return command.add_option(
      "ARCHIVE", options.archive,
      "A directory, or s3://BUCKET/PREFIX. The endpoint and credentials come from the AWS_* variables.");
}

void add_until_option(CLI::App& command, ArchiveOptions& options) {
  command
      .add_option("--until", options.until,
                  std::string("The point in time, if not that of the newest backup: ") + admin::kMomentHelp)
      ->type_name("TIME");
}

}  // namespace

void add_backup_command(CLI::App& program, int& exit_code) {
  CLI::App* command = program.add_subcommand("backup",
                                             "Backs up a running Ottla or Apache Kafka cluster to an archive, "
                                             "incrementally: records, topics, groups and schemas.");
  const auto options = std::make_shared<ArchiveOptions>();
  add_archive_argument(*command, *options);
  CLI::Option* follow = command->add_flag("--follow", options->follows, "Keep making backups until SIGINT or SIGTERM.");
  add_duration_option(*command, "--interval", options->interval,
                      "The target maximum age of the newest backup. Defaults to 1m.")
      ->needs(follow);
  add_duration_option(*command, "--keep", options->keep,
                      "How far back a restore must be possible, such as 30d. Backups not needed for that are removed. "
                      "By default all are kept.");
  command->add_option("--metrics", options->metrics, "Serve Prometheus metrics at this host:port.")
      ->type_name("ADDRESS")
      ->needs(follow);
  command
      ->add_option(
          "--anew", options->anew,
          "Copy these topics again from the beginning. Use it if they were truncated, or are damaged in the archive.")
      ->type_name("PATTERN")
      ->allow_extra_args(false);
  command
      ->add_option("--no-records", options->no_records,
                   "Back up only the schemas and group offsets of these topics. Use it for tiered topics, whose "
                   "records are attached from their bucket after a disaster.")
      ->type_name("PATTERN")
      ->allow_extra_args(false);
  add_copy_options(*command, *options, false);
  add_all_option(*command, *options);
  set_default_action(*command, [options] { run_copy_command(*options, [&] { back_up_cluster(*options); }); });
  CLI::App* list =
      command->add_subcommand("list", "Lists the backups in an archive.")->fallthrough()->callback([options] {
        run_copy_command(*options, [&] { list_backups(*options); });
      });
  add_archive_argument(*list, *options)->required();
  CLI::App* verify =
      command->add_subcommand("verify",
                              "Reads and checks the records, and restores topics, groups and schemas into a temporary "
                              "cluster. Exits with 3 if the backup cannot be restored in full.");
  verify->fallthrough()->callback(
      [options, &exit_code] { run_copy_command(*options, [&] { exit_code = verify_backup(*options); }); });
  add_archive_argument(*verify, *options)->required();
  add_until_option(*verify, *options);
}

void add_restore_command(CLI::App& program) {
  CLI::App* command = program.add_subcommand("restore",
                                             "Restores a backup's topics into this cluster, with their offsets, groups "
                                             "and schemas. Never overwrites a topic.");
  const auto options = std::make_shared<ArchiveOptions>();
  add_archive_argument(*command, *options)->required();
  add_until_option(*command, *options);
  command->add_flag("--salvage", options->salvages,
                    "Restore the intact parts of a backup that is damaged or has problems, and list the lost offsets. "
                    "Applications may then skip work.");
  add_copy_options(*command, *options, true);
  command->callback([options] { run_copy_command(*options, [&] { restore_cluster(*options); }); });
}

}  // namespace ottla::cli

// ottla log: shows what is in a log's files.
//
//   ottla log dump t-0/00000000000000000000.log              the batches of a segment
//   ottla log dump --records t-0/00000000000000000000.log    and their records
//   ottla log dump --json t-0/* | jq ...                     one JSON object per line, which has more than the tables
//
// A file's name determines its type. Files are only read, so a running node may have them open.
#include <CLI/App.hpp>
#include <CLI/Config.hpp>
#include <CLI/Formatter.hpp>
#include <memory>
#include <string>
#include <vector>

#include "cluster/cli/commands/commands.h"
#include "cluster/cli/dump/dump_files.h"
#include "cluster/clients/mirror/archive/format.h"
#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/os/posix_disk.h"
#include "core/storage/log/journal/journal_file.h"

namespace ottla::cli {
namespace {

struct LogOptions {
  DumpOptions dump;
  std::vector<std::string> files;
};

struct NamedFile {
  std::string_view name;
  void (*dump)(BytesView, FileDump&);
};
constexpr NamedFile kNamedFiles[] = {
    {kLeaderEpochFile, dump_leader_epochs},       {kRecoveryPointFile, dump_offset_checkpoint},
    {kLogStartFile, dump_offset_checkpoint},      {kCleanerFile, dump_offset_checkpoint},
    {kHighWatermarkFile, dump_offset_checkpoint}, {kPartitionMetadataFile, dump_partition_metadata},
    {kCleanShutdownFile, dump_clean_shutdown},    {kSideFile, dump_side_file},
};

const NamedFile* find_named_file(std::string_view name) {
  if (name.ends_with(kReplacementSuffix)) name.remove_suffix(kReplacementSuffix.size());
  for (const NamedFile& file : kNamedFiles) {
    if (file.name == name) return &file;
  }
  return nullptr;
}

// Prints a segment or a file beside it.
void dump_offset_file(Disk& disk, std::string_view name, const OffsetFileName& parts, FileDump& dump) {
  if (parts.suffix == kLogSuffix) {
    const auto file = disk.open(name, Access::read);
    if (!file.ok()) return dump.problem(file.error());
    return dump_segment(**file, parts.base, dump);
  }
  const auto bytes = read_whole_file(disk, name, limits::kIndexFileSizeMax);
  if (!bytes.ok()) return dump.problem(bytes.error());
  if (parts.suffix == kIndexSuffix) {
    const std::string segment = offset_file_name(parts.base, kLogSuffix).append(parts.state);
    const auto file = disk.open(segment, Access::read);
    if (!file.ok() && file.error() != IoError::not_found) return dump.problem(file.error());
    return dump_offset_index(parts.base, *bytes, file.ok() ? file->get() : nullptr, dump);
  }
  if (parts.suffix == kTimeIndexSuffix) return dump_time_index(parts.base, *bytes, dump);
  if (parts.suffix == kAbortedIndexSuffix) return dump_aborted_index(parts.base, *bytes, dump);
  return dump_producer_snapshot(parts.base, *bytes, dump);
}

// Returns whether the file is intact.
bool dump_file(const std::string& path, DumpOptions options) {
  FileDump dump(path, options);
  const size_t slash = path.rfind('/');
  const std::string parent = slash == std::string::npos ? "." : path.substr(0, slash + 1);
  const std::string_view name = std::string_view(path).substr(slash == std::string::npos ? 0 : slash + 1);
  const auto offset_file = parse_offset_file_name(name);
  const NamedFile* named = find_named_file(name);
  const std::optional<JournalFile> journal = JournalFile::parse(name);
  const bool is_archived = name.ends_with(mirror::kObjectSuffix);
  if (name == kSpareJournalFile) return true;  // its content means nothing, and a shell's pattern may name it
  if (!offset_file && named == nullptr && !journal && !is_archived) {
    dump.problem(std::nullopt, "The file name is not that of any log file.");
    return false;
  }
  auto disk = PosixDisk::open(parent);
  if (!disk.ok()) {
    dump.problem(disk.error());
  } else if (offset_file) {
    dump_offset_file(**disk, name, *offset_file, dump);
  } else if (journal) {
    const auto file = (*disk)->open(name, Access::read);
    file.ok() ? dump_journal(**file, journal->salt, dump) : dump.problem(file.error());
  } else if (is_archived) {
    const auto file = (*disk)->open(name, Access::read);
    file.ok() ? dump_segment(**file, std::nullopt, dump) : dump.problem(file.error());
  } else {
    const auto bytes = read_whole_file(**disk, name, limits::kCheckpointFileSizeMax);
    bytes.ok() ? named->dump(*bytes, dump) : dump.problem(bytes.error());
  }
  return !dump.damaged();
}

void run_dump(const LogOptions& options) {
  size_t bad = 0;
  for (const std::string& file : options.files) bad += dump_file(file, options.dump) ? 0 : 1;
  if (bad > 0) {
    throw CommandError(std::to_string(bad) + " of " + std::to_string(options.files.size()) +
                       (options.files.size() == 1 ? " file is" : " files are") + " damaged or unreadable");
  }
}

}  // namespace

void add_log_command(CLI::App& program) {
  auto options = std::make_shared<LogOptions>();
  CLI::App* command = program.add_subcommand("log", "Shows what is in a log's files.");
  command->require_subcommand(1);
  CLI::App* dump =
      command->add_subcommand("dump", "Prints what segments, indexes, snapshots, checkpoints and the journal contain.");
  dump->add_flag("--records", options->dump.records,
                 "Also print the records in batches, the chunks in checksum files and the segments in manifests.");
  dump->add_flag("--json", options->dump.json, "Print one JSON object per line, with keys and values in base64.");
  dump->add_option("FILE", options->files, "The files, named as they are in a data directory.")->required();
  dump->callback([options] { run_dump(*options); });
}

}  // namespace ottla::cli

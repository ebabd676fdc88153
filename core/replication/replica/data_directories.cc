#include "core/replication/replica/data_directories.h"

#include <algorithm>
#include <utility>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/data_directory.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/limits/replicas.h"
#include "core/foundation/model/node_event.h"
#include "core/foundation/model/properties.h"
#include "core/foundation/model/settings.h"
#include "core/foundation/model/topic_name.h"
#include "core/replication/replica/folder_copies.h"
#include "core/storage/log/files/checkpoints.h"
#include "core/storage/log/journal/journal_recovery.h"

namespace ottla {

namespace {

constexpr int64_t kVersion = 1;
constexpr std::string_view kJoined = "ottla.joined";
constexpr std::string_view kRecoveryProperty = "ottla.recovery";
constexpr std::string_view kVoterProperty = "ottla.voter.id";
constexpr std::string_view kFoundingProperty = "ottla.founding.id";

// Kafka takes any text for a cluster's id. Ours must be printable, since it appears in responses and in file names of
// tools.
bool is_cluster_id(std::string_view text) {
  return !text.empty() && text.size() <= limits::kClusterIdSizeMax &&
         std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < 0x7f; });
}

// These may lie in a directory that is to be formatted: the system makes some of them, and a start that was interrupted
// leaves the others behind.
bool counts_as_empty(const DirectoryEntry& entry) {
  return is_allowed_before_format(entry.name) ||
         entry.name == std::string(kSecretsDirectoryName) + std::string(kReplacementSuffix) ||
         entry.name == std::string(kMetaPropertiesFile) + std::string(kReplacementSuffix);
}

Failure<DirectoryError> refuse(const Disk& disk, std::string_view what) {
  return Failure(DirectoryError{std::string(disk.name()) + ": " + std::string(what), std::nullopt});
}

Failure<DirectoryError> fail(const Disk& disk, const IoError& cause, std::string_view path) {
  const std::string what = cause == IoError::locked ? "is already in use" : describe(cause, path);
  return Failure(DirectoryError{std::string(disk.name()) + ": " + what, cause});
}

TopicPartition metadata_partition() { return {std::string(kMetadataTopic), PartitionIndex(0)}; }

// A node creates no partition before it has the metadata.
bool has_lost_metadata_log(std::span<const OpenDirectory> directories) {
  LogDirectory& first = *directories.front().logs;
  const auto has_logs = [](const OpenDirectory& each) { return each.logs->partition_count() > 0; };
  return first.find(metadata_partition()) == nullptr &&
         (first.has_lost_metadata_log || std::ranges::any_of(directories, has_logs));
}

// A wrong "no" would let the node keep its voter id without its votes.
bool may_have_partition_folder(Disk* disk) {
  const auto entries = disk->list("");
  return !entries.ok() || std::ranges::any_of(*entries, [](const DirectoryEntry& entry) {
    return entry.is_directory && parse_partition_directory(entry.name).has_value();
  });
}

// A wipe may have spared meta.properties and the folders.
bool has_no_logs(Disk* disk) {
  const auto entries = disk->list("");
  const auto has_files = [disk](const DirectoryEntry& entry) {
    if (!entry.is_directory || !parse_partition_directory(entry.name).has_value()) return false;
    const auto files = disk->list(entry.name);
    return !files.ok() || !files->empty();
  };
  return entries.ok() && find_journal_files(*entries).empty() && std::ranges::none_of(*entries, has_files);
}

Result<std::optional<MetaProperties>, DirectoryError> read(Disk& disk) {
  const auto bytes = read_whole_file(disk, kMetaPropertiesFile, limits::kMetaPropertiesSizeMax);
  if (bytes.ok()) {
    auto properties = decode_meta_properties(*bytes);
    if (!properties.ok()) {
      return refuse(disk, std::string(kMetaPropertiesFile) + ": " + properties.error());
    }
    return std::optional<MetaProperties>(std::move(*properties));
  }
  if (bytes.error() != IoError::not_found) return fail(disk, bytes.error(), kMetaPropertiesFile);
  const auto entries = disk.list("");
  if (!entries.ok()) return fail(disk, entries.error(), "");
  for (const DirectoryEntry& entry : *entries) {
    if (counts_as_empty(entry)) continue;
    if (disk.status(entry.name + "/" + std::string(kMetaPropertiesFile)).ok()) {
      return refuse(disk, "holds the data of several nodes (in " + entry.name +
                              " and others); run as many nodes (--nodes, --dev), or use another directory in log.dirs");
    }
    return refuse(disk, "has no " + std::string(kMetaPropertiesFile) + " but is not empty (it has " + entry.name +
                            "): a new data directory must be empty");
  }
  return std::optional<MetaProperties>();
}

// The data directory other than `from` that has the folder of this log. An empty log may not have written its topic
// id. A power cut may have torn the file of a new one, which only its next load repairs.
std::optional<size_t> find_moved_folder(std::span<Disk* const> disks, size_t from, const LogManifest& log) {
  const std::string folder = log.partition.text();
  for (size_t index = 0; index < disks.size(); ++index) {
    if (index == from || !disks[index]->status(folder).ok()) continue;
    const auto bytes = read_whole_file(*disks[index], folder + "/" + std::string(kPartitionMetadataFile),
                                       limits::kPartitionMetadataSizeMax);
    const auto id = decode_partition_metadata(bytes.ok() ? bytes->view() : BytesView());
    const bool may_lack_id = log.end() == Offset(0) || log.status.is_new;
    if (log.topic_id.is_zero() || (id.ok() ? *id == log.topic_id : may_lack_id)) return index;
  }
  return std::nullopt;
}

std::string folder_path(const Disk& disk, const TopicPartition& partition) {
  return std::string(disk.name()) + "/" + partition.text();
}

Result<FolderCopy, DirectoryError> read_folder(Disk& disk, const TopicPartition& partition) {
  auto folder = FolderCopy::read(disk, partition);
  if (!folder.ok()) return fail(disk, folder.error(), partition.text());
  return std::move(*folder);
}

Failure<DirectoryError> refuse_move_after_crash(const Disk& from, const Disk& to, const TopicPartition& partition) {
  return refuse(from, partition.text() + " was moved to " + std::string(to.name()) +
                          " after a crash, and only this directory's journal may have its last records. "
                          "Move it back, start and stop the node, and then move it again");
}

// The journal of the old directory forgets a log only when the new one knows it. So a crash only repeats this.
Result<void, DirectoryError> adopt_moved_folders(std::span<Disk* const> disks, std::vector<OpenDirectory>& directories,
                                                 LogSink& sink) {
  for (size_t from = 0; from < directories.size(); ++from) {
    LogDirectory& source = *directories[from].logs;
    const std::vector<LogManifest> moved = source.take_moved_logs();
    if (moved.empty()) continue;
    for (const LogManifest& log : moved) {
      const std::optional<size_t> to = find_moved_folder(disks, from, log);
      if (!to.has_value()) return refuse(source.disk, log.partition.text() + " disappeared during startup");
      const Log* found = directories[*to].logs->find(log.partition);
      if (!log.copies.empty()) {
        // The node has created that log itself, as after this disk had failed. The disk could not note the removal.
        if (found != nullptr && !found->manifest().needs_import()) continue;
        return refuse_move_after_crash(source.disk, *disks[*to], log.partition);
      }
      // A log that is known to be damaged cannot be compared with its manifest.
      if (found != nullptr && found->manifest().needs_import() && !log.status.may_lack_records &&
          log.status.intent == Intent::none) {
        OTTLA_TRY(const FolderCopy folder, read_folder(*disks[*to], log.partition));
        if (!folder.is_current(log)) {
          const std::string missing = folder_path(source.disk, log.partition);
          return Failure(DirectoryError{missing + " is missing, and " + folder_path(*disks[*to], log.partition) +
                                            " is an older or incomplete copy of it. Put the complete folder in its "
                                            "place. If that is lost, move the copy to " +
                                            missing + ", and the node treats it as a damaged replica",
                                        std::nullopt});
        }
      }
      directories[*to].logs->adopt(log);
      report_event(sink, NodeEvent::folder_moved, {{"partition", log.partition.text()}, {"to", disks[*to]->name()}});
    }
    for (const OpenDirectory& each : directories) {
      if (each.logs.get() == &source || each.logs->journal.unwritten_size() == 0) continue;
      if (const auto written = each.logs->journal.write_frame_now(); !written.ok())
        return fail(each.logs->disk, written.error(), "");
    }
    for (const LogManifest& log : moved) source.journal.append_removal(log);
    if (const auto written = source.journal.write_frame_now(); !written.ok())
      return fail(source.disk, written.error(), "");
  }
  return {};
}

// The rename is durable before the log that stays can be loaded. Otherwise a crash could leave two logs that their
// journals know, and the metadata would choose the wrong one.
Result<void, DirectoryError> keep_one_folder(const TopicPartition& partition, LogDirectory& kept, LogDirectory& spare,
                                             LogSink& sink) {
  kept.adopt(spare.find(partition)->manifest());
  if (kept.journal.unwritten_size() > 0) {
    if (const auto written = kept.journal.write_frame_now(); !written.ok()) return fail(kept.disk, written.error(), "");
  }
  const auto stray = spare.mark_stray(partition);
  if (!stray.ok())
    return refuse(spare.disk, "cannot set " + partition.text() + " aside: " + std::string(text(stray.error().code())));
  if (const auto synced = spare.disk.sync_directory(""); !synced.ok()) return fail(spare.disk, synced.error(), "");
  const std::string why = folder_path(kept.disk, partition) + " has all of its records";
  report_event(sink, NodeEvent::stray_set_aside, {{"partition", partition.text()}, {"why", why}, {"folder", *stray}});
  return {};
}

// `other` has a folder that its journal has not seen loaded, so an operator may have put it there.
Result<void, DirectoryError> choose_folder(const TopicPartition& partition, LogDirectory& own, LogDirectory& other,
                                           LogSink& sink) {
  const LogManifest& manifest = own.find(partition)->manifest();
  OTTLA_TRY(const FolderCopy own_folder, read_folder(own.disk, partition));
  OTTLA_TRY(const FolderCopy other_folder, read_folder(other.disk, partition));
  switch (compare_folders(manifest, own_folder, other_folder)) {
    case FolderChoice::by_metadata: return {};
    case FolderChoice::own: return keep_one_folder(partition, own, other, sink);
    case FolderChoice::other:
      report_event(sink, NodeEvent::folder_moved, {{"partition", partition.text()}, {"to", other.disk.name()}});
      return keep_one_folder(partition, other, own, sink);
    case FolderChoice::moved_after_crash: return refuse_move_after_crash(own.disk, other.disk, partition);
    case FolderChoice::in_doubt: break;
  }
  return Failure(DirectoryError{folder_path(own.disk, partition) + " and " + folder_path(other.disk, partition) +
                                    " belong to the same partition, and neither is known to have all of its records. "
                                    "If a move was interrupted, finish it. Otherwise move the outdated folder out of "
                                    "its data directory",
                                std::nullopt});
}

Result<void, DirectoryError> resolve_copied_folders(std::span<const OpenDirectory> directories, LogSink& sink) {
  if (directories.size() == 1) return {};
  for (const OpenDirectory& other : directories) {
    for (const TopicPartition& partition : other.logs->partitions()) {
      for (const OpenDirectory& own : directories) {
        const Log* copy = other.logs->find(partition);
        if (copy == nullptr || !copy->manifest().needs_import()) break;
        if (&own != &other && own.logs->find(partition) != nullptr)
          OTTLA_TRY_DONE(choose_folder(partition, *own.logs, *other.logs, sink));
      }
    }
  }
  return {};
}

}  // namespace

std::string lost_first_directory_text(std::span<Disk* const> disks) {
  const std::string folder = metadata_partition().text();
  for (Disk* disk : disks.subspan(1)) {
    if (!disk->status(folder).ok()) continue;
    return std::string(disk->name()) +
           ": has the metadata log, which must be in the first data directory: list this one first";
  }
  return std::string(disks.front()->name()) +
         ": is empty, but this node's other data directories are in use, and the first one must hold the metadata. "
         "Mount its volume. If its disk is lost, start the node with --join and the address of another node, or "
         "restore a backup. Nothing was changed";
}

void encode_meta_properties(const MetaProperties& properties, BytesBuffer& out) {
  std::string text = "cluster.id=" + properties.cluster_id + "\ndirectory.id=" + properties.directory.text() +
                     "\nnode.id=" + std::to_string(properties.node.value()) + "\nversion=" + std::to_string(kVersion) +
                     "\n";
  if (properties.joined) text += std::string(kJoined) + "=true\n";
  if (properties.recovery > Offset(0)) {
    text += std::string(kRecoveryProperty) + "=" + std::to_string(properties.recovery.value()) + "\n";
  }
  if (!properties.voter.is_zero()) text += std::string(kVoterProperty) + "=" + properties.voter.text() + "\n";
  if (!properties.founding.is_zero()) text += std::string(kFoundingProperty) + "=" + properties.founding.text() + "\n";
  out.append(BytesView::of(text));
}

Result<MetaProperties, std::string> decode_meta_properties(BytesView bytes) {
  const auto lines = parse_properties(bytes.text());
  if (!lines.ok()) {
    return Failure("line " + std::to_string(lines.error().line) + ": " + lines.error().text);
  }
  const auto value_of = [&](std::string_view name) -> std::optional<std::string> {
    const auto line =
        std::find_if(lines->begin(), lines->end(), [&](const Property& property) { return property.name == name; });
    return line == lines->end() ? std::nullopt : std::optional(line->value);
  };
  const auto version = read_integer(value_of("version").value_or(""));
  if (version != kVersion) return Failure(std::string("version is not 1"));
  MetaProperties properties;
  properties.cluster_id = value_of("cluster.id").value_or("");
  if (!is_cluster_id(properties.cluster_id)) return Failure(std::string("cluster.id is missing or malformed"));
  const auto node = read_integer(value_of("node.id").value_or(""));
  if (!node.has_value() || *node < 0 || *node > INT32_MAX) {
    return Failure(std::string("node.id is missing or malformed"));
  }
  properties.node = BrokerId(static_cast<int32_t>(*node));
  const auto directory = Uuid::parse(value_of("directory.id").value_or(""));
  if (!directory.has_value() || directory->is_zero())
    return Failure(std::string("directory.id is missing or malformed"));
  properties.directory = *directory;
  properties.joined = value_of(kJoined) == "true";
  const auto recovery = read_integer(value_of(kRecoveryProperty).value_or("0"));
  if (!recovery.has_value() || *recovery < 0) return Failure(std::string("ottla.recovery is malformed"));
  properties.recovery = Offset(*recovery);
  for (const auto& [name, id] :
       {std::pair(kVoterProperty, &properties.voter), {kFoundingProperty, &properties.founding}}) {
    const auto parsed = Uuid::parse(value_of(name).value_or(Uuid().text()));
    if (!parsed.has_value()) return Failure(std::string(name) + " is malformed");
    *id = *parsed;
  }
  return properties;
}

Result<std::optional<MetaProperties>, DirectoryError> find_meta_properties(std::span<Disk* const> disks) {
  std::optional<MetaProperties> owner;
  for (Disk* disk : disks) {
    OTTLA_TRY(const std::optional<MetaProperties> found, read(*disk));
    if (found.has_value() && !owner.has_value()) owner = found;
  }
  return owner;
}

Result<OpenDirectories, DirectoryError> open_data_directories(const DataDirectoryOptions& options, Jobs& jobs,
                                                              LogSink& sink, Marks& marks, Entropy& entropy,
                                                              Instant now) {
  OTTLA_ASSERT(!options.disks.empty());
  OpenDirectories open;
  std::optional<std::string> cluster_id = options.cluster_id;
  if (cluster_id.has_value() && !is_cluster_id(*cluster_id))
    return Failure(DirectoryError{"this is not a valid cluster id: " + *cluster_id, std::nullopt});
  std::vector<std::optional<MetaProperties>> known;
  open.formatted = true;
  open.recovery = options.recovery;
  open.founding = options.founding;
  // A lone node without any log begins a new metadata log, even if a wipe has spared meta.properties. Its former peers
  // and its backups must not take the new cluster for the old one.
  const bool founds_cluster = options.is_alone && std::ranges::all_of(options.disks, has_no_logs);
  for (size_t index = 0; index < options.disks.size(); ++index) {
    const Disk& disk = *options.disks[index];
    OTTLA_TRY(known.emplace_back(), read(*options.disks[index]));
    if (!known.back().has_value()) continue;
    const MetaProperties& found = *known.back();
    if (open.formatted) {  // the first directory decides
      open.recovery = found.recovery;
      open.founding = found.founding;
    }
    open.formatted = false;
    if (found.node != options.node) {
      return refuse(disk, "belongs to node " + std::to_string(found.node.value()) + ", this is node " +
                              std::to_string(options.node.value()));
    }
    if (cluster_id.has_value() && *cluster_id != found.cluster_id) {
      return refuse(disk, "belongs to cluster " + found.cluster_id + ", not to " + *cluster_id);
    }
    if (found.founding != open.founding && !founds_cluster) {
      return refuse(disk, "belongs to a different cluster than the directories before it, although both have the id " +
                              found.cluster_id);
    }
    cluster_id = found.cluster_id;
    for (size_t other = 0; other < index; ++other) {
      if (known[other].has_value() && known[other]->directory == found.directory) {
        return refuse(disk, "has the directory.id of " + std::string(options.disks[other]->name()) +
                                ": one is a copy of the other");
      }
    }
  }
  const bool has_lost_first = !known[0].has_value() && !open.formatted;
  if (has_lost_first && options.is_alone)
    return Failure(DirectoryError{lost_first_directory_text(options.disks), std::nullopt});
  open.cluster_id = cluster_id.has_value() ? *cluster_id : Uuid::random(entropy).text();
  if (founds_cluster && !open.formatted && !open.founding.is_zero()) open.founding = Uuid::random(entropy);

  for (size_t index = 0; index < options.disks.size(); ++index) {
    Disk& disk = *options.disks[index];
    LogDirectoryOptions logs = options.logs;
    logs.first_number = first_log_number(index);
    logs.other_directories.have_logs = [disks = options.disks] {
      return std::ranges::any_of(disks, may_have_partition_folder);
    };
    logs.other_directories.have_folder = [disks = options.disks, index](const LogManifest& log) {
      return find_moved_folder(disks, index, log).has_value();
    };
    auto started = LogDirectory::start(disk, jobs, sink, marks, entropy, std::move(logs), now);
    if (!started.ok()) {
      if (started.error() == IoError::unsupported && disk.status(kOldCheckpointFile).ok())
        return refuse(disk, kOldFormatError);
      return fail(disk, started.error(), "");
    }
    if (index > 0 && (*started)->find(metadata_partition()) != nullptr) {
      return refuse(disk, "has the metadata log, which must be in the first data directory: list this one first");
    }
    open.directories.push_back({.logs = std::move(*started), .id = {}});
  }
  OTTLA_TRY_DONE(adopt_moved_folders(options.disks, open.directories, sink));
  OTTLA_TRY_DONE(resolve_copied_folders(open.directories, sink));
  if (known[0].has_value()) open.voter = known[0]->voter;
  if (has_lost_first || (known[0].has_value() && has_lost_metadata_log(open.directories))) {
    if (options.is_alone) {
      return refuse(*options.disks[0], "the metadata log is missing, and no other node has it. Put " +
                                           metadata_partition().text() +
                                           " back, or restore the whole directory from a backup");
    }
    report_event(sink, NodeEvent::metadata_log_missing, {{"directory", options.disks[0]->name()}});
    open.voter = Uuid::random(entropy);
  }
  // All directories fit and are locked, so the new ones can be formatted.
  for (size_t index = 0; index < options.disks.size(); ++index) {
    Uuid& id = open.directories[index].id;
    id = known[index].has_value() ? known[index]->directory : Uuid::random(entropy);
    // A recovery changes only the first directory. The others need its id if that one is replaced later.
    const Uuid voter = index == 0 ? open.voter : Uuid();
    if (known[index].has_value() && known[index]->recovery == open.recovery && known[index]->voter == voter &&
        known[index]->founding == open.founding)
      continue;
    BytesBuffer bytes;
    encode_meta_properties({.cluster_id = open.cluster_id,
                            .node = options.node,
                            .directory = id,
                            .joined = known[index].has_value() ? known[index]->joined : options.joined,
                            .recovery = open.recovery,
                            .voter = voter,
                            .founding = open.founding},
                           bytes);
    const auto written = replace_file(*options.disks[index], kMetaPropertiesFile, bytes.view());
    if (written.ok()) continue;
    if (index == 0 || !known[index].has_value() || founds_cluster || written.error() != IoError::no_space)
      return fail(*options.disks[index], written.error(), kMetaPropertiesFile);
    sink.warn("a full data directory gets the id of the quorum's recovery at a later start",
              {{"directory", options.disks[index]->name()}});
  }
  // Only now may the journal forget the lost log. It has to before the next one is created, or that would look damaged.
  // A founder needs its journal before another node learns the founding id, or a power cut would look like a wipe.
  if (LogDirectory& first = *open.directories[0].logs;
      first.has_lost_metadata_log || (founds_cluster && !open.founding.is_zero())) {
    if (const auto written = first.journal.write_frame_now(); !written.ok())
      return fail(first.disk, written.error(), "");
  }
  return open;
}

}  // namespace ottla

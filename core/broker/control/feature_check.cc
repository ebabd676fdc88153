#include "core/broker/control/feature_check.h"

#include <algorithm>
#include <map>

#include "core/foundation/io/whole_file.h"
#include "core/foundation/model/limits/log.h"
#include "core/foundation/model/topic_name.h"
#include "core/metadata/features.h"
#include "core/protocol/record/record_iterator.h"
#include "core/protocol/wire/internal_records.h"
#include "core/protocol/wire/records/metadata_settings.h"
#include "core/replication/raft/snapshot_file.h"
#include "core/storage/log/files/checkpoints.h"

namespace ottla {
namespace {

// Reads the feature levels from the batches that end after `from`. Like log recovery, it stops at a torn batch.
void read_feature_levels(BytesView batches, Offset from, FeatureMap& levels) {
  DecompressionScratch scratch;
  wire::Arena arena;
  while (!batches.empty()) {
    const auto batch = BatchView::first_of(batches);
    if (!batch.ok() || !batch->crc_matches()) return;
    batches = batches.from(batch->size());
    if (batch->attributes().control() || batch->next_offset() <= from) continue;
    RecordIterator records(*batch, scratch);
    RecordView record;
    for (auto more = records.next(record); more.ok() && *more; more = records.next(record)) {
      const auto open = wire::parse_record_envelope(wire::RecordFamily::metadata, record.value().value_or(BytesView()));
      if (!open.ok() || open->message != &wire::message_of<wire::FeatureLevelRecord>()) continue;
      wire::FeatureLevelRecord feature;
      if (!wire::decode(open->body, open->version, arena, feature).ok()) continue;
      levels[std::string(feature.name.view())] = feature.feature_level;
    }
  }
}

// Reads the finalized features from the newest snapshot and the metadata log after it.
IoResult<FeatureMap> read_finalized_features(Disk& disk) {
  const std::string directory = TopicPartition{std::string(kMetadataTopic), PartitionIndex(0)}.text();
  QuorumFilesRead files(disk, directory);
  run_to_completion(files);
  if (files.error().has_value()) return Failure(*files.error());
  FeatureMap levels;
  const auto snapshot = files.take_snapshot();
  if (snapshot.has_value()) read_feature_levels(snapshot->batches, Offset(0), levels);
  const Offset covered_end = snapshot.has_value() ? snapshot->end : Offset(0);

  OTTLA_TRY(const auto entries, disk.list(directory));
  std::map<Offset, std::string> segments;
  for (const DirectoryEntry& entry : entries) {
    const auto name = parse_offset_file_name(entry.name);
    if (name.has_value() && entry.name.ends_with(".log")) segments[name->base] = directory + "/" + entry.name;
  }
  auto segment = segments.upper_bound(covered_end);
  if (segment != segments.begin()) --segment;
  for (; segment != segments.end(); ++segment) {
    OTTLA_TRY(const Bytes batches, read_whole_file(disk, segment->second, limits::kSegmentSizeMax));
    read_feature_levels(batches, covered_end, levels);
  }
  return levels;
}

bool is_supported(std::string_view name, int16_t level) {
  const auto covers = [&](const SupportedFeature& supported) {
    return supported.name == name && supported.first <= level && level <= supported.last;
  };
  return level == 0 || name == kSecure || std::ranges::any_of(supported_features(), covers);
}

}  // namespace

Result<void, StartError> check_finalized_features(Disk& disk) {
  const auto levels = read_finalized_features(disk);
  if (!levels.ok()) return {};
  const auto refuse = [&](const std::string& why) {
    return Failure(StartError{std::string(disk.name()) + ": " + why, ErrorCode::unsupported_setting});
  };
  std::string unsupported;
  for (const auto& [name, level] : *levels) {
    if (is_supported(name, level)) continue;
    if (name == kOttlaVersion) {
      return refuse("a newer release has finalized ottla.version " + std::to_string(level) +
                    ", and Ottla " OTTLA_VERSION " supports levels 0 to " + std::to_string(highest_ottla_version()) +
                    ". Nothing was changed; run a release that supports level " + std::to_string(level));
    }
    unsupported += (unsupported.empty() ? "" : ", ") + name + "=" + std::to_string(level);
  }
  if (unsupported.empty()) return {};
  return refuse("uses features that Ottla does not support: " + unsupported +
                ". Nothing was changed; change them with kafka-features.sh while Kafka is running on it");
}

}  // namespace ottla

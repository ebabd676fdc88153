#include "cluster/clients/mirror/compare.h"

#include <deque>

#include "cluster/clients/admin/mirrors.h"
#include "cluster/clients/admin/topics.h"
#include "cluster/clients/mirror/cursor.h"
#include "cluster/clients/mirror/schemas.h"

namespace ottla::mirror {
namespace {

constexpr size_t kComparedAtOnceMax = 16;  // partitions; each holds a fetch of the source while it waits for the target

struct ComparedRange {
  std::shared_ptr<TopicHandle> topic;
  int32_t index;
  bool is_compacted;
  Offset position;
  Offset end;
  Bytes source_batches{};
  // The offset at which source_batches end.
  Offset source_end{};
  int32_t empty_count = 0;
};

std::map<Offset, BatchView> batches_by_offset(BytesView batches, Offset end) {
  std::map<Offset, BatchView> found;
  for_each_batch(batches, [&](const BatchView& batch) {
    if (!batch.crc_matches())
      throw Error(ErrorCode::corrupt_message,
                  "the batch at offset " + std::to_string(batch.base_offset().value()) + " is damaged");
    return batch.base_offset() < end && found.emplace(batch.base_offset(), batch).second;
  });
  return found;
}

// Compares the batches that begin below `end`. Returns the first difference, or an empty text.
std::string compare_batches(BytesView source, BytesView target, Offset end, bool is_compacted, Comparison& result) {
  const auto at = [](Offset offset, const char* what) {
    return "offset " + std::to_string(offset.value()) + " " + what;
  };
  const std::map<Offset, BatchView> ours = batches_by_offset(target, end);
  const std::map<Offset, BatchView> theirs = batches_by_offset(source, end);
  const auto count_of = [](const BatchView& batch) { return batch.attributes().control() ? 0 : batch.record_count(); };
  int64_t one_sided_count = 0;
  for (const auto& [base, batch] : theirs) {
    one_sided_count += count_of(batch);
    const auto other = ours.upper_bound(batch.last_offset());
    const BatchView* copy =
        other == ours.begin() || std::prev(other)->second.last_offset() < base ? nullptr : &std::prev(other)->second;
    if (copy == nullptr && (is_compacted || batch.record_count() == 0)) continue;
    if (copy == nullptr) return at(base, "is missing at the target");
    if (copy->base_offset() != base || copy->last_offset() != batch.last_offset())
      return at(base, "begins a batch with different boundaries at the target");
    int64_t same_count = batch.record_count();
    if (copy->bytes().from(batch_format::kMagic) != batch.bytes().from(batch_format::kMagic)) {
      const auto copies = record_checksums(*copy);
      same_count = 0;
      for (const auto& [offset, crc] : record_checksums(batch)) {
        const auto found = copies.find(offset);
        if (found != copies.end() && found->second != crc) return at(offset, "has a different record at the target");
        same_count += found != copies.end() ? 1 : 0;
      }
      if (!is_compacted) return at(base, "begins a batch that differs at the target");
    }
    if (batch.attributes().control()) continue;
    result.record_count += same_count;
    one_sided_count -= 2 * same_count;
  }
  for (const auto& [base, batch] : ours) {
    one_sided_count += count_of(batch);
    if (!is_compacted && batch.record_count() > 0 && !theirs.contains(base))
      return at(base, "is missing at the source");
  }
  result.uncompared_count += one_sided_count;
  return {};
}

admin::Metadata fetch_bounds(Host& host, const Cluster& cluster, const std::vector<std::string>& topics) {
  return host.await(admin::fetch_offsets(
      cluster.admin(), {.topics = topics, .timestamps = {kOffsetEarliest, kOffsetLatest}, .reads_committed = false}));
}

std::deque<ComparedRange> plan_comparison(Host& host, const Cluster& source, const Cluster& target,
                                          const TopicFilter& filter, Comparison& result) {
  const auto is_wanted = [filter](const std::string& name) { return filter.matches(name); };
  const TopicCatalog theirs = host.await(fetch_catalog(source, is_wanted));
  const TopicCatalog ours = host.await(fetch_catalog(target, is_wanted));
  const auto is_mirror = [&](const std::string& name) {
    return ours.topics.contains(name) && !ours.topics.at(name).mirror_token.empty();
  };
  const bool has_mirrors = std::ranges::any_of(ours.topics, [&](const auto& topic) { return is_mirror(topic.first); });
  std::vector<std::string> names;
  std::vector<std::string> others;
  for (const auto& [name, topic] : theirs.topics) {
    if (has_mirrors && !filter.names_topics() && !is_mirror(name)) {
      others.push_back(name);
      continue;
    }
    ++result.topic_count;
    if (!ours.topics.contains(name)) result.differences.push_back("topic " + name + " is missing at the target");
    if (!ours.topics.contains(name)) continue;
    if (ours.topics.at(name).partition_count < topic.partition_count)
      result.differences.push_back("topic " + name + " has fewer partitions at the target");
    const auto token = admin::MirrorToken::parse(ours.topics.at(name).mirror_token);
    if (token && token->cluster_id() == theirs.cluster_id && token->source != theirs.cluster_id + "/" + topic.id.text())
      result.differences.push_back("topic " + name + " is the mirror of a different topic with the same name");
    names.push_back(name);
  }
  for (const auto& [name, topic] : ours.topics) {
    if (is_mirror(name) && !theirs.topics.contains(name))
      result.differences.push_back("topic " + name + " is missing at the source");
  }
  if (!others.empty()) host.warn("left out " + names_text(others) + ", which the target does not mirror");
  for (const std::string& text : filter.unmatched(theirs.topics, "the source")) host.warn(text);
  if (result.topic_count == 0 && result.differences.empty())
    throw Error(ErrorCode::unknown_topic_or_partition, "no topic of the source matches");
  std::deque<ComparedRange> ranges;
  if (names.empty()) return ranges;
  // The target comes first, so that a mirror that runs is not ahead of the source.
  std::map<TopicPartition, std::pair<Offset, Offset>> copied;
  for (const admin::PartitionInfo& partition : fetch_bounds(host, target, names).partitions)
    copied[partition.id()] = {*partition.offsets[0], *partition.offsets[1]};
  for (const admin::PartitionInfo& partition : fetch_bounds(host, source, names).partitions) {
    if (!copied.contains(partition.id())) continue;
    const auto [start, end] = copied.at(partition.id());
    const Offset source_end = *partition.offsets[1];
    if (is_mirror(partition.topic) ? end > source_end : end < source_end) {
      result.differences.push_back("partition " + partition.name() + " ends at " + std::to_string(source_end.value()) +
                                   " at the source, and at " + std::to_string(end.value()) + " at the target");
    } else {
      result.lag += std::max<int64_t>(source_end - std::max(end, *partition.offsets[0]), 0);
    }
    if (is_mirror(partition.topic) && start > *partition.offsets[0]) {
      result.differences.push_back("partition " + partition.name() + " is missing the offsets below " +
                                   std::to_string(start.value()) + " at the target");
    }
    const bool is_compacted = theirs.topics.at(partition.topic).is_compacted();
    ranges.push_back({std::make_shared<TopicHandle>(TopicHandle{partition.topic}), partition.index, is_compacted,
                      std::max(start, *partition.offsets[0]), std::min(end, source_end)});
  }
  std::erase_if(ranges, [](const ComparedRange& range) { return range.position >= range.end; });
  return ranges;
}

// A mirror that runs copies a new schema within seconds.
void compare_registries(Host& host, const Cluster& source, const Cluster& target, Comparison& result) {
  if (!source.export_schemas) return;
  const std::string exported = host.await(host.offload<std::string>(source.export_schemas));
  if (exported.empty()) return;
  for (const Instant deadline = host.now() + Duration::from_s(7);; host.sleep(Duration::from_s(1))) {
    SchemaComparison found = compare_schemas(exported, host.await(host.offload<std::string>(target.export_schemas)));
    if (!found.missing.empty() && found.different.empty() && host.now() < deadline) continue;
    result.schema_count = found.same_count;
    std::ranges::move(found.different, std::back_inserter(result.differences));
    std::ranges::move(found.missing, std::back_inserter(result.differences));
    return;
  }
}

}  // namespace

Comparison compare(Host& host, const Cluster& source, const Cluster& target, const CopyOptions& options) {
  Comparison result;
  std::deque<ComparedRange> waiting = plan_comparison(host, source, target, options.topics, result);
  Progress progress;
  for (const ComparedRange& range : waiting) progress.left += range.end - range.position;
  BatchReader readers[] = {{host, source, options.rate}, {host, target}};
  std::map<std::string, ComparedRange> active;
  const auto read_next = [&](const ComparedRange& range, BatchReader& reader, Instant not_before = Instant()) {
    reader.add({{range.topic, range.index}, range.position}, not_before);
  };
  const auto advance = [&](const std::string& name, Offset to) {
    ComparedRange& range = active.at(name);
    const int64_t count = std::min(to, range.end) - std::exchange(range.position, to);
    progress.done += count, progress.left -= count;
    range.source_batches = {};
    range.position < range.end ? read_next(range, readers[0]) : void(active.erase(name));
  };
  const auto take = [&](const Read& read, BatchReader& reader) {
    ComparedRange& range = active.at(read.name());
    if (read.error == ErrorCode::offset_out_of_range && read.log_start > range.position)
      return advance(read.name(), read.log_start);
    if (read.error != ErrorCode::none)
      throw Error(read.error, "partition " + read.name() +
                                  (&reader == readers ? " at the source: " : " at the target: ") + read.why());
    // Compaction may have removed all that is left.
    range.empty_count = read.batches.empty() ? range.empty_count + (read.is_response_empty ? 1 : 0) : 0;
    if (read.batches.empty() && range.empty_count < 10)
      return read_next(range, reader, host.now() + Duration::from_ms(20) * range.empty_count);
    Offset end = range.end;
    for_each_batch(read.batches, [&](const BatchView& batch) {
      end = batch.next_offset();
      return true;
    });
    if (&reader == readers) {
      range.source_batches = read.batches;
      range.source_end = end;
      read_next(range, readers[1]);
      return;
    }
    end = std::min({end, range.source_end, range.end});
    const std::string difference = compare_batches(range.source_batches, read.batches, end, range.is_compacted, result);
    if (!difference.empty()) result.differences.push_back("partition " + read.name() + ": " + difference);
    progress.size += std::ssize(read.batches);
    advance(read.name(), difference.empty() ? end : range.end);
  };
  while (!waiting.empty() || !active.empty()) {
    for (; !waiting.empty() && active.size() < kComparedAtOnceMax; waiting.pop_front()) {
      read_next(waiting.front(), readers[0]);
      active.emplace(PartitionCall{waiting.front().topic, waiting.front().index}.name(), waiting.front());
    }
    readers[0].set_paused(false);
    host.run_until([&] { return std::min(readers[0].due(), readers[1].due()); });
    for (BatchReader& reader : readers) {
      for (const Read& read : reader.poll()) take(read, reader);
    }
    host.show(progress);
  }
  compare_registries(host, source, target, result);
  return result;
}

}  // namespace ottla::mirror

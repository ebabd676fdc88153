#include "cluster/clients/mirror/archive/archive_writer.h"

#include <algorithm>

#include "cluster/clients/mirror/archive/pruner.h"
#include "core/foundation/base/endian.h"
#include "core/foundation/model/limits/mirrors.h"

namespace ottla::mirror {
namespace {

// An unfinished backup may be copying a topic anew, in the generation of its beginning.
bool is_needed(const ArchivedObject& object, const Manifest& next, const ArchivedState& state) {
  if (!next.is_complete && object.generation == next.begun.ms()) return true;
  const auto topic = state.topics.find(object.topic);
  if (topic == state.topics.end() || object.generation != topic->second.generation) return false;
  const std::vector<ArchivedPartition>& partitions = topic->second.partitions;
  return std::ranges::any_of(object.extents, [&](const Extent& extent) {
    return extent.partition < std::ssize(partitions) && extent.end > partitions[extent.partition].start;
  });
}

}  // namespace

void ArchiveWriter::add(const std::string& topic, int64_t generation, Extent extent, BytesView batches) {
  if (const auto open = open_.find(topic);
      open != open_.end() && open->second.bytes.size() + batches.size() > limits::kArchiveObjectSizeMax)
    flush(topic);
  OpenObject& object = open_[topic];
  object.entry.topic = topic;
  object.entry.generation = generation;
  extent.size = std::ssize(batches);
  object.entry.extents.push_back(extent);
  object.bytes.append(batches.text());
  open_size_ += batches.size();
  ++added_extent_count_;
  if (open_size_ <= limits::kArchiveTransfersSizeMax) return;
  flush(std::string(
      std::ranges::max_element(open_, {}, [](const auto& open) { return open.second.bytes.size(); })->first));
}

void ArchiveWriter::flush(const std::string& topic) {
  constexpr size_t kTopicInKeyMax = 100;
  auto closed = open_.extract(topic);
  if (closed.empty()) return;
  auto& [entry, bytes] = closed.mapped();
  const size_t size = bytes.size();
  open_size_ -= size;
  while (!uploads_.empty() &&
         (uploads_.size() == limits::kArchiveTransfersMax || uploads_size_ + size > limits::kArchiveTransfersSizeMax))
    await_upload();
  entry.key = std::string(kObjectsFolder) + "/" +
              archive_.new_name(host_.wall(), "-" + topic.substr(0, kTopicInKeyMax) + kObjectSuffix);
  uploads_.emplace_back(archive_.put(entry, std::move(bytes)), size);
  uploads_size_ += size;
  added_.push_back(std::move(entry));
}

void ArchiveWriter::await_upload() {
  host_.await(uploads_.front().first);
  uploads_size_ -= uploads_.front().second;
  uploads_.pop_front();
}

bool ArchiveWriter::should_commit() const {
  return added_extent_count_ >= 2 * limits::kArchiveIndexExtentsMax ||
         host_.wall() - committed_at_ > Duration::from_s(300);
}

IndexPart ArchiveWriter::store_index(const Index& index) {
  const std::string text = encode(index);
  IndexPart part{archive_.store("index", text)};
  Part copy = part.copy();
  host_.await(archive_.put(copy, text));
  for (const ArchivedObject& object : index) part.extent_count += std::ssize(object.extents);
  return part;
}

void ArchiveWriter::rewrite(Manifest& next, size_t first, size_t count, const ArchivedState& state) {
  std::vector<IndexPart>& indexes = next.indexes;
  Index merged;
  for (size_t at = first; at < first + count; ++at) {
    try {
      std::ranges::move(host_.await(archive_.read_index(indexes[at])), std::back_inserter(merged));
    } catch (const Error& error) {
      if (!is_damage(error)) throw;
      const int64_t written = time_of_name(indexes[at].key.substr(indexes[at].key.find('/') + 1))->ms();
      const auto is_later = [&](const auto& topic) { return topic.second.generation > written; };
      // The new records are still worth having.
      std::ranges::all_of(state.topics, is_later)
          ? void(indexes.erase(indexes.begin() + at))
          : next.problems.push_back(std::string(error.what()) +
                                    ". Use --anew '.*' to make the next backups complete again");
      return;
    }
  }
  const size_t removed_count =
      std::erase_if(merged, [&](const ArchivedObject& object) { return !is_needed(object, next, state); });
  if (count == 1 && removed_count == 0) return;
  if (!merged.empty()) indexes[first++] = store_index(merged), --count;
  indexes.erase(indexes.begin() + first, indexes.begin() + first + count);
}

// Merges the last indexes while they are of similar size, so that a manifest names few. It also looks at two of the
// others, by chance, so that each object leaves the indexes some time after retention has passed it.
void ArchiveWriter::tidy(Manifest& next, const ArchivedState& state) {
  const std::vector<IndexPart>& indexes = next.indexes;
  size_t count = 0;
  for (int64_t sum = 0; count < indexes.size(); ++count) {
    const int64_t more = indexes[indexes.size() - 1 - count].extent_count;
    if (count > 0 && (more > 2 * sum || sum + more > static_cast<int64_t>(limits::kArchiveIndexExtentsMax))) break;
    sum += more;
  }
  if (count > 1) rewrite(next, indexes.size() - count, count, state);
  std::array<uint8_t, 4> random{};
  host_.entropy().fill(random);
  const size_t first = load_be<uint32_t>(random.data());
  for (size_t at = 0; at < std::min<size_t>(2, indexes.size()); ++at)
    rewrite(next, (first + at) % indexes.size(), 1, state);
}

void ArchiveWriter::commit(Manifest next, const ArchivedState& state) {
  while (!open_.empty()) flush(std::string(open_.begin()->first));
  while (!uploads_.empty()) await_upload();
  next.indexes = manifest_.indexes;
  if (!added_.empty()) next.indexes.push_back(store_index(added_));
  tidy(next, state);
  for (const ArchivedObject& object : added_) next.added_size += object.size;
  next.state = archive_.store("state", encode(state));

  // A manifest sorts after its parent, also if the clock was set back.
  const Timestamp now = host_.wall();
  next.name = archive_.new_name(
      std::max({now, next.begun, manifest_.name.empty() ? now : manifest_.time() + Duration::from_ms(1)}), ".json");
  if (!archive_.list_manifests(manifest_.name).empty())
    throw Error(ErrorCode::concurrent_transactions,
                "another backup has written to " + archive_.url() + " in the meantime");
  if (host_.wall() - committed_at_ > kUploadAgeMax)
    throw Error(ErrorCode::concurrent_transactions, "the backup was held up for more than an hour");
  Part part{std::string(kManifestsFolder) + "/" + next.name};
  host_.await(archive_.put(part, encode(next)));
  manifest_ = std::move(next);
  added_.clear();
  added_extent_count_ = 0;
  committed_at_ = now;
}

}  // namespace ottla::mirror

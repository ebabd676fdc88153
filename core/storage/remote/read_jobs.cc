#include "core/storage/remote/read_jobs.h"

#include <algorithm>

#include "core/foundation/model/limits/metadata.h"

namespace ottla::remote {

std::span<const IndexEntry> blocks_of_request(const IndexPage& page, IndexPage::const_iterator first, Offset offset,
                                              int64_t size_max) {
  auto end = first + 1;
  if (offset > first->start) return {first, end};
  while (end != page.end() && end->level == 0 && end->object == first->object &&
         end->position == end[-1].position + end[-1].length &&
         end->position + end->length - first->position <= size_max)
    ++end;
  return {first, end};
}

// --- LoadBlocks

BucketResult<Job::Step> LoadBlocks::advance() {
  if (page_ == nullptr) {
    OTTLA_TRY(index_.root, get_committed_root(*log_));
    page_ = entries_of(index_.root);
    return Step::more;
  }
  const auto entry = find_entry(*page_, offset_);
  if (entry == page_->end() || entry->start > offset_)
    return damage(root_key(log_->folder, log_->root.upload), "it does not lead to all of its offsets");
  if (entry->level > 0) {
    OTTLA_TRY(IndexPagePtr page, get_page(log_->folder, *entry));
    index_.pages.emplace_back(entry->object, page);
    page_ = std::move(page);
    return Step::more;
  }
  needed_size_ = entry->length;
  if (needed_size_ > size_max_) return Step::done;
  OTTLA_TRY(blocks_, get_blocks(log_->folder, blocks_of_request(*page_, entry, offset_, size_max_)));
  return Step::done;
}

// --- SearchByTime

void SearchByTime::enter(const IndexPagePtr& page) {
  has_root_ = true;
  for (auto entry = page->rbegin(); entry != page->rend(); ++entry) {
    if (entry->end <= search_.start() || entry->start >= search_.end()) continue;
    unvisited_.push_back(*entry);
    // The first block may have a batch that begins below the block's start, so its timestamp proves nothing.
    if (entry->start > search_.start() && entry->end <= search_.end()) search_.note_timestamp(entry->largest_timestamp);
  }
}

BucketResult<Job::Step> SearchByTime::advance() {
  if (!has_root_) {
    OTTLA_TRY(index_.root, get_committed_root(*log_));
    enter(entries_of(index_.root));
    return Step::more;
  }
  while (!unvisited_.empty() && unvisited_.back().largest_timestamp < search_.timestamp()) unvisited_.pop_back();
  if (unvisited_.empty()) return Step::done;
  const IndexEntry entry = unvisited_.back();
  if (entry.level > 0) {
    OTTLA_TRY(const IndexPagePtr page, get_page(log_->folder, entry));
    unvisited_.pop_back();
    // A consumer usually reads next what the search has found, and needs the last page for that.
    index_.pages = {{entry.object, page}};
    enter(page);
    return Step::more;
  }
  OTTLA_TRY(const std::vector<Block> blocks, get_blocks(log_->folder, {&entry, 1}));
  unvisited_.pop_back();
  search_.search(blocks.front().batches, scratch_, is_cancelled());
  if (search_.failed() == RecordSearch::Failed::malformed) {
    return Failure(
        BucketError{BucketError::refused, object_key(log_->folder, entry.object) + " has a malformed record"});
  }
  return search_.is_over() ? Step::done : Step::more;
}

// --- ListTopics

BucketResult<Job::Step> ListTopics::advance() {
  if (!has_topics_) {
    OTTLA_TRY_DONE(list_topics());
  } else if (described_count_ < topics_.size()) {
    OTTLA_TRY(const bool is_done, describe(topics_[described_count_]));
    if (is_done) {
      ++described_count_;
      folders_cursor_ = {};
      candidates_.clear();
      examined_count_ = 0;
    }
  } else {
    std::erase_if(topics_, [](const Topic& topic) { return topic.root == nullptr && topic.problem.empty(); });
    return Step::done;
  }
  return Step::more;
}

BucketResult<> ListTopics::list_topics() {
  OTTLA_TRY(const std::vector<std::string> names, list("", topics_cursor_, Bucket::Listed::folders));
  has_topics_ = true;
  if (!topics_cursor_.is_done) next_cursor_ = topics_cursor_.after;
  for (const std::string& name : names) {
    const std::optional<Uuid> id = Uuid::parse(name);
    if (!id.has_value() || id->text() != name) continue;
    if (topics_.size() == count_max_) {
      next_cursor_ = topics_.back().id.text();
      break;
    }
    topics_.push_back({.id = *id});
  }
  return {};
}

// A partition has several folders if its tiering was turned off and on again. Only their roots tell which is the newest.
BucketResult<bool> ListTopics::describe(Topic& topic) {
  if (!folders_cursor_.is_done) {
    OTTLA_TRY(const std::vector<std::string> names, list(topic.id.text(), folders_cursor_, Bucket::Listed::folders));
    for (const std::string& name : names) {
      const std::optional<RemoteFolder> folder = parse_folder_name(topic.id, name);
      if (folder && folder->index.value() < limits::kPartitionsMax &&
          std::ssize(candidates_) < 2 * limits::kPartitionsMax)
        candidates_.push_back({.folder = *folder});
    }
    std::ranges::sort(candidates_, {}, &Candidate::folder);
    return false;
  }
  for (; examined_count_ < candidates_.size(); ++examined_count_) {
    Candidate& candidate = candidates_[examined_count_];
    const auto has_same_index = [&](size_t at) {
      return at < candidates_.size() && candidates_[at].folder.index == candidate.folder.index;
    };
    const bool has_rival = has_same_index(examined_count_ - 1) || has_same_index(examined_count_ + 1);
    if (!candidate.cursor.is_done && (topic.root == nullptr || has_rival)) {
      OTTLA_TRY_DONE(list_roots(candidate.folder, candidate.cursor, candidate.roots));
      return false;
    }
    const bool is_newer =
        !candidate.roots.empty() && (topic.root == nullptr || (topic.root->folder.index == candidate.folder.index &&
                                                               topic.root->upload < candidate.roots.back()));
    if (!is_newer) continue;
    auto root = get_root(candidate.folder, candidate.roots.back());
    if (root.ok()) {
      topic.root = std::move(*root);
      topic.problem.clear();
    } else if (root.error().kind == BucketError::damaged) {
      topic.problem = root.error().text;
    } else {
      // A root is missing if its owner has just replaced it.
      if (root.error().kind != BucketError::missing) return Failure(std::move(root).error());
      candidate = {.folder = candidate.folder};
      return false;
    }
    ++examined_count_;
    return false;
  }
  if (topic.root != nullptr) choose_folders(topic);
  return true;
}

void ListTopics::choose_folders(Topic& topic) const {
  const int32_t count = std::clamp<int32_t>(topic.root->topic.partition_count,
                                            candidates_.back().folder.index.value() + 1, limits::kPartitionsMax);
  topic.folder_ids.resize(static_cast<size_t>(count));
  const auto newest = [](const Candidate& candidate) {
    return candidate.roots.empty() ? UploadId() : candidate.roots.back();
  };
  const Candidate* chosen = nullptr;
  for (const Candidate& candidate : candidates_) {
    if (chosen != nullptr && chosen->folder.index == candidate.folder.index && newest(*chosen) > newest(candidate))
      continue;
    chosen = &candidate;
    topic.folder_ids[static_cast<size_t>(candidate.folder.index.value())] = candidate.folder.id;
  }
}

}  // namespace ottla::remote

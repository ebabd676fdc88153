#include "cluster/clients/mirror/archive/pruner.h"

#include "core/foundation/model/limits/mirrors.h"

namespace ottla::mirror {
namespace {

constexpr Duration kOrphanAgeMin = Duration::from_s(24 * 3600);

// Takes some elements from the queue, and waits for start(element) of all of them.
template <class T, class Start>
auto run_some(Host& host, std::deque<T>& queue, Start start) {
  std::vector<decltype(start(queue.front()))> running;
  for (; !queue.empty() && running.size() < limits::kArchiveTransfersMax; queue.pop_front())
    running.push_back(start(queue.front()));
  return host.await(admin::when_all(running));
}

}  // namespace

Pruner::Pruner(Host& host, Archive& archive, Duration keep) : host_(host), archive_(archive), now_(host.wall()) {
  const std::vector<std::string> names = archive.list_manifests();
  if (names.empty()) unlisted_folders_.clear();
  const auto young = std::ranges::find_if(
      names, [&](const std::string& name) { return now_ - *time_of_name(name) <= std::max(keep, kUploadAgeMax); });
  const std::optional<Manifest> good = archive.find_last_good({names.begin(), young});
  for (auto name = names.begin(); name != names.end(); ++name) {
    const bool is_expired = std::next(name) < young && !(good && good->name == *name);
    is_expired ? removals_.push_back(std::string(kManifestsFolder) + "/" + *name) : unread_manifests_.push_back(*name);
  }
}

void Pruner::name(const Part& part) {
  named_.push_back(std::hash<std::string>()(part.key));
  if (named_.size() > 2 * sorted_count_) sort_names();
}

void Pruner::sort_names() {
  if (sorted_count_ == named_.size()) return;
  std::ranges::sort(named_);
  named_.erase(std::unique(named_.begin(), named_.end()), named_.end());
  sorted_count_ = named_.size();
}

bool Pruner::step() {
  if (!removals_.empty()) {
    removed_count_ += run_some(host_, removals_, [&](const std::string& key) { return archive_.remove(key); }).size();
  } else if (!unread_indexes_.empty()) {
    for (const Index& index :
         run_some(host_, unread_indexes_, [&](const IndexPart& part) { return archive_.read_index(part); })) {
      for (const ArchivedObject& object : index) name(object);
    }
  } else if (!unread_manifests_.empty()) {
    for (const Manifest& manifest :
         run_some(host_, unread_manifests_, [&](const std::string& file) { return archive_.read_manifest(file); })) {
      name(manifest.state);
      if (manifest.schemas) name(*manifest.schemas);
      for (const Part& schemas : manifest.earlier_schemas) name(schemas);
      for (const IndexPart& index : manifest.indexes) {
        if (seen_indexes_.insert(index.key).second) name(index), name(index.copy()), unread_indexes_.push_back(index);
      }
    }
  } else if (!unlisted_folders_.empty()) {
    list_next_page();
  }
  return !removals_.empty() || !unlisted_folders_.empty();
}

void Pruner::list_next_page() {
  sort_names();
  const std::string folder = unlisted_folders_.front();
  const std::vector<std::string> names = host_.await(archive_.list(folder, listed_));
  const auto is_old = [&](const std::string& file) { return now_ - *time_of_name(file) > kOrphanAgeMin; };
  for (const std::string& file : names) {
    std::string key = std::string(folder).append("/").append(file);
    if (is_old(file) && !std::ranges::binary_search(named_, std::hash<std::string>()(key)))
      removals_.push_back(std::move(key));
  }
  listed_ = names.empty() || !is_old(names.back()) ? "" : names.back();
  if (listed_.empty()) unlisted_folders_.pop_front();
}

}  // namespace ottla::mirror

#include "cluster/server/node/security/certificate_reloader.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "core/foundation/model/limits/properties.h"
#include "core/foundation/os/named_file.h"
#include "core/foundation/os/posix_clock.h"

namespace ottla {
namespace {

// Reads may block, so they do not run on the loop.
class ReadFilesJob final : public Job {
 public:
  static constexpr std::string_view kName = "certificates";
  ReadFilesJob(std::vector<std::string> paths, std::function<std::string()> renew)
      : paths_(std::move(paths)), renew_(std::move(renew)) {}
  Step step() override {
    if (renew_) error_ = renew_();
    for (const std::string& path : paths_) {
      std::error_code error;
      if (!std::filesystem::is_regular_file(path, error)) continue;  // a pipe would keep the thread waiting
      if (auto text = read_user_file(path, limits::kPropertiesSizeMax); text.ok()) texts_[path] = std::move(*text);
    }
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const ListenerKeys::Files& texts() const { return texts_; }
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  std::vector<std::string> paths_;
  std::function<std::string()> renew_;
  ListenerKeys::Files texts_;
  std::string error_;
};

}  // namespace

CertificateReloader::CertificateReloader(Loop& loop, JobThreads& threads, const SettingValues& settings, LogSink& sink,
                                         std::vector<ListenerKeys> listeners, std::function<std::string()> renew)
    : loop_(loop),
      settings_(settings),
      sink_(sink),
      listeners_(std::move(listeners)),
      renew_(std::move(renew)),
      submitter_(threads, [&loop] { loop.wake(); }),
      check_at_(monotonic_now()) {
  if (std::ranges::all_of(listeners_, [](const ListenerKeys& listener) { return listener.files.empty(); }))
    check_at_ = Instant::never();
  loop_.add_handler(*this);
}

CertificateReloader::~CertificateReloader() { loop_.remove_handler(*this); }

void CertificateReloader::turn(Instant now) {
  submitter_.take_finished(finished_);
  for (const auto& [id, result] : finished_) {
    for (ListenerKeys& keys : listeners_) take(keys, finished<ReadFilesJob>(*result).texts());
    const std::string& error = finished<ReadFilesJob>(*result).error();
    if (error != std::exchange(error_, error) && !error.empty()) {
      sink_.warn("cannot renew the certificate", {{"why", error}});
    }
    is_reading_ = false;
    check_at_ = now + kInterval;
  }
  finished_.clear();
  if (is_reading_ || now < check_at_) return;
  std::vector<std::string> paths;
  for (const ListenerKeys& listener : listeners_) {
    for (const auto& [path, text] : listener.files) paths.push_back(path);
  }
  is_reading_ = true;
  check_at_ = Instant::never();
  submitter_.start(JobId(++last_job_), std::make_unique<ReadFilesJob>(std::move(paths), renew_));
}

// A file that is being replaced may be gone for a moment, or have a key without its certificate: the next check finds
// it complete.
void CertificateReloader::take(ListenerKeys& keys, const ListenerKeys::Files& read) {
  bool has_changed = false;
  for (auto& [path, text] : keys.files) {
    if (const auto now = read.find(path); now != read.end())
      has_changed |= std::exchange(text, now->second) != now->second;
  }
  if (!has_changed) return;
  if (const auto renewed = keys.renew(settings_); renewed.ok()) {
    sink_.info("loaded new certificates or keys", {{"listener", keys.listener}});
  } else {
    sink_.warn("a new certificate or key cannot be used, so the old one stays in use",
               {{"listener", keys.listener}, {"why", renewed.error()}});
  }
}

}  // namespace ottla

#include "core/broker/connection/password_verifier.h"

#include <utility>

#include "core/broker/connection/sasl_authenticator.h"

namespace ottla {
namespace {

class PasswordCheck final : public Job {
 public:
  static constexpr std::string_view kName = "password check";
  explicit PasswordCheck(std::function<std::string()> work) : work_(std::move(work)) {}
  Step step() override {
    result_ = work_();
    return Step::done;
  }
  [[nodiscard]] std::string_view name() const override { return kName; }
  [[nodiscard]] const std::string& result() const { return result_; }

 private:
  std::function<std::string()> work_;
  std::string result_;
};

}  // namespace

void PasswordVerifier::add(const std::string& address, std::weak_ptr<SaslAuthenticator> authenticator) {
  waiting_.erase_if(address, [](const auto& other) { return other.expired(); });
  waiting_.push(address, std::move(authenticator));
  begin_next();
}

void PasswordVerifier::begin_next() {
  while (!job_.has_value() && !waiting_.empty()) {
    checked_ = *waiting_.pop();
    if (const auto authenticator = checked_.lock())
      job_ = jobs_.start(std::make_unique<PasswordCheck>(authenticator->take_work()));
  }
}

bool PasswordVerifier::completed(JobId id, const Job& job) {
  if (job_ != id) return false;
  job_.reset();
  if (const auto authenticator = checked_.lock()) authenticator->resume(finished<PasswordCheck>(job).result());
  begin_next();
  return true;
}

}  // namespace ottla

#include "core/broker/connection/sasl_authenticator.h"

#include <algorithm>

namespace ottla {

void SaslAuthenticator::evaluate(std::string_view message, Reply reply) {
  using Outcome = SaslStep::Outcome;
  OTTLA_ASSERT(!waits());
  SaslStep step = server_->evaluate(message);
  if (step.outcome == Outcome::needs_work || step.outcome == Outcome::waits) {
    work_ = std::move(step.work);
    reply_ = std::move(reply);
    return step.outcome == Outcome::needs_work ? checks_->add(address_, weak_from_this()) : step.wait(weak_from_this());
  }
  if (step.outcome != Outcome::done) return reply(step);
  // A re-authentication must not change the user, because the connection's quotas and sessions belong to that user.
  if (previous_user_ && *previous_user_ != user())
    return reply(SaslStep::refuse("the connection belongs to the user " + *previous_user_));
  if (lifetime_max_) step.lifetime = std::min(*lifetime_max_, step.lifetime.value_or(*lifetime_max_));
  // A lifetime of 0 would mean that the session never expires. The upper limit prevents an overflow when clients
  // convert the lifetime to nanoseconds.
  constexpr Duration kLifetimeMax = Duration::from_s(int64_t{365} * 24 * 3600);
  if (step.lifetime) step.lifetime = std::clamp(*step.lifetime, Duration::from_ms(1), kLifetimeMax);
  reply(step);
}

}  // namespace ottla

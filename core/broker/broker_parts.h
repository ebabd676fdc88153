// What a broker consists of: its modules, and the connections whose requests they serve. broker.cc calls the modules in
// a fixed order, and moves the broker through its stages.
#pragma once

#include <memory>

#include "core/broker/api/served.h"
#include "core/broker/api/services.h"
#include "core/broker/broker.h"
#include "core/broker/connection/connections.h"
#include "core/broker/connection/request_interceptor.h"
#include "core/broker/time_catch_up.h"

namespace ottla {

struct Broker::Parts final : RequestSink, Services {
  Parts(const BrokerOptions& given, BrokerId id, Instant at, Timestamp date);
  ~Parts() override;

  // --- RequestSink
  [[nodiscard]] const SupportedApi* find(int16_t key) const override { return find_supported_api(key); }
  void begin(const SupportedApi& api, RequestContextPtr context) override {
    if (interceptor != nullptr) return interceptor->begin(api, std::move(context));
    api.handle(*this, std::move(context));
  }
  void on_errors(RequestContext& context, std::span<const int16_t> codes, std::span<const Bytes> body) override {
    if (interceptor != nullptr) interceptor->on_errors(context, codes, body);
  }
  void on_login(const RequestOwner& client, const SaslAuthenticator& sasl, bool has_succeeded) override;

  void tick(Instant at, Timestamp own_wall);
  // Lets each module do what it can now, and returns whether any of them did something.
  bool run_round();
  void apply(const MetadataDelta& delta);
  bool take_change_events();
  void update_stage();
  void continue_shutdown();
  void collect(Effects& effects);
  [[nodiscard]] Instant next_deadline() const;
  // Returns whether all requests that were begun have had their responses sent, and their audit entries stored.
  [[nodiscard]] bool is_drained() const;
  void write_memory_metrics(std::string& text) const;

  Connections connections;
  // Only a test cluster has an interceptor, or catches up with advances of time.
  std::shared_ptr<RequestInterceptor> interceptor;
  std::unique_ptr<TimeCatchUp> time_catch_up;
  // The stage `draining` lasts for at most this time.
  Duration drain_timeout;
  Instant drain_until = Instant::never();
};

}  // namespace ottla

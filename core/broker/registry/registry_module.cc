#include "core/broker/registry/registry_module.h"

#include "core/broker/runtime/prometheus_page.h"
#include "core/broker/security/security_module.h"

namespace ottla {
namespace {

std::unique_ptr<SchemaRegistry> make_registry(BrokerRuntime& broker, PeerRequests& peers, ReplicaManager& replicas,
                                              SecurityModule& security) {
  if (broker.options.schema_parser == nullptr) return nullptr;
  return std::make_unique<SchemaRegistry>(AccessContext{broker, security.denials, security.audit},
                                          security.http_authenticator, peers, replicas, *broker.purgatory, *broker.jobs,
                                          *broker.options.schema_parser, broker.options.turn_work_max);
}

}  // namespace

RegistryModule::RegistryModule(BrokerRuntime& broker, PeerRequests& peers, ReplicaManager& replicas,
                               SecurityModule& security)
    : broker_(broker), registry_(make_registry(broker, peers, replicas, security)), lookup(broker, registry_.get()) {}

RegistryRequests& RegistryModule::requests() {
  OTTLA_ASSERT(registry_ != nullptr);
  return registry_->requests();
}

void RegistryModule::write_metrics(std::string& text) const {
  if (registry_ == nullptr) return;
  const SchemaRegistry& schemas = *registry_;
  PrometheusPage page(text);
  const RegistryRequests& requests = schemas.requests();
  page.describe("ottla_registry_responses_total", "counter", "Responses of the schema registry on this node.");
  for (const int32_t kind : {2, 4, 5}) {
    page.value("ottla_registry_responses_total", PrometheusPage::label("status", std::to_string(kind) + "xx"),
               requests.counts().responses[static_cast<size_t>(kind)]);
  }
  page.one("ottla_registry_stale_responses_total", "counter",
           "Reads that this node answered without a leader, from its local copy.", requests.counts().stale_responses);
  page.one("ottla_registry_waiting_requests", "gauge", "Requests to the schema registry that have no response yet.",
           requests.waiting_count());
  page.one("ottla_registry_leads", "gauge", "Whether this node leads the topic __schemas, and decides all writes.",
           schemas.leads() ? 1 : 0);
  const RegistryView& view = schemas.view();
  const auto counts = view.loaded_state() == nullptr ? registry::State::Counts() : view.loaded_state()->counts();
  page.one("ottla_registry_view_loads_total", "counter", "Times that this node has loaded all schemas from the leader.",
           view.load_count());
  page.one("ottla_registry_view_offset", "gauge",
           "The offset up to which this node has read the topic __schemas. It reads only when the registry is used.",
           view.position().value());
  page.one("ottla_registry_subjects", "gauge", "Subjects that this node has read, including soft-deleted ones.",
           counts.subjects);
  page.one("ottla_registry_versions", "gauge", "Schema versions in those subjects.", counts.versions);
  page.one("ottla_registry_schemas", "gauge", "Distinct schema ids in those versions.", counts.schemas);
  page.one("ottla_registry_size_bytes", "gauge", "Total size of those versions.", counts.size);
}

}  // namespace ottla

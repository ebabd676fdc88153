#include "python/src/cluster.h"

#include <pybind11/stl.h>

#include <memory>
#include <ottla/ottla.hpp>
#include <string>
#include <utility>
#include <vector>

#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"
#include "python/src/log_target.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

using Settings = std::vector<std::pair<std::string, std::string>>;

Options cluster_options(const Settings& settings, const py::object& log, int32_t nodes) {
  Options options;
  options.set_node_count(nodes);
  for (const auto& [name, value] : settings) options.set(name, value);
  if (log.is_none()) return options;
  const auto target = std::make_shared<LogTarget>(log);
  options.set_log([target](LogLevel level, std::string_view line) { target->write(level, line); });
  return options;
}

// A cluster that closes when its last owner is gone: this object, or a call that nobody waits for any more.
class SharedCluster {
 public:
  SharedCluster(const Settings& settings, const py::object& log, int32_t nodes) {
    auto slot = std::make_shared<std::shared_ptr<Cluster>>();
    try {
      wait_for([slot, options = cluster_options(settings, log, nodes)] { *slot = std::make_shared<Cluster>(options); });
    } catch (const py::error_already_set&) {
      // The wait was interrupted, but the call continues and destroys the cluster once it is open. If it has finished
      // just now, the reset here destroys the cluster.
      const GilRelease gil_release;
      slot.reset();
      throw;
    }
    cluster_ = std::move(*slot);
  }
  // Closing may log, and the log callback needs the GIL. So release it here.
  ~SharedCluster() {
    const GilRelease gil_release;
    // The cluster's own log callback may be the last to release it. It cannot close the cluster, which waits for it.
    if (LogTarget::is_in_callback()) {
      // If there is no thread left, the cluster stays open until the process ends.
      auto* left = new std::shared_ptr<Cluster>(std::move(cluster_));
      run_detached([left] { delete left; });
    }
    cluster_.reset();
  }
  SharedCluster(const SharedCluster&) = delete;
  SharedCluster& operator=(const SharedCluster&) = delete;

  [[nodiscard]] std::string bootstrap_servers() const {
    const GilRelease gil_release;
    return cluster_->bootstrap_servers();
  }
  [[nodiscard]] std::string data_directory() const {
    const GilRelease gil_release;
    return cluster_->data_directory();
  }
  [[nodiscard]] std::string schema_registry_url() const {
    auto url = std::make_shared<std::string>();
    wait_for([cluster = cluster_, url] { *url = cluster->schema_registry_url(); });
    return *url;
  }
  [[nodiscard]] std::string console_url() const {
    auto url = std::make_shared<std::string>();
    wait_for([cluster = cluster_, url] { *url = cluster->console_url(); });
    return *url;
  }
  void kill_node(int32_t number) const {
    wait_for([cluster = cluster_, number] { cluster->kill_node(number); });
  }
  void start_node(int32_t number) const {
    wait_for([cluster = cluster_, number] { cluster->start_node(number); });
  }
  void pause_node(int32_t number) const {
    wait_for([cluster = cluster_, number] { cluster->pause_node(number); });
  }
  void resume_node(int32_t number) const {
    wait_for([cluster = cluster_, number] { cluster->resume_node(number); });
  }
  [[nodiscard]] int32_t node_state(int32_t number) const {
    auto state = std::make_shared<int32_t>();
    wait_for([cluster = cluster_, number, state] { *state = cluster->node_state(number); });
    return *state;
  }
  void cut_link(int32_t one, int32_t other) const {
    wait_for([cluster = cluster_, one, other] { cluster->cut_link(one, other); });
  }
  void heal_link(int32_t one, int32_t other) const {
    wait_for([cluster = cluster_, one, other] { cluster->heal_link(one, other); });
  }
  void wait(int64_t wait_ms) const {
    wait_for([cluster = cluster_, wait_ms] { cluster->wait(wait_ms); });
  }
  void close() const {
    wait_for([cluster = cluster_] { cluster->close(); });
  }

 private:
  std::shared_ptr<Cluster> cluster_;
};

}  // namespace

void add_cluster(py::module_& module) {
  py::class_<SharedCluster>(module, "Cluster")
      .def(py::init<const Settings&, const py::object&, int32_t>(), py::arg("settings"), py::arg("log"),
           py::arg("nodes"))
      .def("bootstrap_servers", &SharedCluster::bootstrap_servers)
      .def("data_directory", &SharedCluster::data_directory)
      .def("schema_registry_url", &SharedCluster::schema_registry_url)
      .def("console_url", &SharedCluster::console_url)
      .def("kill_node", &SharedCluster::kill_node, py::arg("number"))
      .def("start_node", &SharedCluster::start_node, py::arg("number"))
      .def("pause_node", &SharedCluster::pause_node, py::arg("number"))
      .def("resume_node", &SharedCluster::resume_node, py::arg("number"))
      .def("node_state", &SharedCluster::node_state, py::arg("number"))
      .def("cut_link", &SharedCluster::cut_link, py::arg("one"), py::arg("other"))
      .def("heal_link", &SharedCluster::heal_link, py::arg("one"), py::arg("other"))
      .def("wait", &SharedCluster::wait, py::arg("wait_ms"))
      .def("close", &SharedCluster::close);
}

}  // namespace ottla::python

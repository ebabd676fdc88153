// Wraps ottla::Cluster for Python's Cluster (ottla/cluster.py), which adds what is specific to Python.
#include <pybind11/stl.h>

#include <memory>
#include <ottla/ottla.hpp>
#include <string>
#include <utility>

#include "python/src/client.h"
#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"
#include "python/src/log_target.h"
#include "python/src/module.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

// A cluster that closes when its last owner is gone: this object, or a call that nobody waits for any more.
class SharedCluster {
 public:
  SharedCluster(const Settings& settings, const py::object& log, int32_t nodes) {
    const Options options = options_of(settings, log).set_node_count(nodes);
    auto slot = std::make_shared<std::shared_ptr<Cluster>>();
    try {
      wait_for([slot, options] { *slot = std::make_shared<Cluster>(options); });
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
    return wait_for_value([cluster = cluster_] { return cluster->schema_registry_url(); });
  }
  [[nodiscard]] std::string console_url() const {
    return wait_for_value([cluster = cluster_] { return cluster->console_url(); });
  }
  [[nodiscard]] std::string fault(const std::string& operation, const std::string& arguments, int64_t wait_ms) const {
    return wait_for_value([=, cluster = cluster_] { return cluster->fault(operation, arguments, wait_ms); });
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
      .def("fault", &SharedCluster::fault, py::arg("operation"), py::arg("arguments"), py::arg("wait_ms"))
      .def("wait", &SharedCluster::wait, py::arg("wait_ms"))
      .def("close", &SharedCluster::close);
}

}  // namespace ottla::python

// Wraps ottla::Simulation for Python's Simulation (ottla/simulation.py).
#include <pybind11/stl.h>

#include <memory>
#include <ottla/ottla.hpp>
#include <string>
#include <utility>

#include "python/src/client.h"
#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"
#include "python/src/module.h"
#include "python/src/table.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

// Calls may take long, and continue in the background after Ctrl-C. So each shares the simulation.
class SharedSimulation {
 public:
  SharedSimulation(const Settings& settings, int32_t nodes, uint64_t seed) {
    const Options options = options_of(settings, py::none()).set_node_count(nodes);
    const GilRelease gil_release;
    simulation_ = std::make_shared<Simulation>(options, seed);
  }

  [[nodiscard]] std::string call(const std::string& line) const {
    const GilRelease gil_release;
    return simulation_->execute(line);
  }
  [[nodiscard]] std::string console_url() const {
    const GilRelease gil_release;
    return simulation_->console_url();
  }
  void run(const std::string& line) const {
    wait_for([simulation = simulation_, line] { (void)simulation->execute(line); });
  }
  [[nodiscard]] py::list table(const std::string& line) const {
    ArrowArrayStream stream = simulation_->table(line);
    return columns_of(stream);
  }
  [[nodiscard]] SharedSimulation rewind(int64_t to_us) const {
    return SharedSimulation(wait_for_value(
        [simulation = simulation_, to_us] { return std::make_shared<Simulation>(simulation->rewind(to_us)); }));
  }

 private:
  explicit SharedSimulation(std::shared_ptr<Simulation> simulation) : simulation_(std::move(simulation)) {}
  std::shared_ptr<Simulation> simulation_;
};

}  // namespace

void add_simulation(py::module_& module) {
  add_table(module);
  py::class_<SharedSimulation>(module, "Simulation")
      .def(py::init<const Settings&, int32_t, uint64_t>(), py::arg("settings"), py::arg("nodes"), py::arg("seed"))
      .def("call", &SharedSimulation::call, py::arg("line"))
      .def("console_url", &SharedSimulation::console_url)
      .def("run", &SharedSimulation::run, py::arg("line"))
      .def("table", &SharedSimulation::table, py::arg("line"))
      .def("rewind", &SharedSimulation::rewind, py::arg("to_us"));
}

}  // namespace ottla::python

#include "python/src/simulation.h"

#include <pybind11/stl.h>

#include <memory>
#include <ottla/ottla.hpp>
#include <string>
#include <utility>
#include <vector>

#include "python/src/gil_release.h"
#include "python/src/interruptible_call.h"
#include "python/src/table.h"

namespace py = pybind11;

namespace ottla::python {
namespace {

// Calls may take long, and continue in the background after Ctrl-C. So each shares the simulation.
class SharedSimulation {
 public:
  SharedSimulation(const std::vector<std::pair<std::string, std::string>>& settings, int32_t nodes, uint64_t seed) {
    Options options;
    options.set_node_count(nodes);
    for (const auto& [name, value] : settings) options.set(name, value);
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
    auto slot = std::make_shared<std::shared_ptr<Simulation>>();
    wait_for(
        [slot, simulation = simulation_, to_us] { *slot = std::make_shared<Simulation>(simulation->rewind(to_us)); });
    return SharedSimulation(std::move(*slot));
  }

 private:
  explicit SharedSimulation(std::shared_ptr<Simulation> simulation) : simulation_(std::move(simulation)) {}
  std::shared_ptr<Simulation> simulation_;
};

}  // namespace

void add_simulation(py::module_& module) {
  add_table(module);
  py::class_<SharedSimulation>(module, "Simulation")
      .def(py::init<const std::vector<std::pair<std::string, std::string>>&, int32_t, uint64_t>(), py::arg("settings"),
           py::arg("nodes"), py::arg("seed"))
      .def("call", &SharedSimulation::call, py::arg("line"))
      .def("console_url", &SharedSimulation::console_url)
      .def("run", &SharedSimulation::run, py::arg("line"))
      .def("table", &SharedSimulation::table, py::arg("line"))
      .def("rewind", &SharedSimulation::rewind, py::arg("to_us"));
}

}  // namespace ottla::python

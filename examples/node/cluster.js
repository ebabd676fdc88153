// A Kafka cluster for tests: no container, and no Java.
import koffi from "koffi";

// These are the functions of ottla.h that a test needs. All its handles are pointers.
const library = koffi.load("libottla.so.0");
const call = {
  makeOptions: library.func("void* ottla_options_create()"),
  set: library.func("void* ottla_options_set(void* options, const char* name, const char* value)"),
  dropOptions: library.func("void ottla_options_destroy(void* options)"),
  open: library.func("void* ottla_cluster_open(void* options, _Out_ void** cluster)"),
  servers: library.func("void* ottla_cluster_bootstrap_servers(void* cluster, _Out_ const char** servers)"),
  destroy: library.func("void ottla_cluster_destroy(void* cluster)"),
  message: library.func("const char* ottla_error_message(void* error)"),
  dropError: library.func("void ottla_error_destroy(void* error)"),
};

function check(error) {
  if (error === null) return;
  const message = call.message(error);
  call.dropError(error);
  throw new Error(message);
}

// Starts a cluster. Settings have Kafka's names. close() frees its port and removes its files.
export function startCluster(settings = {}) {
  const options = call.makeOptions();
  const cluster = [null];
  const servers = [null];
  try {
    for (const [name, value] of Object.entries(settings)) check(call.set(options, name, String(value)));
    check(call.open(options, cluster));
  } finally {
    call.dropOptions(options);
  }
  check(call.servers(cluster[0], servers));
  return { servers: servers[0], close: () => call.destroy(cluster[0]) };
}

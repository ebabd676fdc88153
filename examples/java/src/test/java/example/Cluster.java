package example;

import com.sun.jna.Library;
import com.sun.jna.Native;
import com.sun.jna.Pointer;
import com.sun.jna.ptr.PointerByReference;
import java.util.Map;

/** A Kafka cluster for tests, in this process: no container, and no broker in Java. */
final class Cluster implements AutoCloseable {
  /** The functions of ottla.h that a test needs. All its handles are pointers. */
  private interface Ottla extends Library {
    Ottla LIBRARY = Native.load("libottla.so.0", Ottla.class);

    Pointer ottla_options_create();

    Pointer ottla_options_set(Pointer options, String name, String value);

    void ottla_options_destroy(Pointer options);

    Pointer ottla_cluster_open(Pointer options, PointerByReference cluster);

    Pointer ottla_cluster_bootstrap_servers(Pointer cluster, PointerByReference servers);

    void ottla_cluster_destroy(Pointer cluster);

    String ottla_error_message(Pointer error);

    void ottla_error_destroy(Pointer error);
  }

  private final Pointer handle;

  /** Settings have Kafka's names. */
  Cluster(Map<String, String> settings) {
    Pointer options = Ottla.LIBRARY.ottla_options_create();
    PointerByReference cluster = new PointerByReference();
    try {
      settings.forEach((name, value) -> check(Ottla.LIBRARY.ottla_options_set(options, name, value)));
      check(Ottla.LIBRARY.ottla_cluster_open(options, cluster));
    } finally {
      Ottla.LIBRARY.ottla_options_destroy(options);
    }
    handle = cluster.getValue();
  }

  /** What clients connect to: "127.0.0.1:40123". */
  String bootstrapServers() {
    PointerByReference servers = new PointerByReference();
    check(Ottla.LIBRARY.ottla_cluster_bootstrap_servers(handle, servers));
    return servers.getValue().getString(0);
  }

  /** Frees the port and removes the files. */
  @Override
  public void close() {
    Ottla.LIBRARY.ottla_cluster_destroy(handle);
  }

  private static void check(Pointer error) {
    if (error == null) return;
    String message = Ottla.LIBRARY.ottla_error_message(error);
    Ottla.LIBRARY.ottla_error_destroy(error);
    throw new IllegalArgumentException(message);
  }
}

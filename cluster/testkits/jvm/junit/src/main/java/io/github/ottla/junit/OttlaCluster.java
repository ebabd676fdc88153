package io.github.ottla.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.net.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;

/**
 * A Kafka-compatible cluster in a child process, which ends with this JVM at the latest. Nodes are numbered from 1.
 * A method that fails throws an {@link OttlaException}.
 */
public final class OttlaCluster implements AutoCloseable {
  private static final int PROTOCOL = 1;
  private static final int TIMEOUT_MS = 60_000; // the cluster gives up on an operation sooner

  private final Process process;
  private final String line;
  private volatile String addedServers = "";
  private volatile boolean isClosed;

  /** For a cluster without the annotation {@link Ottla}. */
  public static Builder builder() { return new Builder(); }

  public static final class Builder {
    private final List<String> arguments = new ArrayList<>();

    private Builder() {}

    public Builder nodes(int count) { return add("--nodes=", String.valueOf(count)); }

    /** The first node's port, in place of a free one. Each further node takes the next. */
    public Builder port(int port) { return add("--port=", String.valueOf(port)); }

    /** As {@link Ottla#settings}. */
    public Builder settings(String... settings) { return add("--set=", settings); }

    /** As {@link Ottla#topics}. */
    public Builder topics(String... topics) { return add("--topic=", topics); }

    public OttlaCluster start() { return new OttlaCluster(Program.find(), arguments); }

    private Builder add(String option, String... values) {
      for (String value : values) arguments.add(option + value);
      return this;
    }
  }

  private OttlaCluster(Program program, List<String> arguments) {
    List<String> command = new ArrayList<>(List.of(program.path, "node", "--test"));
    command.addAll(arguments);
    String sought = program.path + ", which was sought " + program.place;
    try {
      process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
      CompletableFuture<Void> started = new CompletableFuture<>();
      started.orTimeout(TIMEOUT_MS, TimeUnit.MILLISECONDS).exceptionally(late -> { process.destroyForcibly(); return null; });
      line = Objects.toString(new BufferedReader(new InputStreamReader(process.getInputStream(), UTF_8)).readLine(), "");
      started.complete(null);
    } catch (IOException e) {
      throw new OttlaException("cannot run " + sought + "; " + Program.HOW_TO_INSTALL, e);
    }
    if (Json.number(line, "protocol") != PROTOCOL) {
      process.destroyForcibly();
      throw new OttlaException(sought + ", printed \"" + line + "\" and not the line of protocol " + PROTOCOL + "; " + Program.HOW_TO_INSTALL, null);
    }
    if (Json.text(line, "error") != null) throw new OttlaException(Json.text(line, "error"), null);
  }

  /** The value for the clients' setting {@code bootstrap.servers}. */
  public String bootstrapServers() { return Json.text(line, "bootstrapServers") + addedServers; }

  public String schemaRegistryUrl() { return Json.text(line, "schemaRegistryUrl"); }

  /** For a browser, while a test is stopped at a breakpoint. */
  public String consoleUrl() { return Json.text(line, "consoleUrl"); }

  public void kill(int node) { fault("kill", Map.of("node", node)); }

  /** Shuts a node down cleanly, as SIGTERM would. */
  public void stop(int node) { fault("stop", Map.of("node", node)); }

  public void restart(int node) { fault("restart", Map.of("node", node)); }

  public void pause(int node) { fault("pause", Map.of("node", node)); }

  public void resume(int node) { fault("resume", Map.of("node", node)); }

  /** Stops and restarts each node in turn, and waits for the ISRs in between. */
  public void rollingRestart() { fault("rolling_restart", Map.of()); }

  /** Starts a further node, adds it to {@link #bootstrapServers}, and returns it. It stays until the cluster closes. */
  public synchronized int addNode() {
    String added = fault("add_node", Map.of());
    addedServers += "," + Json.text(added, "address");
    return (int) Json.number(added, "node");
  }

  /** The node that is the active controller. */
  public int controller() { return (int) Json.number(fault("controller", Map.of()), "node"); }

  /** Ends all faults, and waits until all replicas are in sync. */
  public void heal() { fault("heal", Map.of()); }

  /** Ages records, offsets and transactions, and waits until retention has caught up. */
  public void advanceTime(Duration by) { fault("advance_time", Map.of("byMs", by)); }

  /** The node that leads a partition. */
  public int leader(String topic, int partition) {
    return (int) Json.number(fault("leader", Map.of("topic", topic, "partition", partition)), "node");
  }

  /** Makes requests fail, wait or get lost. */
  public Fault inject(Injection injection) { return new Fault(Json.number(fault("inject", injection.arguments), "id")); }

  /** An injection that has begun. */
  public final class Fault implements AutoCloseable {
    private final long id;

    private Fault(long id) { this.id = id; }

    /** How many requests it has hit. */
    public long hits() { return Json.number(fault("describe", Map.of("id", id)), "hits"); }

    /** Ends it. */
    @Override
    public void close() { fault("remove", Map.of("id", id)); }
  }

  /** Runs any fault operation, such as {@code move_leader}, and returns its result as JSON. */
  public String fault(String operation, Map<String, ?> arguments) { return admin("fault/" + operation, arguments); }

  /** Runs any admin operation, such as {@code create_topic}, and returns its result as JSON. */
  public String admin(String operation, Map<String, ?> arguments) {
    if (isClosed) throw new OttlaException("the cluster was closed", null);
    byte[] body = Json.write(arguments).getBytes(UTF_8);
    try {
      // HttpClient takes ten times as long to load.
      var http = (HttpURLConnection) URI.create(consoleUrl() + "/api/v1/" + operation).toURL().openConnection(Proxy.NO_PROXY);
      http.setRequestProperty("Content-Type", "application/json");
      http.setRequestProperty("Connection", "close"); // after a stale connection, it would send a fault twice
      http.setReadTimeout(TIMEOUT_MS);
      http.setDoOutput(true);
      http.getOutputStream().write(body);
      boolean isDone = http.getResponseCode() == HttpURLConnection.HTTP_OK;
      try (InputStream response = isDone ? http.getInputStream() : http.getErrorStream()) {
        String result = new String(response.readAllBytes(), UTF_8);
        if (isDone) return result;
        throw new OttlaException(operation + ": " + Json.text(result, "error") + " (" + Json.text(result, "code") + ")", null);
      }
    } catch (IOException e) {
      throw new OttlaException(operation + ": the cluster does not respond", e);
    }
  }

  /** The faults, and the last errors that clients were given since a value of {@link System#currentTimeMillis}. */
  public String report(long since) { return Json.text(fault("report", Map.of("since", since)), "text"); }

  public boolean isClosed() { return isClosed; }

  /** Stops the cluster, and removes its directory. */
  @Override
  public void close() {
    isClosed = true;
    try {
      process.getOutputStream().close();
      if (process.waitFor() != 0) throw new OttlaException("the cluster has failed, with exit code " + process.exitValue(), null);
    } catch (IOException | InterruptedException e) {
      throw new OttlaException("cannot stop the cluster", e);
    }
  }
}

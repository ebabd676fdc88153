// Code generated from the table of faults by `make docs-update`. DO NOT EDIT.

package io.github.ottla.junit;

/** Which requests to hit, and how: {@code new Injection().api("Produce").error("NOT_ENOUGH_REPLICAS").times(2)}. */
public final class Injection {
  final java.util.Map<String, Object> arguments = new java.util.HashMap<>();
  /** Responds with this error, such as NOT_LEADER_OR_FOLLOWER, or 503 for the SchemaRegistry API. */
  public Injection error(String value) { arguments.put("error", value); return this; }
  /** Holds each request for this long. */
  public Injection delay(java.time.Duration value) { arguments.put("delayMs", value); return this; }
  /** Throttles the client for this long, as a quota does. */
  public Injection throttle(java.time.Duration value) { arguments.put("throttleMs", value); return this; }
  /** Drops the request or the response. The connection closes after the delay, or 1 s. */
  public Injection drop(String value) { arguments.put("drop", value); return this; }
  /** Closes the connection. */
  public Injection disconnect(boolean value) { arguments.put("disconnect", value); return this; }
  /** The request takes effect, and the fault hits only its response. */
  public Injection applied(boolean value) { arguments.put("applied", value); return this; }
  /** Hits at most this many requests in the whole cluster. */
  public Injection times(long value) { arguments.put("times", value); return this; }
  /** Lets this many matching requests pass first. */
  public Injection after(long value) { arguments.put("after", value); return this; }
  /** Hits each request with this probability. */
  public Injection probability(double value) { arguments.put("probability", value); return this; }
  /** Seeds the probability. */
  public Injection seed(long value) { arguments.put("seed", value); return this; }
  /** Only this API, such as Produce. */
  public Injection api(String value) { arguments.put("api", value); return this; }
  /** Only requests to this node. */
  public Injection node(long value) { arguments.put("node", value); return this; }
  /** Only requests for this topic. */
  public Injection topic(String value) { arguments.put("topic", value); return this; }
  /** Only requests for this partition. */
  public Injection partition(long value) { arguments.put("partition", value); return this; }
  /** Only requests for this group. */
  public Injection group(String value) { arguments.put("group", value); return this; }
  /** Only requests with this client id. */
  public Injection clientId(String value) { arguments.put("clientId", value); return this; }
}

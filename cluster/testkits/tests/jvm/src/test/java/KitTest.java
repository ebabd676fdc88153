import static org.junit.jupiter.api.Assertions.*;

import io.github.ottla.junit.*;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.*;

/** kits_test.py runs these tests, and judges what they print. */
@Ottla(nodes = 3)
@TestMethodOrder(MethodOrderer.MethodName.class)
class KitTest {
  private OttlaCluster cluster;
  private OttlaCluster.Fault fault;

  private Object run(String[] words) throws Exception {
    Map<String, Object> arguments = new HashMap<>();
    for (int at = 3; at < words.length; at += 2)
      arguments.put(words[at - 1], words[at].matches("\\d+") ? Long.valueOf(words[at]) : words[at]);
    switch (words[0]) {
      case "start" -> cluster = OttlaCluster.builder().nodes(Integer.parseInt(words[1])).settings(words[2]).topics(words[3]).start();
      case "kill" -> cluster.kill(Integer.parseInt(words[1]));
      case "stop" -> cluster.stop(Integer.parseInt(words[1]));
      case "rollingRestart" -> cluster.rollingRestart();
      case "restart" -> cluster.restart(Integer.parseInt(words[1]));
      case "pause" -> cluster.pause(Integer.parseInt(words[1]));
      case "resume" -> cluster.resume(Integer.parseInt(words[1]));
      case "remove" -> fault.close();
      case "heal" -> cluster.heal();
      case "advance" -> cluster.advanceTime(Duration.ofMillis(Long.parseLong(words[1])));
      case "client" -> {
        return new ProcessBuilder(System.getenv("OTTLA_PROGRAM"), words[1], words[2], words[3], "--bootstrap", cluster.bootstrapServers()).start().waitFor();
      }
      case "controller" -> { return cluster.controller(); }
      case "addNode" -> { return cluster.addNode(); }
      case "hits" -> { return fault.hits(); }
      case "servers" -> { return cluster.bootstrapServers(); }
      case "registry" -> { return cluster.schemaRegistryUrl(); }
      case "leader" -> { return cluster.leader(words[1], 0); }
      case "fault" -> { return cluster.fault(words[1], arguments); }
      case "admin" -> { return cluster.admin(words[1], arguments); }
      case "inject" -> {
        fault = cluster.inject(new Injection().api(words[1]).error(words[2]).times(Long.parseLong(words[3])));
        return fault.hits();
      }
      default -> fail(words[0]);
    }
    return "";
  }

  @Test
  void scenarios() throws Exception {
    for (String step : System.getenv("STEPS").split("\n")) {
      try {
        System.out.println("step => " + run(step.split(" ")));
      } catch (OttlaException e) {
        System.out.println("step !! " + e.getMessage());
      }
    }
    cluster.close();
  }

  @Test
  void shared1Fails(OttlaCluster shared) {
    shared.kill(2);
    fail("on purpose");
  }

  @Test
  void shared2After(OttlaCluster shared) {
    System.out.println("faults afterwards: " + shared.fault("list", Map.of()));
  }

  @Test
  void startTime() {
    for (int count = 0; count < 9; count++) {
      long began = System.nanoTime();
      try (OttlaCluster timed = OttlaCluster.builder().nodes(3).start()) {
        System.out.println("started in " + (System.nanoTime() - began) / 1_000_000);
      }
    }
  }

  @Nested
  class Inner {
    @Test
    void hasTheOuterCluster(OttlaCluster shared) {
      assertEquals(3, shared.bootstrapServers().split(",").length);
    }

    @Test
    @Ottla(settings = "ottla.secure=true")
    void mayHaveAuthentication(OttlaCluster own) {
      assertThrows(OttlaException.class, own::heal);
    }

    @Test
    @Ottla(nodes = 2)
    void hasItsOwnCluster(OttlaCluster own) {
      assertEquals(2, own.bootstrapServers().split(",").length);
    }
  }
}

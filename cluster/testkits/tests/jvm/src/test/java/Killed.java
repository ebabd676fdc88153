import io.github.ottla.junit.OttlaCluster;

class Killed {
  public static void main(String[] arguments) {
    OttlaCluster.builder().start();
    Runtime.getRuntime().halt(9);
  }
}

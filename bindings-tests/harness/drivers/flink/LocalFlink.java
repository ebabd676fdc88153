import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.configuration.TaskManagerOptions;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.table.gateway.SqlGateway;

/** Flink's job manager, one task manager and the SQL Gateway in one process. All read $FLINK_CONF_DIR/config.yaml. */
public class LocalFlink {
  public static void main(String[] arguments) throws Exception {
    Configuration settings = GlobalConfiguration.loadConfiguration();
    new MiniCluster(
            new MiniClusterConfiguration.Builder()
                .setConfiguration(settings)
                .setNumSlotsPerTaskManager(settings.get(TaskManagerOptions.NUM_TASK_SLOTS))
                .setCommonBindAddress("127.0.0.1")
                .build())
        .start();
    try {
      SqlGateway.main(arguments);
    } catch (Throwable error) {
      error.printStackTrace();
    } finally {
      System.exit(1); // the cluster's threads would keep the process without a gateway
    }
  }
}

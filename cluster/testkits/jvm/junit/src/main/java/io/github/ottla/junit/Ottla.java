package io.github.ottla.junit;

import java.lang.annotation.*;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Starts a cluster for the tests of a class, or for one method. A parameter of the type {@link OttlaCluster} gets it.
 * The faults of a test end with it, and are printed if it fails.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@ExtendWith(OttlaExtension.class)
public @interface Ottla {
  int nodes() default 1;

  /** Kafka's broker settings: {@code "num.partitions=3"}. */
  String[] settings() default {};

  /** Topics to create: {@code "orders"}, or {@code "orders:3"} for three partitions. */
  String[] topics() default {};
}

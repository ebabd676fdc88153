package io.github.ottla.spring;

import java.lang.annotation.*;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.core.annotation.AliasFor;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/**
 * Takes the place of Spring's {@code @EmbeddedKafka}, whose attributes it has. The context gets the beans
 * {@link EmbeddedKafkaBroker} and {@link io.github.ottla.junit.OttlaCluster}, and the properties
 * {@code spring.embedded.kafka.brokers} and {@code ottla.schema-registry-url}.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@ExtendWith(EmbeddedOttlaExtension.class)
public @interface EmbeddedOttla {
  @AliasFor("count")
  int value() default 1;

  /** The number of nodes. */
  @AliasFor("value")
  int count() default 1;

  /** The first node's port, or 0 for free ones. The others must follow it. */
  int[] ports() default {0};

  int partitions() default 2;

  String[] topics() default {};

  String[] brokerProperties() default {};

  String brokerPropertiesLocation() default "";

  String bootstrapServersProperty() default "spring.kafka.bootstrap-servers";

  /** In seconds. */
  int adminTimeout() default EmbeddedKafkaBroker.DEFAULT_ADMIN_TIMEOUT;

  /** It has no effect, because all nodes stop together. */
  boolean controlledShutdown() default false;

  /** It has no effect, because Ottla always uses KRaft. */
  boolean kraft() default true;
}

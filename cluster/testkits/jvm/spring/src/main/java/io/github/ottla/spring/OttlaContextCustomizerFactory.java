package io.github.ottla.spring;

import io.github.ottla.junit.OttlaCluster;
import java.util.List;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.core.env.*;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.*;

final class OttlaContextCustomizerFactory implements ContextCustomizerFactory {
  @Override
  public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    EmbeddedOttla found = TestContextAnnotationUtils.findMergedAnnotation(testClass, EmbeddedOttla.class);
    return found == null ? null : new Customizer(found);
  }

  /** Tests with equal annotations share a cached context, and so a cluster. */
  private record Customizer(EmbeddedOttla annotation) implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      OttlaBroker broker = new OttlaBroker(annotation, context.getEnvironment());
      // The system properties name the newest cluster, which need not be this context's.
      context.getEnvironment().getPropertySources().addBefore(
          StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME, new MapPropertySource("ottla", broker.properties));
      GenericApplicationContext beans = (GenericApplicationContext) context;
      beans.registerBean(EmbeddedKafkaBroker.BEAN_NAME, OttlaBroker.class, () -> broker);
      beans.registerBean(OttlaCluster.class, () -> broker.cluster);
      // Beans that are made first are closed last, after the clients.
      context.addBeanFactoryPostProcessor(factory -> List.of(OttlaCluster.class, OttlaBroker.class).forEach(factory::getBean));
    }
  }
}

package io.github.ottla.junit;

import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.extension.*;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.platform.commons.support.AnnotationSupport;

/** The extension of {@link Ottla}. */
public class OttlaExtension
    implements ParameterResolver, BeforeEachCallback, AfterTestExecutionCallback, AfterEachCallback, AfterAllCallback {

  /** The cluster of the innermost method or class that has the annotation. */
  protected OttlaCluster cluster(ExtensionContext context) {
    for (ExtensionContext at = context; at != null; at = at.getParent().orElse(null)) {
      Optional<Ottla> found = AnnotationSupport.findAnnotation(at.getElement(), Ottla.class);
      if (found.isEmpty()) continue;
      OttlaCluster.Builder builder = OttlaCluster.builder().nodes(found.get().nodes());
      builder.settings(found.get().settings()).topics(found.get().topics());
      return store(at).getOrComputeIfAbsent(AutoCloseable.class, key -> builder.start(), OttlaCluster.class);
    }
    throw new ExtensionConfigurationException("the test or its class needs the annotation @Ottla");
  }

  /** Its entry with the key {@code AutoCloseable.class} is closed when the method or the class ends. */
  protected ExtensionContext.Store store(ExtensionContext context) {
    return context.getStore(Namespace.create(getClass(), context.getUniqueId()));
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == OttlaCluster.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return cluster(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    OttlaCluster cluster = cluster(context);
    long began = System.currentTimeMillis();
    long lastId;
    try {
      lastId = Json.number(cluster.fault("report", Map.of()), "lastId");
    } catch (OttlaException e) {
      if (e.getMessage().endsWith("(SASL_AUTHENTICATION_FAILED)")) return; // without a login it can have no faults
      throw e;
    }
    Runnable end = () -> {
      if (cluster.isClosed()) return;
      if (context.getExecutionException().isPresent()) System.err.print(cluster.report(began));
      cluster.fault("heal", Map.of("after", lastId, "restartFenced", true));
    };
    store(context).put(Runnable.class, end);
  }

  /** The faults end before the methods with {@code @AfterEach} run, which may have clients to close. */
  @Override
  public void afterTestExecution(ExtensionContext context) {
    Optional.ofNullable(store(context).remove(Runnable.class, Runnable.class)).ifPresent(Runnable::run);
  }

  @Override
  public void afterEach(ExtensionContext context) throws Exception {
    try (AutoCloseable own = store(context).remove(AutoCloseable.class, AutoCloseable.class)) {
      afterTestExecution(context); // if the test itself has not run
    }
  }

  @Override
  public void afterAll(ExtensionContext context) throws Exception {
    afterEach(context);
  }
}

package io.github.ottla.spring;

import io.github.ottla.junit.OttlaCluster;
import io.github.ottla.junit.OttlaExtension;
import java.util.List;
import org.junit.jupiter.api.extension.*;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** Takes the cluster from the test's Spring context. A test without a context gets a cluster for its class. */
final class EmbeddedOttlaExtension extends OttlaExtension {
  private static boolean hasContext(ExtensionContext context) {
    return MergedAnnotations.search(MergedAnnotations.SearchStrategy.TYPE_HIERARCHY)
        .withEnclosingClasses(TestContextAnnotationUtils::searchEnclosingClass)
        .from(context.getRequiredTestClass())
        .stream(ExtendWith.class)
        .anyMatch(extensions -> List.of(extensions.getClassArray("value")).contains(SpringExtension.class));
  }

  private OttlaBroker broker(ExtensionContext context) {
    if (hasContext(context)) return SpringExtension.getApplicationContext(context).getBean(OttlaBroker.class);
    for (ExtensionContext at = context; ; at = at.getParent().orElseThrow()) {
      EmbeddedOttla found = MergedAnnotations.from(at.getElement().orElseThrow(), MergedAnnotations.SearchStrategy.TYPE_HIERARCHY)
          .get(EmbeddedOttla.class).synthesize(annotation -> annotation.isPresent()).orElse(null);
      if (found == null) continue;
      return store(at).getOrComputeIfAbsent(AutoCloseable.class, key -> new OttlaBroker(found, new StandardEnvironment()), OttlaBroker.class);
    }
  }

  @Override
  protected OttlaCluster cluster(ExtensionContext context) { return broker(context).cluster; }

  /** Spring resolves the parameters of constructors, and those with an annotation. */
  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    boolean isSprings = parameter.getTarget().isEmpty() || parameter.getParameter().getAnnotations().length > 0;
    if (isSprings && hasContext(context)) return false;
    return super.supportsParameter(parameter, context) || parameter.getParameter().getType() == EmbeddedKafkaBroker.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return super.supportsParameter(parameter, context) ? cluster(context) : broker(context);
  }
}

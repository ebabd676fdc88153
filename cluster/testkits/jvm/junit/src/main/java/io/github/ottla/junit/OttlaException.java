package io.github.ottla.junit;

/** The cluster cannot start, or has refused an operation. */
public final class OttlaException extends RuntimeException {
  private static final long serialVersionUID = 1;

  OttlaException(String message, Exception cause) {
    super(message, cause);
    if (cause instanceof InterruptedException) Thread.currentThread().interrupt();
  }
}

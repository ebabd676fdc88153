"""What the pytest plugin and `ottla.testcontainers` are built on."""

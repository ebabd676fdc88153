"""The Kafka client behind `Connection` and `ottla.aio`: topics, producers, consumers, groups and administration."""

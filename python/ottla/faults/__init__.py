"""The faults of a `Cluster`, with one module per subject. `ottla` exports the public names."""

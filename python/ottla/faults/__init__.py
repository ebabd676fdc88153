"""The faults of a `Cluster`, in a module for each subject. `ottla` exports the public names."""

"""The parts of `Cluster` that have their own modules: the web console, mirrors and backups, and `reset`."""

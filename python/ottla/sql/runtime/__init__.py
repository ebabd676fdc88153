"""Runs plans against a cluster: the catalog, reading sources, transactions, snapshots and workers."""

"""Compares the tables of a database with the target of a sink. docs/internals/connectors.md gives the reasoning."""

"""Parses statements, and translates ksqlDB's syntax and semantics to DuckDB's."""

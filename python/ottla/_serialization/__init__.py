"""Converts keys and values to bytes and back: serdes, schemas, the schema registry and data frames."""

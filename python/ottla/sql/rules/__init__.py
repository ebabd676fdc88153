"""The rules by which each part of a query updates incrementally, with one module per rule."""

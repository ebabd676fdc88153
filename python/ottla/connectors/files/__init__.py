"""Parquet, CSV and JSON lines files, on a disk or in a bucket."""

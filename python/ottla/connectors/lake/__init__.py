"""What keeps Delta and Iceberg tables small and fast. docs/internals/lake-maintenance.md explains it."""

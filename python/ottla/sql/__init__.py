"""Continuous SQL over topics. `Connection.sql` runs it."""

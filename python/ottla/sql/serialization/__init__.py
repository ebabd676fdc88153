"""Converts records to rows and back, and discovers the columns of a topic."""

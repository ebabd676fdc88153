"""Turns a SELECT into a plan: a tree of stages, each of which applies a rule from `ottla.sql.rules`."""

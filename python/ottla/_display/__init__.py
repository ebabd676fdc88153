"""Renders tables and plots for terminals and notebooks."""

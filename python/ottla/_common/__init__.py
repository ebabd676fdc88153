"""Small helpers that the rest of the package shares. They import nothing from its other folders."""

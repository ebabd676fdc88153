"""How each part of a query follows its input: a module for each rule."""

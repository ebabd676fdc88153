"""The `ottla` command. `sim` and `sql` run in Python, and the bundled program handles the other subcommands."""

from _ottla_program import main  # type: ignore[import-untyped]

main()

from ottla._commands.program import main

main()

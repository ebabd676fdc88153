from ottla._cli import main

main()

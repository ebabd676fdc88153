module kit

go 1.21

require github.com/ottla/ottla/cluster/testkits/ottlatest v0.0.0

replace github.com/ottla/ottla/cluster/testkits/ottlatest => ../../ottlatest

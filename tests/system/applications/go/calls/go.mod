module calls

go 1.27

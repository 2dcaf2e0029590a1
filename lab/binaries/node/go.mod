module certbook/lab/binaries/node

go 1.26.0

// Partd is the server. It runs one node of a Partstore cluster or, with "partd dev", a whole
// cluster in one process.
//
// This package reads flags, environment variables and files, and handles signals. Package node
// implements the node.
package main

import (
	"context"
	"os"

	"github.com/partstore/partstore/node/minio/miniocompat"
)

func main() {
	args, environ, hidden := hideToken(os.Args, os.Environ())
	prepare(args, environ, hidden)
	os.Exit(run(context.Background(), miniocompat.CommandLine(args), stdio{in: os.Stdin, out: os.Stdout, err: os.Stderr}, environ))
}

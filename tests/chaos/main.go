// Chaos runs in the "drives" container of docker-compose.chaos.yml, whose image has no shell.
// Without arguments it waits for a signal, which keeps the nodes' drives mounted. Package faults
// runs it there to fill or wipe a drive.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/partstore/partstore/cmd/partload/load/faults/drive"
)

func main() {
	if len(os.Args) == 1 {
		end := make(chan os.Signal, 1)
		signal.Notify(end, syscall.SIGINT, syscall.SIGTERM)
		<-end
	} else if err := run(os.Args[1], os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

var errUsage = errors.New("usage: chaos [can-fill NODE | fill NODE PERCENT | free NODE | wipe NODE]")

func run(verb string, args []string) error {
	if len(args) == 0 || !filepath.IsLocal(args[0]) {
		return errUsage
	}
	switch dir := filepath.Join("/drives", args[0]); {
	case verb == "can-fill":
		return drive.CanFill(dir)
	case verb == "fill" && len(args) == 2:
		percent, err := strconv.Atoi(args[1])
		if err != nil {
			return errUsage
		}
		return drive.Fill(dir, percent)
	case verb == "free":
		return drive.Free(dir)
	case verb == "wipe":
		return drive.Wipe(dir)
	}
	return errUsage
}

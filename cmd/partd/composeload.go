package main

import (
	"io"
	"net"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// newComposeLoad returns the command behind the service "partload" of docker-compose.yml.
func newComposeLoad(environ []string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "compose-load HOST,... [ARGUMENT...]",
		Short:   "Run partload against the hosts, as the owner of this directory",
		Example: "  partd compose-load node1,node2,node3 --report report.html",
		Hidden:  true,
		Args:    cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := becomeOwner("."); err != nil {
				return err
			}
			command := slices.Concat([]string{"/partload"}, defaultEndpoints(args[0], args[1:]), args[1:])
			return syscall.Exec(command[0], command, environ)
		},
	}
	cmd.Flags().SetInterspersed(false) // the flags belong to the other program
	return cmd
}

// defaultEndpoints returns the flags that aim a run of partload at the hosts. It returns none if
// the arguments name a target or a subcommand; "verify" finds the endpoints in its ledger.
func defaultEndpoints(hosts string, args []string) (flags []string) {
	f := pflag.NewFlagSet("partload", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	f.SetOutput(io.Discard)
	var api string
	f.StringVar(&api, "api", "", "")
	f.String("endpoint", "", "")
	f.String("start", "", "")
	if f.Parse(args) != nil || f.NArg() > 0 || f.Changed("endpoint") || f.Changed("start") {
		return nil
	}
	port := "7070"
	if api == "s3" {
		port = "9000"
	}
	for host := range strings.SplitSeq(hosts, ",") {
		flags = append(flags, "--endpoint=http://"+net.JoinHostPort(host, port))
	}
	return flags
}

// Package mc is a small S3 and admin client with the command line of MinIO's mc. It runs the commands that
// set-up scripts use, and refuses every other command or flag.
//
// A name that is not an alias is never taken for a bucket's local folder, and a download never
// writes outside its target. docs/reference/mc.md describes the commands.
package mc

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/internal/version"
)

// Config is the environment of one command. All fields are required.
type Config struct {
	Environ        []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer

	// AdminURL returns the admin API of the node in this container. It may change while the node starts.
	AdminURL func() string
}

// session is the state of one command.
type session struct {
	Config
	json, insecure bool
	configDir      string

	aliases *aliasFile // read on first use
	clients map[string]*client
	http    *http.Client

	mu sync.Mutex // orders the output of parallel transfers
}

// Run runs one command line, given without the program's name.
func Run(ctx context.Context, args []string, cfg Config) error {
	s := &session{Config: cfg, clients: map[string]*client{}}
	err := s.run(ctx, args)
	if s.http != nil {
		s.http.CloseIdleConnections()
	}
	if err != nil && s.json {
		s.print(fields{"status": "error", "error": fields{"message": err.Error(), "cause": fields{"message": err.Error()}}}, "")
	}
	return err
}

func (s *session) run(ctx context.Context, args []string) error {
	var help, showVersion bool
	flags, err := s.globalFlags()
	if err != nil {
		return err
	}
	flags.boolVar(&help, "help h")
	flags.boolVar(&showVersion, "version v")
	cmd, words, rest := findCommand(flags, args)
	if cmd == nil {
		_, err := flags.parse(args)
		switch {
		case showVersion && len(words) == 0:
			fmt.Fprintln(s.Stdout, "mc version Partstore", version.String())
			return nil
		case help && isGroup(words), len(words) == 1 && words[0] == "help":
			fmt.Fprint(s.Stdout, usage())
			return nil
		case err != nil && len(words) == 0:
			return err
		}
		return unsupported(words)
	}
	act := cmd.define(s, flags)
	operands, err := flags.parse(rest)
	switch {
	case err != nil:
		return fmt.Errorf("mc %s: %w; usage: %s", cmd.name(), err, cmd.synopsis())
	case help:
		fmt.Fprintln(s.Stdout, "Usage:", cmd.synopsis())
		return nil
	case showVersion, len(operands) < cmd.min, len(operands) > cmd.max:
		return errors.New("usage: " + cmd.synopsis())
	}
	if err := act(ctx, operands); err != nil {
		return fmt.Errorf("mc %s: %w", cmd.name(), err)
	}
	return nil
}

// globalFlags defines the flags of every command. Variables give their defaults.
func (s *session) globalFlags() (flagSet, error) {
	for name, to := range map[string]*bool{"MC_JSON": &s.json, "MC_INSECURE": &s.insecure} {
		if text := s.getenv(name); text != "" {
			var err error
			if *to, err = units.ParseBool(text); err != nil {
				return flagSet{}, fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	s.configDir = s.getenv("MC_CONFIG_DIR")
	flags := flagSet{flag.NewFlagSet("mc", flag.ContinueOnError)}
	flags.boolVar(&s.json, "json")
	flags.boolVar(&s.insecure, "insecure")
	flags.stringVar(&s.configDir, "config-dir C")
	flags.bool("quiet q no-color disable-pager dp") // there is no progress bar, colour or pager to turn off
	return flags, nil
}

func (s *session) getenv(name string) (value string) {
	for _, pair := range s.Environ {
		if text, ok := strings.CutPrefix(pair, name+"="); ok {
			value = text
		}
	}
	return value
}

// fields is a result in the form for --json.
type fields map[string]any

// print writes one result: a line of JSON with --json, or else the text.
func (s *session) print(result fields, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.json {
		fmt.Fprintln(s.Stdout, text)
		return
	}
	if result["status"] == nil {
		result["status"] = "success"
	}
	json.NewEncoder(s.Stdout).Encode(result)
}

// printf is print for a text of one line.
func (s *session) printf(result fields, format string, args ...any) {
	s.print(result, terminal.Line(fmt.Sprintf(format, args...)))
}

// printLines is print for a text of any number of lines, including none.
func (s *session) printLines(result fields, lines ...string) {
	safe := make([]string, len(lines))
	for i, line := range lines {
		safe[i] = terminal.Line(line)
	}
	if s.json || len(lines) > 0 {
		s.print(result, strings.Join(safe, "\n"))
	}
}

// printDocument is print for a JSON document, which it writes on one line.
func (s *session) printDocument(result fields, document []byte) error {
	var line bytes.Buffer
	if err := json.Compact(&line, document); err != nil {
		return err
	}
	s.printLines(result, line.String())
	return nil
}

func bracketed(names []string) string { return "[" + strings.Join(names, " ") + "]" }

func (s *session) warnf(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintln(s.Stderr, "mc:", terminal.Line(fmt.Sprintf(format, args...)))
}

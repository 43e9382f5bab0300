package miniocompat

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/secretarg"
)

// CommandLine returns the arguments of partd for those of the process. If the program was started
// as minio or mc, that name becomes the command.
func CommandLine(argv []string) []string {
	if name := filepath.Base(argv[0]); name == "minio" || name == "mc" {
		return append([]string{name}, argv[1:]...)
	}
	return argv[1:]
}

// Arguments are a parsed command line of minio.
type Arguments struct {
	Help, Version, Quiet, JSON bool

	address, consoleAddress, certsDir string
	dirs, ignored                     []string
	line                              string // all arguments, separated by spaces
}

// Flags of MinIO that have no effect here, without and with a value.
const (
	ignoredSwitches = "anonymous compat no-compat log-compress"
	ignoredOptions  = `ftp sftp shutdown-timeout idle-timeout read-header-timeout conn-user-timeout conn-read-deadline
		conn-write-deadline dns-cache-ttl max-idle-conns-per-host memlimit send-buf-size recv-buf-size
		log-dir log-size log-prefix crossdomain-xml`
)

// unsupportedFlags are flags of MinIO that an error may name.
const unsupportedFlags = "config interface"

// ParseArguments reads a command line of the form [minio] server DIR.
func ParseArguments(args []string) (a Arguments, err error) {
	a.line = strings.Join(args, " ")
	var configDir string
	flags := flag.NewFlagSet("minio", flag.ContinueOnError)
	for name, to := range map[string]*bool{"help": &a.Help, "h": &a.Help, "version": &a.Version, "v": &a.Version, "quiet": &a.Quiet, "json": &a.JSON} {
		flags.BoolVar(to, name, false, "")
	}
	for name, to := range map[string]*string{
		"address": &a.address, "console-address": &a.consoleAddress, "certs-dir": &a.certsDir, "S": &a.certsDir, "config-dir": &configDir, "C": &configDir,
	} {
		flags.StringVar(to, name, "", "")
	}
	ignore := func(name string) func(string) error {
		return func(string) error { a.ignored = append(a.ignored, name); return nil }
	}
	for name := range strings.FieldsSeq(ignoredSwitches) {
		flags.BoolFunc(name, "", ignore(name))
	}
	for name := range strings.FieldsSeq(ignoredOptions) {
		flags.Func(name, "", ignore(name))
	}
	words, err := parseInterspersed(flags, args)
	if err != nil {
		return a, err
	}
	if a.certsDir == "" && configDir != "" {
		a.certsDir = filepath.Join(configDir, "certs")
	}
	for len(words) > 0 && words[0] == "minio" { // both the entry point and the command may name the program
		words = words[1:]
	}
	switch {
	case len(words) == 0:
		a.Help = !a.Version
	case words[0] != "server":
		return a, fmt.Errorf(`unsupported MinIO command %s: only "server" is available`, secretarg.Names{"server"}.Quote(words[0]))
	default:
		a.dirs = words[1:]
	}
	return a, nil
}

// parseInterspersed parses flags at any position, and returns the other arguments.
func parseInterspersed(flags *flag.FlagSet, args []string) (words []string, err error) {
	flags.SetOutput(io.Discard)
	for {
		if err := flags.Parse(args); err != nil {
			return nil, flagError(err, args, secretarg.FlagNames(flags, unsupportedFlags))
		}
		if flags.NArg() == 0 {
			return words, nil
		}
		words, args = append(words, flags.Arg(0)), flags.Args()[1:]
	}
}

// flagError rewords an error of the parser, and leaves out what may be a secret.
func flagError(err error, args []string, known secretarg.Names) error {
	spelled, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: ")
	if !unknown {
		return known.Hide(err, args)
	}
	if !slices.Contains(args, spelled) { // the parser reports one dash, however many there were
		spelled = "-" + spelled
	}
	return errors.New("unsupported flag " + known.Flag(spelled))
}

// severalDrives matches a URL, or a pattern such as /data{1...4}.
var severalDrives = regexp.MustCompile(`://|\{.*(\.\.|,|…).*\}`)

func (s *Server) applyArguments(a Arguments) error {
	volumes := strings.Fields(s.env.take("MINIO_VOLUMES"))
	for _, dirs := range [][]string{a.dirs, volumes} {
		if len(dirs) > 1 || len(dirs) == 1 && severalDrives.MatchString(dirs[0]) {
			return fmt.Errorf("%q names several drives or servers, and using only one would lose their redundancy. "+
				"Give one directory and list more drives in PARTSTORE_STORE_DIRS, or see docs/guides/deploy-a-cluster.md", strings.Join(dirs, " "))
		}
	}
	s.Settings["data_dir"] = strings.Join(a.dirs, "")
	s.set("data_dir", strings.Join(volumes, ""), "MINIO_VOLUMES")
	if s.dir() == "" {
		return errors.New(`the data directory is missing: write "server DIR", such as "server /data"`)
	}
	for key, value := range (Settings{"s3_listen": a.address, "console_listen": a.consoleAddress}) {
		if native := s.Settings[key]; value != "" {
			s.Settings[key] = value
			s.set(key, native, "PARTSTORE_"+strings.ToUpper(key))
		}
	}
	if a.JSON {
		s.Settings["log_format"] = "json"
	}
	for _, name := range a.ignored {
		s.warn("--%s is not supported and is ignored", name)
	}
	if !a.includes(s.env.take("MINIO_OPTS")) {
		s.warn("MINIO_OPTS is ignored, because its flags are not on the command line; add $MINIO_OPTS to the command")
	}
	return nil
}

// includes reports whether the command line has each word of options. MinIO's systemd unit passes MINIO_OPTS as arguments, and
// removes their quotes.
func (a Arguments) includes(options string) bool {
	given := strings.Fields(a.line)
	for word := range strings.FieldsSeq(strings.NewReplacer(`"`, "", "'", "").Replace(options)) {
		if !slices.Contains(given, word) {
			return false
		}
	}
	return true
}

func (s *Server) dir() string { return s.Settings["data_dir"] }

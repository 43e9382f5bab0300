package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/cliflag"
	"github.com/partstore/partstore/internal/host/installed"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

const (
	envPrefix  = "PARTSTORE_"
	fileSuffix = "_file"
	configFlag = "config"
	configEnv  = envPrefix + "CONFIG"
)

// foreignEnv are variables under our prefix that are no settings.
var foreignEnv = []string{envPrefix + "ADMIN", envPrefix + "ADMIN_CA_FILE", tokenEnv, installed.CheckEnv}

// source is one place settings come from: what it is called, and the raw
// values it gives by key.
type source struct {
	name   string
	path   string // of a settings file
	values map[string]string

	suspicions map[string][]suspicion // by setting
}

// value is a setting with the text that won and where it came from.
type value struct {
	setting
	text   string // "" for none
	origin string

	fromFile     bool     // read from the file that key_file names
	file         string   // its path
	environ      []string // that it was resolved in
	settingsFile string   // that it was resolved with
	suspicions   []suspicion
}

// resolve finds the value of every setting: flags beat the environment, which
// beats the file, which beats the defaults. It returns all values it found
// together with everything wrong.
func resolve(flags *pflag.FlagSet, environ []string) ([]value, error) {
	path, _, err := cliflag.ExpandHome(settingsPath(flags, environ), homeOf(environ))
	if err != nil {
		return nil, unreadableFile{err}
	}
	file, errFile := fromFile(path)
	if errors.As(errFile, new(unreadableFile)) {
		return nil, errFile
	}
	values, err := resolveWith(flags, environ, file)
	return values, errors.Join(errFile, err)
}

// resolveWith is resolve for a settings file that has been read.
func resolveWith(flags *pflag.FlagSet, environ []string, file source) ([]value, error) {
	env, errEnv := fromEnviron(environ)
	sources, home := []source{fromFlags(flags), env, file}, homeOf(environ)

	errs := []error{errEnv}
	var values []value
	for _, s := range settings {
		v, err := s.resolve(sources, home)
		if v.environ, v.settingsFile = environ, file.path; s.key != provisionKey { // a document has its own syntax
			err = errors.Join(err, v.interpret(home))
		}
		errs = append(errs, err, v.takeMinIOEncryption())
		values = append(values, v)
	}
	values[0].suspicions = append(values[0].suspicions, file.suspicions[wholeFile]...)
	return values, errors.Join(errs...)
}

func homeOf(environ []string) (home string) {
	for _, pair := range environ {
		if dir, ok := strings.CutPrefix(pair, "HOME="); ok {
			home = dir
		}
	}
	return home
}

// resolve takes the setting from the first source that has it.
func (s setting) resolve(sources []source, home string) (value, error) {
	for _, src := range sources {
		text, given := src.values[s.key]
		if aliased, ok := src.values[s.alias]; ok {
			if given && text != aliased {
				return value{setting: s}, fmt.Errorf("%s: %s and %s are the same setting but have different values; set only one", src.name, s.key, s.alias)
			}
			text, given = aliased, true
		}
		path, inFile := src.values[s.key+fileSuffix]
		switch {
		case inFile && s.key == provisionKey:
			return s.provisionFile(src, home)
		case inFile && s.secret:
			v := value{setting: s, fromFile: true, suspicions: src.suspicions[s.key]}
			path, err := v.expandHome(path, home)
			if err != nil {
				return v, err
			}
			secret, err := textfile.Read(path)
			if err != nil {
				return value{setting: s}, fmt.Errorf("%s%s: %w", s.key, fileSuffix, err)
			}
			// The same twice does no harm: compose passes on what a shell exports.
			if given && text != secret {
				return value{setting: s}, fmt.Errorf("%s: both %s and %s%s are set to different values; set only one", src.name, s.key, s.key, fileSuffix)
			}
			if v.text, v.file, v.origin = secret, path, src.name+", from "+path; secret == "" {
				v.suspect(refuseNever, "%s is empty, so the setting is treated as unset", path)
			}
			return v, nil
		case given:
			return value{setting: s, text: text, origin: src.name, suspicions: src.suspicions[s.key]}, nil
		}
	}
	return value{setting: s, text: s.Get(&defaults), origin: "default"}, nil
}

// addSettingFlags gives a command a flag for every setting.
func addSettingFlags(flags *pflag.FlagSet) {
	flags.String(configFlag, "", "YAML `file` with settings (env: "+configEnv+")")
	for _, s := range settings {
		if s.secret {
			flags.String(flagName(s.key+fileSuffix), "", fmt.Sprintf("`path` of a file with the %s (env: %s, or the value itself in %s)",
				s.help, envName(s.key+fileSuffix), envName(s.key)))
			continue
		}
		help := fmt.Sprintf("%s (%s) (env: %s)", s.help, strings.TrimSuffix(s.kind+", "+s.within.Valid(), ", "), envName(s.key))
		if def := s.Get(&defaults); def != "" {
			help += fmt.Sprintf(" (default %s)", def)
		}
		flags.String(flagName(s.key), "", help)
		if s.alias != "" { // a flag of its own, so that resolve can refuse two different values
			flags.String(flagName(s.alias), "", "same as --"+flagName(s.key))
		}
		if s.kind == booleanKind {
			flags.Lookup(flagName(s.key)).NoOptDefVal = "true"
		}
	}
}

func fromFlags(flags *pflag.FlagSet) source {
	src := source{name: "flag", values: map[string]string{}}
	flags.Visit(func(f *pflag.Flag) {
		if f.Name != configFlag {
			src.values[strings.ReplaceAll(f.Name, "-", "_")] = f.Value.String()
		}
	})
	return src
}

// getenv returns the last value of a variable.
func getenv(environ []string, name string) (text string) {
	for _, pair := range environ {
		if rest, ok := strings.CutPrefix(pair, name+"="); ok {
			text = rest
		}
	}
	return text
}

// fromEnviron takes what begins with our prefix. An empty variable counts as
// unset: compose files cannot say it otherwise.
func fromEnviron(environ []string) (source, error) {
	src := source{name: "environment", values: map[string]string{}}
	known := map[string]string{configEnv: configEnv}
	for _, s := range settings {
		for _, name := range s.names() {
			known[envName(name)] = name
		}
	}
	var errs []error
	for _, pair := range environ {
		name, text, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(name, envPrefix) || slices.Contains(foreignEnv, name) || text == "" {
			continue
		}
		if key, ok := known[name]; ok {
			src.values[key] = text
		} else if !miniocompat.IsServiceVariable(pair) {
			errs = append(errs, fmt.Errorf("environment: unknown variable %q", name))
		}
	}
	return src, errors.Join(errs...)
}

// configure is resolve and build.
func configure(flags *pflag.FlagSet, environ []string) (serveConfig, error) {
	values, err := resolve(flags, environ)
	if err != nil {
		return serveConfig{}, err
	}
	return build(values)
}

// readSettings is configure without validation, for commands that must work on a data
// directory in which a node could not start.
func readSettings(flags *pflag.FlagSet, environ []string) (serveConfig, error) {
	values, err := resolve(flags, environ)
	if err != nil {
		return serveConfig{}, err
	}
	return assemble(values)
}

// build turns values into a configuration and reports everything wrong at once.
func build(values []value) (serveConfig, error) {
	c, err := assemble(values)
	unreadable := c.loadProvision()
	return c, errors.Join(err, unreadable, c.validate())
}

// assemble is build without a look at the whole.
func assemble(values []value) (serveConfig, error) {
	var c serveConfig
	var errs []error
	c.node.ShownSettings, c.node.OtherSettings = map[string]string{}, map[string]string{}
	c.node.SettingSources, c.node.SettingsOutOfRange = map[string]string{}, map[string]admin.OutOfRange{}
	for _, v := range values {
		c.recordOrigin(v)
		c.suspicions = append(c.suspicions, v.suspicions...)
		if v.key == "admin_token" && v.file != "" {
			c.node.AdminTokenFile = node.FollowTokenFile(fullPath(v.file), v.text)
		}
		if v.text == "" {
			continue
		}
		c.node.ShownSettings[v.key] = v.shown()
		c.noteRange(v)
		if v.key == provisionKey {
			c.provision = provisionSource{isPath: v.fromFile, environ: v.environ}
		}
		if err := v.Set(&c, v.text); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", v.key, err))
		}
	}
	dir, err := datadir.Locate(c.node.DataDir)
	c.node.DataDir = dir
	return c, errors.Join(append(errs, err)...)
}

func (c serveConfig) validate() error {
	_, refused := c.review()
	return errors.Join(refused, c.node.Validate(), checkSecrets(c.node))
}

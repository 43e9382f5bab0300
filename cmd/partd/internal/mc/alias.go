package mc

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/partstore/partstore/internal/terminal"
)

const (
	hostVariable = "MC_HOST_"
	// localAlias is the only built-in alias.
	localAlias = "local"
	localURL   = "http://localhost:9000"
)

// alias is a server and the key for it. Without a key, requests are anonymous.
type alias struct {
	URL          string `json:"url"`
	AccessKey    string `json:"accessKey"`
	SecretKey    string `json:"secretKey"`
	SessionToken string `json:"sessionToken,omitempty"`
	API          string `json:"api"`
	Path         string `json:"path"` // "off" puts the bucket into the host name
}

var aliasName = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9_-]*$`)

// definedAlias returns the alias that a variable or else the file defines, or nil.
func (s *session) definedAlias(name string) (_ *alias, err error) {
	if !aliasName.MatchString(name) {
		return nil, nil
	}
	if text := s.getenv(hostVariable + name); text != "" {
		a := parseHostVariable(text)
		if err := a.validate(); err != nil {
			return nil, fmt.Errorf("%s%s: %w", hostVariable, name, err)
		}
		return a, nil
	}
	if s.aliases == nil {
		if s.aliases, err = s.readAliases(); err != nil {
			return nil, err
		}
	}
	entry, ok := s.aliases.Aliases[name]
	if !ok {
		return nil, nil
	}
	a := &alias{}
	if err := json.Unmarshal(entry, a); err != nil {
		return nil, fmt.Errorf("alias %s: %w", name, err)
	}
	return a, nil
}

// findAlias is definedAlias, but also knows the built-in alias. In the server's container, that has the root key.
func (s *session) findAlias(name string) (*alias, error) {
	a, err := s.definedAlias(name)
	if a != nil || err != nil || name != localAlias {
		return a, err
	}
	for _, names := range [][2]string{{"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"}, {"MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"}} {
		if user, password := s.getenv(names[0]), s.getenv(names[1]); user != "" && password != "" {
			return &alias{URL: localURL, AccessKey: user, SecretKey: password}, nil
		}
	}
	return &alias{URL: localURL}, nil
}

// parseHostVariable reads SCHEME://[ACCESS_KEY:SECRET[:TOKEN]@]HOST. Nothing in it is percent-decoded.
func parseHostVariable(text string) *alias {
	scheme, rest, _ := strings.Cut(text, "://")
	at := strings.LastIndex(rest, "@")
	a := &alias{URL: scheme + "://" + rest[at+1:]}
	if at >= 0 {
		a.AccessKey, rest, _ = strings.Cut(rest[:at], ":")
		a.SecretKey, a.SessionToken, _ = strings.Cut(rest, ":")
	}
	return a
}

// validate also normalizes the URL. Its errors never show the URL, which may contain a secret.
func (a *alias) validate() error {
	u, err := url.Parse(a.URL)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "":
		return errors.New("the URL must begin with http:// or https:// and a host, as in http://minio:9000")
	case u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
		return errors.New("the URL must have only a scheme, a host and a port, as in http://minio:9000")
	case a.API != "" && !strings.EqualFold(a.API, "S3v4"):
		return fmt.Errorf("the API %q is not supported; use S3v4", a.API)
	case !slices.Contains([]string{"", "auto", "on", "off"}, a.Path):
		return fmt.Errorf("invalid path style %q; use auto, on or off", a.Path)
	}
	a.URL = u.Scheme + "://" + u.Host
	return nil
}

func aliasSet(s *session, flags flagSet) action {
	api, style := flags.string("api", ""), flags.string("path lookup", "auto")
	return func(ctx context.Context, operands []string) error {
		name := strings.TrimSuffix(operands[0], "/")
		if !aliasName.MatchString(name) {
			return errors.New("an alias must begin with a letter, and have only letters, digits, - and _")
		}
		given := slices.Concat(operands, make([]string, 3))
		a := alias{URL: given[1], AccessKey: given[2], SecretKey: given[3], API: cmp.Or(*api, given[4]), Path: strings.ToLower(*style)}
		if newer, ok := map[string]string{"dns": "off", "path": "on"}[a.Path]; ok { // the values of --lookup
			a.Path = newer
		}
		if err := a.validate(); err != nil {
			return err
		}
		if err := s.readKey([]*string{&a.AccessKey, &a.SecretKey}[min(len(operands), 4)-2:]); err != nil {
			return fmt.Errorf(`%w; for anonymous access, give "" ""`, err)
		}
		if (a.AccessKey == "") != (a.SecretKey == "") {
			return errors.New("give both an access key and a secret, or neither")
		}
		if a.API == "" { // scripts wait for the server with this command, or add --api to set an alias offline
			if err := s.checkAlias(ctx, a); err != nil {
				return fmt.Errorf("cannot use %s: %w", a.URL, err)
			}
		}
		a.API = "s3v4"
		err := s.changeAliases(func(aliases map[string]json.RawMessage) (err error) {
			aliases[name], err = json.Marshal(a)
			return err
		})
		if err != nil {
			return err
		}
		if s.getenv(hostVariable+name) != "" {
			s.warnf("%s%s is set, and overrides this alias", hostVariable, name)
		}
		s.printf(a.fields(name), "Added `%s` successfully.", name)
		return nil
	}
}

// readKey reads the parts of a key that are not on the command line from standard input.
func (s *session) readKey(missing []*string) error {
	if f, ok := s.Stdin.(*os.File); ok && len(missing) > 0 && terminal.IsTerminal(f) {
		return errors.New("give the access key and the secret as arguments, or as two lines in a pipe")
	}
	lines := bufio.NewScanner(io.LimitReader(s.Stdin, bufio.MaxScanTokenSize))
	for _, part := range missing {
		if lines.Scan() {
			*part = lines.Text()
		}
	}
	return lines.Err()
}

// checkAlias returns an error unless the server responds and knows the key, which needs no permissions.
func (s *session) checkAlias(ctx context.Context, a alias) error {
	a.Path = "on" // the bucket has no host name
	c, err := s.newClient(a)
	if err != nil {
		return err
	}
	_, err = c.GetBucketLocation(ctx, &s3.GetBucketLocationInput{Bucket: new("probe-" + strings.ToLower(rand.Text()))})
	if hasCode(err, "NoSuchBucket", "AccessDenied") {
		return nil
	}
	return explain(err)
}

// fields leaves out the secret, because the output of set-up scripts goes to logs.
func (a alias) fields(name string) fields {
	return fields{"alias": name, "URL": a.URL, "accessKey": a.AccessKey, "api": cmp.Or(a.API, "s3v4"), "path": cmp.Or(a.Path, "auto")}
}

func aliasList(s *session, _ flagSet) action {
	return func(_ context.Context, names []string) (err error) {
		if len(names) == 0 {
			if s.aliases, err = s.readAliases(); err != nil {
				return err
			}
			names = append(slices.Collect(maps.Keys(s.aliases.Aliases)), localAlias)
			for _, pair := range s.Environ {
				variable, value, _ := strings.Cut(pair, "=")
				if name, ok := strings.CutPrefix(variable, hostVariable); ok && value != "" && aliasName.MatchString(name) {
					names = append(names, name)
				}
			}
			slices.Sort(names)
		}
		for _, name := range slices.Compact(names) {
			a, err := s.findAlias(strings.TrimSuffix(name, "/"))
			if err != nil {
				return err
			}
			if a == nil {
				return unknownAlias(name)
			}
			f := a.fields(name)
			s.print(f, fmt.Sprintf("%s\n  URL       : %s\n  AccessKey : %s\n  API       : %s\n  Path      : %s\n", name, a.URL, a.AccessKey, f["api"], f["path"]))
		}
		return nil
	}
}

func aliasRemove(s *session, _ flagSet) action {
	return func(_ context.Context, operands []string) error {
		name := strings.TrimSuffix(operands[0], "/")
		err := s.changeAliases(func(aliases map[string]json.RawMessage) error {
			// Scripts remove the built-in aliases of MinIO's mc before they set their own.
			if aliases[name] == nil && !slices.Contains([]string{localAlias, "play", "s3", "gcs"}, name) {
				return fmt.Errorf("no alias %q is saved", name)
			}
			delete(aliases, name)
			return nil
		})
		if err == nil {
			s.printf(fields{"alias": name}, "No alias `%s` is saved any more.", name)
		}
		return err
	}
}

func unknownAlias(name string) error {
	return fmt.Errorf(`%q is not an alias; define it with "mc alias set" or %sALIAS`, name, hostVariable)
}

package released

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/internal/test/testtier"
)

// names are what scripts, files of settings and dashboards have of a release.
type names struct {
	Commands   map[string][]string `json:"commands"`   // their flags
	Settings   map[string]string   `json:"settings"`   // with a value that it takes
	Operations []string            `json:"operations"` // of both client APIs
	Routes     []string            `json:"routes"`     // of the operator API
}

// namesOf has the programs of a release say what they know, and its sources what they
// serve.
func namesOf(t *testing.T, r released.Release) names {
	t.Helper()
	p := programsOf(t, r)
	source, err := r.Source()
	if err != nil {
		t.Fatal(err)
	}
	n := names{Commands: map[string][]string{}, Settings: map[string]string{}, Operations: operationsOf(t, source)}
	n.Routes = routesOf(t, source)
	partload, err := r.Build("partload", nil)
	if err != nil {
		t.Fatal(err)
	}
	n.walk(t, partload, "partload")
	n.walk(t, p.partd, "partd")
	n.walk(t, p.partctl, "partctl")
	check := exec.CommandContext(t.Context(), p.partd, "config", "check")
	check.Env = []string{}
	out, _ := check.Output() // what is required is missing
	for _, m := range regexp.MustCompile(`(?m)^ *([a-z][a-z0-9_]*) +(\S.*?) +(default, .*|\S+) *$`).FindAllStringSubmatch(string(out), -1) {
		n.Settings[m[1]] = m[2]
	}
	return n
}

var route = regexp.MustCompile(`"([A-Z]+ /v1/[a-z/-]+)"`)

// routesOf are those of the operator API in the sources below a directory.
func routesOf(t *testing.T, source string) (all []string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(source, "node", "admin", "*.go")) // the pattern is good
	for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range route.FindAllStringSubmatch(string(b), -1) {
			all = append(all, m[1])
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// operationsOf returns the operations that have a handler, according to the sources below a
// directory. Tests in the packages of both APIs check these files against the routes.
func operationsOf(t *testing.T, source string) (all []string) {
	t.Helper()
	for _, api := range []string{"qingstor", "s3"} {
		b, err := os.ReadFile(filepath.Join(source, "node", "api", api, "testdata", "routes.txt"))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, strings.Split(strings.TrimSpace(string(b)), "\n")...)
	}
	return all
}

var (
	helpUsage   = regexp.MustCompile(`\nUsage:\n  ([a-z-]+(?: [a-z][a-z-]*)*)`)
	helpCommand = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*) +[A-Z]`)              // a name and its summary
	helpGroup   = regexp.MustCompile(`(?m)^  [A-Z].*: +([a-z-]+(?:, [a-z-]+)*)$`) // a task and its commands
	helpFlag    = regexp.MustCompile(`(?m)(?:^ +(?:-\w, )?|\(alias:\s+)(--[a-z][a-z-]*)`)
)

// help is what a command says of itself, and its flags. A program that does not know the
// command prints nothing, or in an earlier release tells of the one above.
func help(t *testing.T, program, command string) (text string, flags []string) {
	t.Helper()
	args := append(words(command)[1:], "--help")
	out, err := exec.CommandContext(t.Context(), program, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 2 { // the program has no such command
		return "", nil
	}
	if err != nil {
		t.Fatalf("%s --help: %v", command, err)
	}
	_, list, _ := strings.Cut(string(out), "\nFlags:\n")
	list, _, _ = strings.Cut(list, "\nGlobal Flags:\n") // those of the program
	flags = []string{}
	for _, m := range helpFlag.FindAllStringSubmatch(list, -1) {
		flags = append(flags, m[1])
	}
	return string(out), flags
}

// understood returns the flags of a command, which may have another name by now, and
// whether today's program knows it.
func understood(t *testing.T, command string) (flags []string, ok bool) {
	t.Helper()
	text, flags := help(t, filepath.Join(filepath.Dir(today.partd), words(command)[0]), command)
	return flags, describes(text, command)
}

// describes reports whether a help text is that of the command, and not of one above it.
func describes(text, command string) bool {
	usage := helpUsage.FindStringSubmatch(text)
	return usage != nil && len(words(usage[1])) >= len(words(command)) // "partd mc ready" has a fixed argument
}

// walk notes a command and all below it.
func (n names) walk(t *testing.T, program, command string) {
	t.Helper()
	text, flags := help(t, program, command)
	if !describes(text, command) {
		return // a usage line or an example that only looks like a command
	}
	n.Commands[command] = flags
	_, below, _ := strings.Cut(text, "\nUsage:\n")
	below, _, _ = strings.Cut(below, "\nFlags:\n")
	for _, m := range slices.Concat(helpCommand.FindAllStringSubmatch(below, -1), helpGroup.FindAllStringSubmatch(below, -1)) {
		for name := range strings.SplitSeq(m[1], ", ") {
			if name != "help" && name != "completion" {
				n.walk(t, program, command+" "+name)
			}
		}
	}
}

// values are for settings that have none by themselves.
var values = map[string]string{
	"access_key_id": "root", "secret_access_key": "sixteen bytes or more", "cluster_secret": "sixteen bytes or more", "admin_token": "sixteen bytes or more", "sealing_keys": sealingKeys,
	"name": "node1", "data_dir": "/", "access_log_path": "/access.log", "store_dirs": "/a,/b", "advertise": "node1.example", "seeds": "node1:7072,node2:7072",
	"bootstrap_expect": "3", "max_upload_age": "24h", "trusted_proxies": "10.0.0.1", "base_domains": "example.com", "custom_domains": "example.com", "fetch_hosts": "example.com",
	"provision": "{buckets: {reports: }}", "buckets": "photos", "cors_origins": "https://app.example.com", "registry_cache": "64MiB",
	"console_url": "https://console.example.com", "s3_url": "https://s3.example.com",
	"website_domains": "sites.example.net", "website_url": "https://sites.example.net",
	"primary_sealing_key": kmsKey, "scrub_period": "30d", "max_upload_idle": "24h",
	"vault_address": "https://127.0.0.1:8200", "vault_namespace": "team", "vault_auth_mount": "login", "vault_approle_id": "id", "vault_kubernetes_role": "role",
}

// vaultLogins are groups of settings that exclude each other.
var vaultLogins = [][]string{
	{"vault_token_file"},
	{"vault_approle_id", "vault_approle_secret_file", "vault_auth_mount"},
	{"vault_kubernetes_role", "vault_kubernetes_token_file"},
}

// namesFile lists the names of the last release.
const namesFile = "testdata/names-11.json"

func readNames(t *testing.T) (n names) {
	t.Helper()
	b, err := os.ReadFile(namesFile)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &n); err != nil || len(n.Commands) < 50 || len(n.Settings) < 35 || len(n.Operations) < 50 || len(n.Routes) < 25 {
		t.Fatalf("%d commands, %d settings, %d operations, %d routes: %v", len(n.Commands), len(n.Settings), len(n.Operations), len(n.Routes), err)
	}
	return n
}

// removed lists the commands and flags of the last release that the changelog replaces.
var removed = []string{
	"partctl member promote", "partctl member demote", "partctl member replace", "partctl member leave",
	"partctl raft", "partctl raft transfer", "partctl sim --stores", "partctl top --dialect", "partctl trace --dialect",
	"partd repair --new-store", "partload --dialect", "partload clean --dialect", "partload verify --dialect",
}

// Apart from those, what the last release is called with is still understood: every command and flag, every
// setting, in the environment, and every operation of a client.
func TestNamesOfTheLastReleaseStay(t *testing.T) {
	testtier.Gate(t)
	if *update == 0 { // otherwise it must finish first, because the directory tests read its file
		t.Parallel()
	}
	all := releases(t)
	last := all[len(all)-1]
	if want := fmt.Sprintf("testdata/names-%d.json", last.Version); namesFile != want {
		t.Fatalf("namesFile is %s, want %s", namesFile, want)
	}
	if *update == last.Version {
		var b bytes.Buffer
		e := json.NewEncoder(&b)
		e.SetEscapeHTML(false)
		e.SetIndent("", "\t")
		if err := errors.Join(e.Encode(namesOf(t, last)), os.WriteFile(namesFile, b.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	was := readNames(t)
	operations := operationsOf(t, filepath.Join("..", ".."))
	for _, o := range was.Operations {
		if !slices.Contains(operations, o) {
			t.Errorf("%s is gone", o)
		}
	}
	var gone []string
	for command, flags := range was.Commands {
		now, known := understood(t, command)
		if !known {
			gone = append(gone, command)
			continue
		}
		for _, flag := range flags {
			if !slices.Contains(now, flag) {
				gone = append(gone, command+" "+flag)
			}
		}
	}
	if slices.Sort(gone); !slices.Equal(gone, slices.Sorted(slices.Values(removed))) {
		t.Errorf("gone are %q, want only %q", gone, removed)
	}
	for _, login := range vaultLogins {
		acceptSettings(t, was.Settings, login)
	}
}

func acceptSettings(t *testing.T, settings map[string]string, vaultLogin []string) {
	t.Helper()
	check := exec.CommandContext(t.Context(), today.partd, "config", "check")
	check.Env = []string{}
	dir, values := t.TempDir(), maps.Clone(values)
	values["client_tls_cert"], values["client_tls_key"] = testcert.New(t, time.Hour).Write(t, dir)
	values["backup_dir"], values["admin_tokens_file"] = dir, filepath.Join(dir, "tokens")
	if err := os.WriteFile(values["admin_tokens_file"], []byte("scraper metrics sixteen-bytes-or-more\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	values["vault_ca_file"] = values["client_tls_cert"]
	secret := filepath.Join(dir, "secret")
	values["vault_token_file"], values["vault_approle_secret_file"], values["vault_kubernetes_token_file"] = secret, secret, secret
	if err := os.WriteFile(secret, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for setting, value := range settings {
		if slices.Contains(slices.Concat(vaultLogins...), setting) && !slices.Contains(vaultLogin, setting) {
			continue
		}
		if value == "-" {
			value = values[setting]
		}
		if setting == "admin_local_access" && value == "auto" { // removed on purpose; see the changelog
			value = "restricted"
		}
		if value == "" {
			t.Errorf("no value to try %s with", setting)
		}
		check.Env = append(check.Env, "PARTSTORE_"+strings.ToUpper(setting)+"="+value)
	}
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("partd config check: %v\n%s", err, out)
	}
}

// serveRoutes asks the operator API for every route of a release, without parameters: what
// needs some is refused, and the rest harms no test.
func (c *cluster) serveRoutes(routes []string) {
	c.T.Helper()
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		req, err := http.NewRequestWithContext(c.T.Context(), method, c.AdminURL(1)+path, nil)
		c.Must(err)
		resp, err := c.HTTP.Do(req)
		c.Must(err)
		var b []byte
		if resp.StatusCode != http.StatusOK { // else it may have no end
			b, err = io.ReadAll(resp.Body)
		}
		c.Must(errors.Join(err, resp.Body.Close()))
		if strings.Contains(string(b), "no route "+route) {
			c.T.Errorf("%s is gone: %s", route, b)
		}
	}
}

var metric = regexp.MustCompile(`(?m)^# TYPE (partstore_\w+) \w+$`)

// metrics are the names of all that the nodes export, with their types.
func (c *cluster) metrics() []string {
	c.T.Helper()
	found := map[string]bool{}
	for i := 1; i <= c.Count(); i++ {
		ctx, cancel := context.WithTimeout(c.T.Context(), requestTimeout)
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.AdminURL(i)+"/metrics", nil)
		c.Must(err)
		resp, err := c.HTTP.Do(req)
		c.Must(err)
		b, err := io.ReadAll(resp.Body)
		c.Must(err)
		_ = resp.Body.Close() // all of it was read
		cancel()
		for _, m := range metric.FindAllString(string(b), -1) {
			found[m] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// changing are fields of partctl's answers whose values may be others tomorrow; their
// names and types may not.
var changing = []string{
	"arriving", "capacity_bytes", "chunks", "dir", "free_bytes", "freed", "heal", "healing_nodes", "leaving", "rebuilds", "scrub",
	"serial", "slots", "volume", "work",
}

// occasional are fields that are present only at some moments, or on some hosts.
var occasional = []string{"freeing", "limited_by", "narrow_parts", "rebuilds", "serial", "work"}

// lacks says what of a JSON value of before is not in the one of now, whatever that
// has besides. Items of lists are compared in order. Without values, only names and
// types count.
func lacks(at string, was, is any, namesOnly bool) (missing []string) {
	switch was := was.(type) {
	case map[string]any:
		is, ok := is.(map[string]any)
		if !ok {
			return []string{at + " is no object any more"}
		}
		for name, value := range was {
			if now, ok := is[name]; ok {
				missing = append(missing, lacks(at+"."+name, value, now, namesOnly || slices.Contains(changing, name))...)
			} else if !slices.Contains(occasional, name) {
				missing = append(missing, at+"."+name+" is gone")
			}
		}
	case []any:
		is, ok := is.([]any)
		if !ok || !namesOnly && len(is) < len(was) {
			return []string{fmt.Sprintf("%s has other items: %v, were %v", at, is, was)}
		}
		for i := range min(len(is), len(was)) {
			missing = append(missing, lacks(fmt.Sprintf("%s[%d]", at, i), was[i], is[i], namesOnly)...)
		}
	default:
		if was != nil && is != nil && fmt.Sprintf("%T", was) != fmt.Sprintf("%T", is) || !namesOnly && was != is {
			missing = append(missing, fmt.Sprintf("%s is %v, was %v", at, is, was))
		}
	}
	return missing
}

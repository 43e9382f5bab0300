package lint

import (
	"flag"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// apiDir holds the API of each release in COMMIT.txt. To add a release, or to regenerate a file
// after a change to the format, run:
//
//	scripts/go test ./tests/lint -run TestReleasedAPI -update COMMIT
//
// Releases under the module's first path, "partstore", such as b77476f, have no listing.
const apiDir = "testdata/api"

var updateAPI = flag.String("update", "", "write the API of this released `commit` to "+apiDir)

// changingConstants may have another value than in a release. Their types must stay the same.
var changingConstants = map[string]string{
	"metadata.Known":            "the newest cluster version, which rises with each new format",
	"node/admin.MaxDriveChunks": "the most chunks that a drive was tested with, which may rise",
	"node/policy.NumActions":    "the number of actions, which rises when one is appended",
}

// releasedBreaks are lines of 5c8c48c that 130f66e8 contradicts. Both are released, so restoring
// one would break the other. Do not add a change that has not been released.
var releasedBreaks = []string{
	"_.SlotBytes.Add method(_.Layout)", // now takes groups and a tally
	"metadata.MaxParts value 10000000", // the limit was raised
	`node/front.TLSRequired value "This port speaks TLS: use https:// instead of http://."`, // reworded
}

func TestReleasedAPIIsKept(t *testing.T) {
	testtier.Gate(t)
	if *updateAPI != "" {
		writeAPI(t, *updateAPI)
	}
	sources(t) // read them, so that "go test" does not use a cached result after they change
	prefix, packages := importablePackages(t, root)
	for file, release := range releasedAPIs(t) {
		if breaks := apiBreaks(prefix, packages, release); len(breaks) > 0 {
			const limit = 40
			t.Errorf("%d incompatible changes to the released API in %s. Restore the declarations, and add new ones beside them. At most %d are shown:\n%s",
				len(breaks), file, limit, strings.Join(breaks[:min(len(breaks), limit)], "\n"))
		}
	}
}

// releasedAPIs returns the lines of each file in apiDir.
func releasedAPIs(t *testing.T) map[string][]string {
	t.Helper()
	files, err := filepath.Glob(apiDir + "/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no API listing in %s: %v", apiDir, err)
	}
	releases := map[string][]string{}
	for _, file := range files {
		releases[file] = readList(t, file)
	}
	return releases
}

// apiBreaks describes the incompatible changes since a release. Removed declarations come first,
// because a removed alias also changes every signature that uses it.
func apiBreaks(module string, packages []*types.Package, release []string) []string {
	current := listAPI(module, packages, release)
	now := map[string][]string{}
	for _, line := range current.sorted() {
		now[subject(line)] = append(now[subject(line)], strings.TrimPrefix(line, subject(line)+" "))
	}
	var removed, changed []string
	for _, line := range current.missing(release) {
		switch name := subject(line); {
		case changingConstants[name] != "" && strings.HasPrefix(line, name+" value "):
		case slices.Contains(releasedBreaks, line):
		case now[name] == nil:
			removed = append(removed, "removed: "+line)
		default:
			changed = append(changed, "changed: "+line+"\n    now: "+name+" "+strings.Join(now[name], ", "))
		}
	}
	return append(removed, changed...)
}

// writeAPI lists the API of a commit from the Git history.
func writeAPI(t *testing.T, commit string) {
	t.Helper()
	dir, archive := t.TempDir(), filepath.Join(t.TempDir(), "source.tar")
	output(t, root, "git", "archive", "--output", archive, commit)
	output(t, dir, "tar", "-x", "-f", archive)
	prefix, packages := importablePackages(t, dir)
	text := strings.Join(listAPI(prefix, packages, nil).sorted(), "\n") + "\n"
	if err := os.WriteFile(filepath.Join(apiDir, commit+".txt"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// importablePackages compiles the packages that other modules can import from the module in dir.
// It leaves out those under tests/. It also returns the module path, with a trailing slash.
func importablePackages(t *testing.T, dir string) (prefix string, packages []*types.Package) {
	t.Helper()
	prefix = strings.TrimSpace(output(t, dir, "go", "list", "-m")) + "/"
	paths := strings.Fields(output(t, dir, "go", "list", "-f", `{{if and .GoFiles (ne .Name "main")}}{{.ImportPath}}{{end}}`, "./..."))
	paths = slices.DeleteFunc(paths, func(path string) bool {
		return isInternal(path) || strings.HasPrefix(path, prefix+"tests/")
	})
	exports := map[string]string{}
	for line := range strings.Lines(output(t, dir, "go", append([]string{"list", "-export", "-f", "{{.ImportPath}}={{.Export}}"}, paths...)...)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		exports[path] = file
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, path := range paths {
		p, err := compiled.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
	return prefix, packages
}

// output runs a command in dir and returns its standard output.
func output(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, args[0], err, &stderr)
	}
	return string(out)
}

package lint

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

// apiPackages translate requests. Every rule about objects belongs to object.Service.
var apiPackages = []string{"node/api/s3", "node/api/qingstor"}

// registryReads are the only registry methods that an API package may use. Object lookups are
// not among them, because the service authorizes the row that it returns.
var registryReads = []string{"Bucket", "BucketPermissions", "Buckets", "Domains", "Objects", "Parts", "Setting", "Upload", "UploadOpen", "Uploads", "Usage"}

func TestAPIsWriteThroughTheObjectService(t *testing.T) {
	testtier.Gate(t)
	c := newRegistryCheck(t)
	for _, dir := range apiPackages {
		var files []*ast.File
		for _, s := range sources(t) {
			if s.dir == dir && !s.test {
				files = append(files, c.parse(t, root+"/"+s.path, nil))
			}
		}
		if len(files) == 0 {
			t.Errorf("%s has no source files", dir)
		}
		for _, use := range c.forbidden(t, files...) {
			t.Errorf("%s: %s bypasses the rules of object.Service", c.fset.Position(use.Pos()), use.Name)
		}
	}

	// The check follows types, so an alias, a method value or a new interface does not hide a write.
	var found []string
	for _, use := range c.forbidden(t, c.parse(t, "example.go", `package example
import ("context"; "`+module+`metadata"; "`+module+`node/object")
type wrapper struct{ *metadata.Raft }
type narrow interface{ DeleteObject(context.Context, string, string) error }
func _(w wrapper, n narrow, s *object.Service) {
	_, _, _ = w.PutObject, n.DeleteObject, w.Object
	_, _, _ = w.Objects, s.BindDomain, s.Stat
}`)) {
		found = append(found, use.Name)
	}
	if want := []string{"PutObject", "DeleteObject", "Object"}; !slices.Equal(found, want) {
		t.Errorf("the check found %v in the example, want %v", found, want)
	}
}

// registryCheck type-checks source files against the compiled packages that they import.
type registryCheck struct {
	fset     *token.FileSet
	importer types.Importer
}

func newRegistryCheck(t *testing.T) registryCheck {
	t.Helper()
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}}={{.Export}}"}
	for _, dir := range apiPackages {
		args = append(args, module+dir)
	}
	list := exec.CommandContext(t.Context(), "go", args...)
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		exports[path] = file
	}
	fset := token.NewFileSet()
	return registryCheck{fset, importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })}
}

func (c registryCheck) parse(t *testing.T, path string, text any) *ast.File {
	t.Helper()
	f, err := parser.ParseFile(c.fset, path, text, 0)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (c registryCheck) pointerTo(t *testing.T, dir, name string) types.Type {
	t.Helper()
	p, err := c.importer.Import(module + dir)
	if err != nil {
		t.Fatal(err)
	}
	return types.NewPointer(p.Scope().Lookup(name).Type())
}

// forbidden returns the uses of methods that an API package must not use, in source order. A
// method is the registry's if it takes a context, and metadata.Raft has one of its name and type.
func (c registryCheck) forbidden(t *testing.T, files ...*ast.File) (uses []*ast.Ident) {
	t.Helper()
	info := types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
	if _, err := (&types.Config{Importer: c.importer}).Check("checked", c.fset, files, &info); err != nil {
		t.Fatal(err)
	}
	registry, service := types.NewMethodSet(c.pointerTo(t, "metadata", "Raft")), c.pointerTo(t, "node/object", "Service")
	for expr, selection := range info.Selections {
		method, ok := selection.Obj().(*types.Func)
		if !ok || method.Signature().Params().Len() == 0 || method.Signature().Params().At(0).Type().String() != "context.Context" {
			continue
		}
		if types.Identical(method.Signature().Recv().Type(), service) {
			continue
		}
		same := registry.Lookup(method.Pkg(), method.Name())
		if same != nil && types.Identical(same.Obj().Type(), method.Type()) && !slices.Contains(registryReads, method.Name()) {
			uses = append(uses, expr.Sel)
		}
	}
	slices.SortFunc(uses, func(a, b *ast.Ident) int { return int(a.Pos() - b.Pos()) })
	return uses
}

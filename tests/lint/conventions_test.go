package lint

import (
	"go/ast"
	"regexp"
	"testing"

	"github.com/partstore/partstore/internal/test/testtier"
)

func TestEveryPackageSaysWhatItKeepsTrue(t *testing.T) {
	testtier.Gate(t)
	documented := map[string]bool{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		documented[s.dir] = documented[s.dir] || s.file.Doc != nil
	}
	for dir, ok := range documented {
		if !ok {
			t.Errorf("%s: no package comment", dir)
		}
	}
}

// badNames are names of packages and files that tell nothing.
var badNames = regexp.MustCompile(`(^|/)(utils?|common|helpers?|misc|types|consts?|constants)(_test)?(\.go|/)`)

func TestFilesAreNamedForTheirStory(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		if badNames.MatchString(s.path) {
			t.Errorf("%s: the name tells nothing", s.path)
		}
	}
}

var unfinished = regexp.MustCompile(`\b(TODO|FIXME|XXX|HACK)\b`)

func TestCommentsMarkNoUnfinishedWork(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		for _, comment := range s.file.Comments {
			if marker := unfinished.FindString(comment.Text()); marker != "" {
				t.Errorf("%s: %s in a comment; do the work, or open an issue", s.path, marker)
			}
		}
	}
}

func TestNothingRunsBeforeMain(t *testing.T) {
	testtier.Gate(t)
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv == nil && f.Name.Name == "init" {
				t.Errorf("%s: func init", s.path)
			}
		}
	}
}

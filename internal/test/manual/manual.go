// Package manual reads the pages under docs, so that tests can run their commands and check their links.
package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Section is a heading and what follows it, up to the next heading of any level.
type Section struct {
	Ref    string // such as "guides/drives.md#replace-a-drive"
	Prose  string // everything outside code blocks
	Blocks []Block
}

// Block is a fenced code block, without the indentation of its list item.
type Block struct {
	Step     int // the number of the last list item before it; 0 if there is none
	Language string
	Text     string
}

var (
	heading  = regexp.MustCompile(`^#+ (.*)`)
	item     = regexp.MustCompile(`^(\d+)\. `)
	fence    = regexp.MustCompile("^( *)```(\\w*)\\s*$")
	unlinked = regexp.MustCompile(`[^\pL\d_ -]`)
)

// Parse splits a page into sections. Their anchors are those that GitHub generates.
func Parse(page, text string) []Section {
	var (
		sections = []Section{{Ref: page}}
		seen     = map[string]int{}
		open     *Block
		indent   string
		step     int
	)
	for line := range strings.Lines(text) {
		s, f := &sections[len(sections)-1], fence.FindStringSubmatch(line)
		switch h := heading.FindStringSubmatch(line); {
		case open != nil && f != nil:
			s.Blocks, open = append(s.Blocks, *open), nil
		case open != nil:
			open.Text += strings.TrimPrefix(line, indent)
		case f != nil:
			open, indent = &Block{Step: step, Language: f[2]}, f[1]
		case h != nil:
			anchor := strings.ReplaceAll(unlinked.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")
			if seen[anchor]++; seen[anchor] > 1 {
				anchor += "-" + strconv.Itoa(seen[anchor]-1)
			}
			sections, step = append(sections, Section{Ref: page + "#" + anchor, Prose: line}), 0
		default:
			if m := item.FindStringSubmatch(line); m != nil {
				step, _ = strconv.Atoi(m[1]) // only digits match
			}
			s.Prose += line
		}
	}
	return sections
}

// Read returns a section of a page under docs, which ref names as "guides/drives.md#replace-a-drive".
// With steps, it has only the blocks of those list items, and each of them must have one.
func Read(t testing.TB, ref string, steps ...int) Section {
	t.Helper()
	page, _, _ := strings.Cut(ref, "#")
	sections := Parse(page, readPage(t, page))
	i := slices.IndexFunc(sections, func(s Section) bool { return s.Ref == ref })
	if i < 0 {
		t.Fatalf("docs/%s: no such heading", ref)
	}
	s := sections[i]
	for _, step := range steps {
		if !slices.ContainsFunc(s.Blocks, func(b Block) bool { return b.Step == step }) {
			t.Fatalf("docs/%s: step %d has no code block", ref, step)
		}
	}
	if len(steps) > 0 {
		s.Blocks = slices.DeleteFunc(s.Blocks, func(b Block) bool { return !slices.Contains(steps, b.Step) })
	}
	return s
}

// readPage looks for the docs directory in the working directory and above it.
func readPage(t testing.TB, page string) string {
	t.Helper()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; ; dir = filepath.Dir(dir) {
		text, err := os.ReadFile(filepath.Join(dir, "docs", page))
		if err == nil {
			return string(text)
		}
		if dir == filepath.Dir(dir) {
			t.Fatalf("docs/%s does not exist", page)
		}
	}
}

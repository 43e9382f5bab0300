package nextboot

import (
	"io/fs"
	"os"
	"path"
	"strings"
)

// machine reads the files of a machine by their absolute paths.
type machine struct{ root fs.FS }

func thisMachine() machine { return machine{os.DirFS("/")} }

func relative(name string) string { return strings.TrimPrefix(name, "/") }

func (m machine) read(name string) (string, error) {
	b, err := fs.ReadFile(m.root, relative(name))
	return string(b), err
}

// text returns "" for a file that cannot be read.
func (m machine) text(name string) string {
	text, _ := m.read(name)
	return text
}

func (m machine) exists(name string) bool {
	_, err := fs.Lstat(m.root, relative(name))
	return err == nil
}

func (m machine) glob(pattern string) []string {
	names, _ := fs.Glob(m.root, relative(pattern)) // the patterns are valid
	for i := range names {
		names[i] = "/" + names[i]
	}
	return names
}

// maxLinks is the number of symbolic links that Linux follows in one path.
const maxLinks = 40

// resolve follows symbolic links. Unlike vfs.Resolve, it also follows one whose target is missing or hidden by the sandbox.
func (m machine) resolve(name string) string {
	resolved := "/"
	for links := 0; name != ""; {
		var element string
		element, name, _ = strings.Cut(name, "/")
		next := path.Join(resolved, element)
		target, err := fs.ReadLink(m.root, relative(next))
		if err != nil || links == maxLinks {
			resolved = next
			continue
		}
		if path.IsAbs(target) {
			resolved = "/"
		}
		name = target + "/" + name
		links++
	}
	return resolved
}

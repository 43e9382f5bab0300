package manifest

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/partstore/partstore/internal/textfile"
)

// Source has the files and environment variables that a document refers to. Its errors do not
// repeat the name, which may be a misplaced secret.
type Source interface {
	File(path string) (string, error)
	Env(name string) string
}

// Local is the Source of this process.
type Local struct {
	Dir    string // where relative paths start
	Getenv func(name string) string
}

// File implements Source.
func (l Local) File(path string) (string, error) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(l.Dir, path)
	}
	return ReadFile(path, MaxFileSize)
}

// Env implements Source.
func (l Local) Env(name string) string { return l.Getenv(name) }

// ReadFile reads a text file of at most limit bytes. The error does not repeat the path.
func ReadFile(path string, limit int) (text string, err error) {
	f, err := os.Open(path)
	if err == nil {
		defer f.Close()
		text, err = read(f, limit)
	}
	if cause := new(fs.PathError); errors.As(err, &cause) {
		err = cause.Err
	}
	return text, err
}

func read(r io.Reader, limit int) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return "", err
	}
	if len(b) > limit {
		return "", fmt.Errorf("the file is larger than %d KiB", limit>>10)
	}
	return textfile.Decode(b)
}

// Attachments is a Source that can be sent to another machine along with the document.
type Attachments struct {
	Files, Variables map[string]string
}

// File implements Source.
func (a Attachments) File(path string) (string, error) {
	text, ok := a.Files[path]
	if !ok {
		return "", errors.New("the file is not in the request")
	}
	return text, nil
}

// Env implements Source.
func (a Attachments) Env(name string) string { return a.Variables[name] }

// Attach parses a document, and returns everything that it reads from src.
func Attach(text string, src Source) (Attachments, error) {
	r := recorder{src, Attachments{map[string]string{}, map[string]string{}}}
	_, err := Parse(text, r)
	return r.read, err
}

type recorder struct {
	src  Source
	read Attachments
}

func (r recorder) File(path string) (text string, err error) {
	r.read.Files[path], err = r.src.File(path)
	return r.read.Files[path], err
}

func (r recorder) Env(name string) string {
	r.read.Variables[name] = r.src.Env(name)
	return r.read.Variables[name]
}

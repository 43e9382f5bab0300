// Package tokenfile follows a file that holds a bearer token. While the file is unusable, the last good token stays
// in effect. No error contains the file's contents.
package tokenfile

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/tick"
)

const (
	minTokenBytes = 16
	maxFileBytes  = 4096
	watchInterval = time.Second
)

// File is safe for concurrent use.
type File struct {
	path    string
	limit   int64
	reading sync.Mutex
	state   atomic.Pointer[state]
}

type state struct {
	token string
	fault string
}

// Follow follows the file from which token was read. That token is exempt from the limits on a new one. Follow
// returns nil unless path is a regular file, because a pipe can be read only once.
func Follow(path, token string) *File {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	f := &File{path: path, limit: max(maxFileBytes, info.Size())}
	f.state.Store(&state{token: token})
	return f
}

// Path returns the path of the file.
func (f *File) Path() string { return f.path }

// Token reads the file and returns the token in effect. It does not wait for another caller's read, so a file
// system that hangs blocks only one caller.
func (f *File) Token() string {
	if f.reading.TryLock() {
		defer f.reading.Unlock()
		previous := f.state.Load().token
		if token, err := f.read(previous); err != nil {
			f.state.Store(&state{token: previous, fault: err.Error()})
		} else {
			f.state.Store(&state{token: token})
		}
	}
	return f.state.Load().token
}

// Fault says why the last read kept the previous token. It is "" if the file was usable, or if f is nil.
func (f *File) Fault() string {
	if f == nil {
		return ""
	}
	return f.state.Load().fault
}

// read resolves the path each time, because Kubernetes updates a Secret by swapping a symbolic link.
func (f *File) read(previous string) (string, error) {
	switch info, err := os.Stat(f.path); {
	case err != nil:
		return "", err
	case !info.Mode().IsRegular():
		return "", fmt.Errorf("%s is not a regular file", f.path)
	case info.Size() > f.limit:
		return "", fmt.Errorf("%s is larger than %d bytes", f.path, f.limit)
	}
	token, err := textfile.Read(f.path)
	switch {
	case err != nil || token == previous:
		return token, err
	case token == "":
		return "", fmt.Errorf("%s is empty", f.path)
	case len(token) < minTokenBytes:
		return "", fmt.Errorf("the token in %s is shorter than %d bytes", f.path, minTokenBytes)
	case strings.ContainsFunc(token, func(r rune) bool { return r < ' ' || r == '\x7f' }): // no client could send it
		return "", fmt.Errorf("%s has several lines or a control character", f.path)
	}
	return token, nil
}

// Watch reads the file every second and logs its changes, until ctx is done.
func (f *File) Watch(ctx context.Context, log *slog.Logger) error {
	logged := state{token: f.Token()}
	return tick.Every(ctx, watchInterval, func() error {
		now := state{token: f.Token(), fault: f.Fault()}
		switch {
		case now == logged:
		case now.fault != "":
			log.Warn("cannot reload the admin token; the previous one stays valid", "err", now.fault)
		default:
			log.Info("reloaded the admin token", "file", f.path)
		}
		logged = now
		return nil
	})
}

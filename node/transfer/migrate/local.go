package migrate

import (
	"context"
	"errors"

	"github.com/partstore/partstore/metadata"
)

// ErrSourceFreed means that the source's files are being deleted as they are copied, so that a version that it lacks
// may exist only here.
var ErrSourceFreed = errors.New("some of MinIO's files have been freed, so --delete would remove the only copies of their objects")

// ErrNoSpace is the error of Local.Reserve for a copy that does not fit.
var ErrNoSpace = errors.New(`the remaining free space is kept for clients; see "partctl migrate volume"`)

// Local describes a source whose files are on the drive that receives the copies. All fields are required.
type Local struct {
	Target string
	// Reserve holds space for one copy until release is called. Its error becomes the problem of the migration.
	Reserve func(size int64) (release func(), err error)
	// Suspended reports whether to leave the copying to callers of CopyStub.
	Suspended func() bool
	// Freed reports whether a target reads these files, and some of them have been deleted.
	Freed func(ctx context.Context, target string) (bool, error)
}

func (l *Local) reserve(target string, size int64) (release func(), err error) {
	if l == nil || target != l.Target {
		return func() {}, nil
	}
	return l.Reserve(size)
}

func (l *Local) suspends(target string) bool { return l != nil && target == l.Target && l.Suspended() }

func (l *Local) hasFreed(ctx context.Context, target string) (bool, error) {
	if l == nil {
		return false, nil
	}
	return l.Freed(ctx, target)
}

// CopyStub copies one stub now. Like the migration itself, it records a failure that is due to this version in the
// stub, and returns any other.
func (m *Migrator) CopyStub(ctx context.Context, q metadata.MigrationRequest, stub metadata.Object) error {
	j := &job{m: m, MigrationRequest: q}
	return j.copy(ctx, metadata.Stub{Object: stub})
}

// CopyAgain replaces the data of a version that was copied before.
func (m *Migrator) CopyAgain(ctx context.Context, q metadata.MigrationRequest, o metadata.Object) error {
	return m.carryOut(ctx, &transfer{Migrator: m, job: q, again: true, stub: o})
}

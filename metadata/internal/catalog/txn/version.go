package txn

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// Version counts what the programs of a cluster have learned to read: commands,
// values in them, rows, files, messages. The cluster has one version, in its rows.
// What is newer than that reaches no log, no disk and no other node, for a member may
// run a program that cannot read it. The leader raises the version once every member
// knows the next one; it never falls.
type Version uint8

// The versions. docs/design/formats.md names the commit that closed each: from then on
// nothing may be added to it.
const (
	Version1 Version = 1 // whatever says nothing else
	Version2 Version = 2 // RaiseVersion
	Version3 Version = 3 // AddGroups
	Version4 Version = 4 // CloseClass
	Version5 Version = 5 // AccessKey.Configured
	Version6 Version = 6 // RepairHurry
	Version7 Version = 7 // the archive
	Version8 Version = 8 // replica checkpoints
	Version9 Version = 9 // a moving slot keeps its first holder

	// Known is the newest version that this program knows.
	Known = Version9

	// Never is what a command needs whose kind nobody gave a version.
	Never Version = 255
)

// Needs says that what is coded must not reach a member that does not know v: a new
// value or field in a command of an old kind.
func Needs(c *codec.Coder, v Version) { c.Needs = max(c.Needs, uint8(v)) }

// NeedsForPolicy keeps a policy with a condition key of Version8 from members that cannot parse it.
func NeedsForPolicy(c *codec.Coder, document []byte) {
	if !c.Decoding && bytes.Contains(bytes.ToLower(document), []byte(`"aws:groups"`)) {
		Needs(c, Version8)
	}
}

var (
	// ErrNotYet reports something that some members of the cluster do not know yet.
	ErrNotYet = errors.New("every node must be upgraded first")

	// ErrNewer reports a registry of which this program cannot read something, though
	// all of it is sound: a newer program wrote it. The copy is good, for that program.
	ErrNewer = errors.New("the registry needs a newer release")
)

// FormatOf is the format of the rows of a version. The first had two.
func FormatOf(v Version) uint8 { return uint8(v) + RestFormat - 1 }

// Version is that of the rows.
func (m *Meta) Version() Version { return Version(max(m.Format, RestFormat) - RestFormat + 1) }

// Require returns ErrNotYet if a cluster at version now lacks v.
func Require(now, v Version) error {
	if now < v {
		return fmt.Errorf("%w: this needs a finished upgrade; see partctl upgrade status", ErrNotYet)
	}
	return nil
}

// NewerError makes ErrNewer of an error that means it.
func NewerError(err error) error {
	if !errors.Is(err, codec.ErrMalformed) || errors.Is(err, disk.ErrDamaged) || errors.Is(err, ErrNewer) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNewer, err)
}

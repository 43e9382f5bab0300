package txn

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
	"github.com/partstore/partstore/metadata/internal/disk"
)

// Version is a cluster version. It determines which commands, fields, database rows, files and messages the nodes
// may write. The cluster has one version, which is stored in the registry.
//
// Nothing that belongs to a newer version may be written to the log or to disk, or be sent to another node,
// because some member may run a binary that cannot read it. The leader raises the version once every member
// supports the next one. The version never decreases.
type Version uint8

// These are the cluster versions, each with an example of what it added. docs/design/formats.md lists the formats
// of each version. Once that page names the last Git commit of a version, the version is frozen, and no format may
// be added to it.
const (
	Version1 Version = 1 // the original formats
	Version2 Version = 2 // the RaiseVersion command
	Version3 Version = 3 // the AddGroups command
	Version4 Version = 4 // the CloseClass command
	Version5 Version = 5 // the field AccessKey.Configured
	Version6 Version = 6 // the priority setting for drains and re-encoding (RepairHurry)
	Version7 Version = 7 // versioning, object lock and quotas
	Version8 Version = 8 // the checkpoints with which a replica bucket tracks the history of its source
	Version9 Version = 9 // a slot that is reassigned repeatedly keeps a record of the drive that first held it

	Version10 Version = 10 // the commands that merge a source's changes into a bucket
	Version11 Version = 11 // the formats of release 0.7
	Version12 Version = 12 // the formats of release 0.8

	// Known is the newest version that this binary supports.
	Known = Version12

	// Never is higher than any real version. If a developer adds a kind of command and forgets to assign it a
	// version, the command requires Never, and so cannot be proposed.
	Never Version = 255
)

// Needs records that the value that c is encoding or decoding requires cluster version v. Call it when a later
// version adds a field or a value to an existing kind of command. A command that uses the addition is then refused
// until the cluster has reached v.
func Needs(c *codec.Coder, v Version) { c.Needs = max(c.Needs, uint8(v)) }

// NeedsForPolicy requires Version8 for a policy document that uses the condition key aws:groups, which older
// binaries cannot parse.
func NeedsForPolicy(c *codec.Coder, document []byte) {
	if !c.Decoding && bytes.Contains(bytes.ToLower(document), []byte(`"aws:groups"`)) {
		Needs(c, Version8)
	}
}

var (
	// ErrNotYet means that an operation needs a newer version than the cluster has.
	ErrNotYet = errors.New("every node must be upgraded first")

	// ErrNewer means that the registry contains data that a newer binary wrote and this binary cannot read. The
	// data is not damaged, and the newer binary can still use it.
	ErrNewer = errors.New("the registry needs a newer release")
)

// FormatOf returns the number of the database format that belongs to a cluster version. The registry stores only
// this number, in Meta.Format, and derives the cluster version from it. Both format 3 and format 4 (RestFormat)
// belong to Version1, for which FormatOf returns 4. Each later version has one format, whose number is one higher
// than the previous one.
func FormatOf(v Version) uint8 { return uint8(v) + RestFormat - 1 }

// Version returns the cluster version, which is derived from m.Format; see FormatOf.
func (m *Meta) Version() Version { return Version(max(m.Format, RestFormat) - RestFormat + 1) }

// Require returns ErrNotYet if `now`, the current cluster version, is lower than v.
func Require(now, v Version) error {
	if now < v {
		return fmt.Errorf("%w: this needs a finished upgrade; see partctl upgrade status", ErrNotYet)
	}
	return nil
}

// NewerError wraps err in ErrNewer if err reports data that cannot be decoded although it is not damaged. Such
// data is assumed to come from a newer binary. NewerError returns other errors unchanged.
func NewerError(err error) error {
	if !errors.Is(err, codec.ErrMalformed) || errors.Is(err, disk.ErrDamaged) || errors.Is(err, ErrNewer) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrNewer, err)
}

package catalog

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
	Version3 Version = 3 // addGroups
	Version4 Version = 4 // closeClass
	Version5 Version = 5 // AccessKey.Configured
	Version6 Version = 6 // RepairHurry
	Version7 Version = 7 // the archive
	Version8 Version = 8 // open for new formats

	// Known is the newest version that this program knows.
	Known = Version8

	// never is what a command needs whose kind nobody gave a version.
	never Version = 255
)

// needs says that what is coded must not reach a member that does not know v: a new
// value or field in a command of an old kind.
func needs(c *codec.Coder, v Version) { c.Needs = max(c.Needs, uint8(v)) }

// needsForPolicy keeps a policy with a condition key of Version8 from members that cannot parse it.
func needsForPolicy(c *codec.Coder, document []byte) {
	if !c.Decoding && bytes.Contains(bytes.ToLower(document), []byte(`"aws:groups"`)) {
		needs(c, Version8)
	}
}

var (
	// ErrNotYet reports something that some members of the cluster do not know yet.
	ErrNotYet = errors.New("every node must be upgraded first")

	// ErrNewer reports a registry of which this program cannot read something, though
	// all of it is sound: a newer program wrote it. The copy is good, for that program.
	ErrNewer = errors.New("the registry needs a newer release")
)

// RaiseVersion raises the version of the cluster, if the membership is still that of
// which every member has pledged.
type RaiseVersion struct {
	To      Version
	Members uint64 // version of the membership
}

func (*RaiseVersion) kind() commandKind { return kindRaiseVersion }
func (x *RaiseVersion) code(c *codec.Coder) {
	c.Byte((*uint8)(&x.To))
	c.Uint(&x.Members)
}

func (x *RaiseVersion) apply(m *Machine) (Result, error) {
	var members uint64
	if _, err := m.get(wishesKey(), func(c *codec.Coder) { c.Uint(&members) }); err != nil {
		return Result{}, err
	}
	if members != x.Members {
		return refuse(ErrMembersChanged), nil
	}
	if x.To > Known {
		return Result{}, fmt.Errorf("%w: the cluster is moving to version %d, but this release supports only up to %d", ErrNewer, x.To, Known)
	}
	before := m.meta.version()
	m.meta.format = max(m.meta.format, formatOf(x.To))
	if before < Version7 && x.To >= Version7 {
		return Result{}, m.stepIndex() // which completes the index of a new or small cluster
	}
	return Result{}, nil
}

// formatOf is the format of the rows of a version. The first had two.
func formatOf(v Version) uint8 { return uint8(v) + restFormat - 1 }

// version is that of the rows.
func (m *meta) version() Version { return Version(max(m.format, restFormat) - restFormat + 1) }

// Require returns ErrNotYet if a cluster at version now lacks v.
func Require(now, v Version) error {
	if now < v {
		return fmt.Errorf("%w: this needs cluster version %d, but the cluster is at version %d", ErrNotYet, v, now)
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

package catalog

import (
	"time"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// putOutcome is what applying a PUT added to its object. A repeat of the command brings all the
// rest, so the rowDone need not hold the key and the headers for a day.
type putOutcome struct {
	seq      uint64 // 0 in an unversioned bucket, and then modified and hasID are not set
	modified time.Time
	hasID    bool   // false for the null version
	changed  uint64 // 0 unless the bucket is replicated
}

func (p *putOutcome) code(c *codec.Coder) {
	needs(c, Version7)
	if c.Uint(&p.seq); p.seq != 0 {
		c.Time(&p.modified)
		c.Bool(&p.hasID)
	}
	if c.Decoding && len(c.Buf) == 0 || !c.Decoding && p.changed == 0 {
		return
	}
	if c.Uint(&p.changed); p.changed == 0 {
		c.Fail("a change number is present but zero")
	}
}

// donePut returns the rowDone of a PUT that created o. A lock depends on the bucket's settings and
// on registry time, so a locked object is stored whole.
func (m *Machine) donePut(wish [16]byte, o *Object) doneRow {
	if m.meta.version() < Version7 || o.Lock != (Lock{}) {
		return doneRow{wish: wish, object: o}
	}
	return doneRow{wish: wish, put: &putOutcome{seq: o.Seq, modified: o.Modified, hasID: o.VersionID != "", changed: o.Changed}}
}

// object returns the object that x created.
func (p *putOutcome) object(x *putObject) *Object {
	o := x.object()
	o.Lock, o.Changed = Lock{}, p.changed
	if p.seq != 0 {
		o.Seq, o.Modified = p.seq, p.modified
	}
	if p.hasID {
		o.VersionID = newVersionID(p.seq, x.ID)
	}
	return &o
}

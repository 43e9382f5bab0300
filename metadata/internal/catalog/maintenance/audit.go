package maintenance

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Limits of an AuditResult.
const (
	MaxAuditProblems    = 10 // of each kind
	MaxAuditProblemSize = 512
)

// AuditResult is what the row check found in the rows at one log index. It is also the value of the
// RowAudit, which exists only in a registry that has once failed an audit.
type AuditResult struct {
	Index         uint64
	Problems      []string // some of the primary rows that contradict each other
	IndexProblems []string // some of the rows that Reindex would correct
	Unsafe        bool     // it is in doubt which chunks are in use, so none may be deleted
}

// Failed reports whether the audit found any problem.
func (a AuditResult) Failed() bool { return len(a.Problems)+len(a.IndexProblems) > 0 }

func (a *AuditResult) Code(c *codec.Coder) {
	c.Uint(&a.Index)
	access.CodeStrings(c, &a.Problems, MaxAuditProblems, MaxAuditProblemSize)
	access.CodeStrings(c, &a.IndexProblems, MaxAuditProblems, MaxAuditProblemSize)
	c.Bool(&a.Unsafe)
}

func AuditKey() []byte { return []byte{txn.RowAudit} }

// RecordAudit stores the result of an audit, unless that of a later one is stored.
type RecordAudit struct{ Result AuditResult }

func (*RecordAudit) CommandKind() txn.Kind { return txn.KindRecordAudit }
func (x *RecordAudit) Code(c *codec.Coder) { x.Result.Code(c) }

func (x *RecordAudit) Apply(m *objects.Machine) (txn.Result, error) {
	var stored AuditResult
	if _, err := m.Get(AuditKey(), stored.Code); err != nil || stored.Index > x.Result.Index {
		return txn.Result{}, err
	}
	return txn.Result{}, m.Put(AuditKey(), x.Result.Code)
}

// RecordAudit stores the result of an audit for all nodes. The leader calls it automatically.
func (r *Catalog) RecordAudit(ctx context.Context, result AuditResult) error {
	return r.db.Do(ctx, &RecordAudit{result})
}

// RecordedAudit returns what RecordAudit has stored in this node's copy, which may lag. It is zero if
// no audit has ever failed.
func (r *Catalog) RecordedAudit() (result AuditResult, err error) {
	if err := r.db.Replica.InService(); err != nil {
		return result, err
	}
	_, err = txn.LocalRow(r.db.Replica, AuditKey(), result.Code)
	return result, err
}

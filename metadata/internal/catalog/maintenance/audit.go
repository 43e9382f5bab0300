package maintenance

import (
	"context"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// These are the limits on an AuditResult.
const (
	MaxAuditProblems    = 10 // the length of Problems, and of IndexProblems
	MaxAuditProblemSize = 512
)

// AuditResult is the result of an audit. An audit checks that the registry's rows (its key-value pairs) are
// consistent with each other, and that the secondary index matches the rows from which it is derived. The field
// Index is unrelated to the secondary index: it is the Raft log index at which the rows were checked.
//
// The registry stores only the latest result, and stores none until an audit has failed.
type AuditResult struct {
	Index         uint64
	Problems      []string // a sample of the inconsistencies outside the secondary index
	IndexProblems []string // a sample of the errors in the secondary index, which rebuilding it with Reindex would fix
	Unsafe        bool     // the rows do not reliably show which chunks are in use, so no chunk may be deleted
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

// RecordAudit is the command that stores the result of an audit. It does nothing if a result for a later log index
// is stored.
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

// RecordedAudit returns the stored audit result from this node's copy of the registry, which may lag. The result
// is zero if no audit has ever failed.
func (r *Catalog) RecordedAudit() (result AuditResult, err error) {
	if err := r.db.Replica.InService(); err != nil {
		return result, err
	}
	_, err = txn.LocalRow(r.db.Replica, AuditKey(), result.Code)
	return result, err
}

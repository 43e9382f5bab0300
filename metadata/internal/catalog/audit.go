package catalog

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// Limits of an AuditResult.
const (
	maxAuditProblems    = 10 // of each kind
	maxAuditProblemSize = 512
)

// AuditResult is what the row check found in the rows at one log index. It is also the value of the
// rowAudit, which exists only in a registry that has once failed an audit.
type AuditResult struct {
	Index         uint64
	Problems      []string // some of the primary rows that contradict each other
	IndexProblems []string // some of the rows that Reindex would correct
	Unsafe        bool     // it is in doubt which chunks are in use, so none may be deleted
}

// Failed reports whether the audit found any problem.
func (a AuditResult) Failed() bool { return len(a.Problems)+len(a.IndexProblems) > 0 }

func (a *AuditResult) code(c *codec.Coder) {
	c.Uint(&a.Index)
	codeStrings(c, &a.Problems, maxAuditProblems, maxAuditProblemSize)
	codeStrings(c, &a.IndexProblems, maxAuditProblems, maxAuditProblemSize)
	c.Bool(&a.Unsafe)
}

// Audit returns the digest of a snapshot's rows and checks them, in one scan if they agree. It calls
// pace after every stretch of work, with how long that took.
func Audit(rows pebble.Reader, pace func(took time.Duration) error) (digest [32]byte, result AuditResult, err error) {
	const stretch = 256 << 10 // bytes of rows
	at, err := ReadPosition(rows)
	if err != nil {
		return digest, result, err
	}
	read, since := 0, time.Now()
	source := func(prefix []byte, visit func(key, value []byte) error) error {
		return scan(rows, prefix, func(key, value []byte) error {
			if read += len(key) + len(value); read >= stretch {
				if err := pace(time.Since(since)); err != nil {
					return err
				}
				read, since = 0, time.Now()
			}
			return visit(key, value)
		})
	}
	hash := newRowHash()
	k, err := checker{source: source, index: at.Index, visit: hash.add, lenient: true}.run()
	if err != nil {
		return digest, result, err
	}
	return hash.sum(), AuditResult{at.Index, shorten(k.problems), shorten(k.indexProblems), k.unsafe || len(k.indexProblems) > 0}, nil
}

// shorten makes problems fit an AuditResult.
func shorten(problems []string) []string {
	problems = slices.Clone(problems[:min(len(problems), maxAuditProblems)])
	for i, p := range problems {
		if len(p) > maxAuditProblemSize {
			const gap, half = "...", (maxAuditProblemSize - 3) / 2 // a long key is in the middle
			problems[i] = strings.ToValidUTF8(p[:half]+gap+p[len(p)-half:], "")
		}
	}
	return problems
}

func auditKey() []byte { return []byte{rowAudit} }

// recordAudit stores the result of an audit, unless that of a later one is stored.
type recordAudit struct{ Result AuditResult }

func (*recordAudit) kind() commandKind     { return kindRecordAudit }
func (x *recordAudit) code(c *codec.Coder) { x.Result.code(c) }

func (x *recordAudit) apply(m *Machine) (Result, error) {
	var stored AuditResult
	if _, err := m.get(auditKey(), stored.code); err != nil || stored.Index > x.Result.Index {
		return Result{}, err
	}
	return Result{}, m.put(auditKey(), x.Result.code)
}

// RecordAudit stores the result of an audit for all nodes. The leader calls it automatically.
func (r *Catalog) RecordAudit(ctx context.Context, result AuditResult) error {
	return r.do(ctx, &recordAudit{result})
}

// RecordedAudit returns what RecordAudit has stored in this node's copy, which may lag. It is zero if
// no audit has ever failed.
func (r *Catalog) RecordedAudit() (result AuditResult, err error) {
	if err := r.replica.InService(); err != nil {
		return result, err
	}
	_, err = localRow(r.replica, auditKey(), result.code)
	return result, err
}

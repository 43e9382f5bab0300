package report

import (
	"errors"
	"fmt"
	"time"
)

// Kinds of findings. Each one is a broken promise of the store.
const (
	WrongBytes  = "wrong_bytes"
	LostPart    = "lost_part"
	False404    = "false_404"
	FalseHit    = "false_hit"
	LostObject  = "lost_object"
	ForeignPart = "foreign_part"
	CutBody     = "cut_body"
	StaleRead   = "stale_read"
	StaleList   = "stale_list"
	SkippedKey  = "skipped_key"
	Duplicate   = "duplicate"
)

// Kinds lists all kinds of findings.
func Kinds() []string {
	return []string{WrongBytes, LostPart, False404, FalseHit, LostObject, ForeignPart, CutBody, StaleRead, StaleList, SkippedKey, Duplicate}
}

// Finding is one broken promise, with what it takes to look into it.
type Finding struct {
	Kind      string    `json:"kind"`
	Time      time.Time `json:"time"`
	Operation string    `json:"operation"`
	Endpoint  string    `json:"endpoint"`
	RequestID string    `json:"request_id,omitempty"`
	Key       string    `json:"key"`
	UploadID  string    `json:"upload_id,omitempty"`
	Detail    string    `json:"detail"`
}

func (f Finding) String() string {
	what := f.Key
	if f.UploadID != "" {
		what += fmt.Sprintf(" upload %q", f.UploadID)
	}
	return fmt.Sprintf("%s in %s of %s at %s, request %s: %s", f.Kind, f.Operation, what, f.Endpoint, f.RequestID, f.Detail)
}

// maxDetails bounds how many findings are kept in full; all are counted.
const maxDetails = 100

// Found is the findings of a run or a verification.
type Found struct {
	Findings       map[string]int64 `json:"findings"`
	FindingDetails []Finding        `json:"finding_details"`
}

// NothingFound has a count of 0 for each kind.
func NothingFound() Found {
	f := Found{Findings: map[string]int64{}}
	for _, kind := range Kinds() {
		f.Findings[kind] = 0
	}
	return f
}

// Note adds a finding.
func (f *Found) Note(one Finding) { f.add(Found{map[string]int64{one.Kind: 1}, []Finding{one}}) }

func (f *Found) add(other Found) {
	for kind, n := range other.Findings {
		f.Findings[kind] += n
	}
	f.FindingDetails = append(f.FindingDetails, other.FindingDetails...)
	f.FindingDetails = f.FindingDetails[:min(len(f.FindingDetails), maxDetails)]
}

// Harm is all findings in three classes.
type Harm struct {
	Lost     int64 `json:"lost"`
	Wrong    int64 `json:"wrong"`
	False404 int64 `json:"false_404"`
}

// Harm sorts the findings into their classes.
func (f Found) Harm() (h Harm) {
	for kind, n := range f.Findings {
		switch kind {
		case LostPart, LostObject:
			h.Lost += n
		case False404:
			h.False404 += n
		default:
			h.Wrong += n
		}
	}
	return h
}

// Err names the findings, or is nil.
func (f Found) Err() error {
	var errs []error
	for _, kind := range Kinds() {
		if n := f.Findings[kind]; n > 0 {
			errs = append(errs, fmt.Errorf("%d × %s", n, kind))
		}
	}
	return errors.Join(errs...)
}

// Verification is the outcome of holding a store against a ledger.
type Verification struct {
	Acknowledged int64 `json:"acknowledged"` // writes
	Verified     int64 `json:"verified"`     // of them, the last of their key, upload or part: right through every node
	Listed       int64 `json:"only_listed"`  // of the verified, parts of open uploads: their bytes were not read
	Superseded   int64 `json:"superseded"`   // of the acknowledged, those that later writes replaced
	Ambiguous    int64 `json:"ambiguous"`    // other writes, whose outcome is unknown
	Harm
	Unreadable int64  `json:"unreadable"`                   // keys, uploads and listings that some node did not answer for
	Why        string `json:"unreadable_because,omitempty"` // of the first
	Nodes      int    `json:"nodes"`
	Bytes      int64  `json:"bytes"` // read and compared
	Found
}

// Err says why the store has not passed, or is nil.
func (v *Verification) Err() error {
	if v.Unreadable > 0 {
		return errors.Join(v.Found.Err(), fmt.Errorf("%d × unreadable, the first: %s", v.Unreadable, v.Why))
	}
	return v.Found.Err()
}

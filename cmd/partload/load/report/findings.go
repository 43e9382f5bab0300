package report

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Kinds of findings. Each is a violation of one of the store's guarantees.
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

// meanings explains each kind of finding.
var meanings = map[string]string{
	WrongBytes:  "The store returned wrong bytes, a wrong length or a wrong ETag",
	LostPart:    "An acknowledged part was lost",
	False404:    "The store returned 404 for an object or upload that must exist",
	FalseHit:    "The store returned an object or upload that must not exist",
	LostObject:  "An acknowledged object was lost",
	ForeignPart: "An upload listed a part that was never sent to it",
	CutBody:     "A download was truncated repeatedly",
	StaleRead:   "The store returned an object that had been overwritten",
	StaleList:   "A listing had a deleted key or an old size",
	SkippedKey:  "A listing omitted a key",
	Duplicate:   "A listing repeated or misordered an entry",
}

// Finding is one violation, with the details needed to investigate it.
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

// maxDetails limits how many findings are kept in full; all are counted.
const maxDetails = 100

// Found holds the findings of a run or a verification.
type Found struct {
	Findings       map[string]int64 `json:"findings"`
	FindingDetails []Finding        `json:"finding_details"`
}

// NothingFound returns a Found with a count of 0 for each kind.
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

// Harm counts the findings in three classes.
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

// Err returns an error that lists the findings, or nil if there are none.
func (f Found) Err() error {
	var errs []error
	for _, kind := range Kinds() {
		if n := f.Findings[kind]; n > 0 {
			errs = append(errs, fmt.Errorf("%d × %s", n, kind))
		}
	}
	return errors.Join(errs...)
}

// Verification is the result of comparing a store with a ledger.
type Verification struct {
	Acknowledged int64 `json:"acknowledged"` // acknowledged writes
	Verified     int64 `json:"verified"`     // latest writes of a key, upload or part that every node confirmed
	Listed       int64 `json:"only_listed"`  // verified parts of open uploads, whose data was not read
	Objects      int64 `json:"objects_read"` // of the verified writes, those whose data was read
	Absent       int64 `json:"deletes"`      // of the verified writes, the deletes of objects
	Superseded   int64 `json:"superseded"`   // acknowledged writes that later writes replaced
	Ambiguous    int64 `json:"ambiguous"`    // other writes, whose outcome is unknown
	Harm
	Unreadable int64    `json:"unreadable"`                   // keys, uploads and listings that some node failed to return
	Why        string   `json:"unreadable_because,omitempty"` // the first error counted in Unreadable
	Elsewhere  []string `json:"other_stores,omitempty"`       // the endpoints of skipped runs; see ElsewhereError
	Nodes      int      `json:"nodes"`
	Bytes      int64    `json:"bytes"` // read and compared
	Found

	Requests Operation `json:"-"` // all requests of the verification, for its summary
}

// Err returns the reason why the verification failed, or nil.
func (v *Verification) Err() error {
	err := errors.Join(v.Found.Err(), ElsewhereError(v.Elsewhere))
	if v.Unreadable > 0 {
		return errors.Join(err, fmt.Errorf("%d × unreadable, the first: %s", v.Unreadable, v.Why))
	}
	return err
}

// ElsewhereError explains why runs that used these endpoints were skipped. It returns nil for none.
func ElsewhereError(endpoints []string) error {
	if endpoints == nil {
		return nil
	}
	return fmt.Errorf("--endpoint has none of the data that was written to %s, so it is another store or has lost all of it; "+
		"without --endpoint, each run's own are used", strings.Join(endpoints, " and "))
}

package metadata

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/test/history"
)

// This file implements the clients of the simulated cluster (see world). They record their operations for the
// linearizability check.
//
// subjects holds the few subjects that the clients currently work on. A subject is an object key with a few
// uploads. Operations on different keys are independent, so each subject is replaced before its history becomes
// expensive to check.
type subjects struct {
	recorder  *history.Recorder
	versioned versionedBuckets

	mu     sync.Mutex
	number int
	open   []*subject
	asked  int
}

type subject struct {
	key     string
	uploads []layout.UploadID
	left    int                    // the number of operations until the subject is replaced
	ended   int                    // the number of writes with an unknown outcome
	etag    atomic.Pointer[string] // the ETag of the object that was last read or written, or nil
}

const (
	subjectsAtOnce = 5
	subjectUploads = 4
	subjectParts   = 3
	subjectLength  = 50 // the maximum number of operations per subject
	subjectUnknown = 4  // the maximum number of writes with an unknown outcome per subject
)

// pick returns a subject and one of its uploads. It returns a zero ID if the caller should create a new upload.
func (s *subjects) pick(rng *rand.Rand) (*subject, layout.UploadID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open = slices.DeleteFunc(s.open, func(x *subject) bool { return x.left <= 0 || x.ended >= subjectUnknown })
	for len(s.open) < subjectsAtOnce {
		s.number++
		s.open = append(s.open, &subject{key: fmt.Sprintf("key %d", s.number), left: subjectLength})
	}
	s.asked++
	x := s.open[rng.IntN(len(s.open))]
	x.left--
	if n := len(x.uploads); n == 0 || n < subjectUploads && rng.IntN(30) == 0 {
		return x, layout.UploadID{}
	}
	return x, x.uploads[len(x.uploads)-1-rng.IntN(min(len(x.uploads), 2))]
}

func (s *subjects) opened(x *subject, id layout.UploadID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x.uploads = append(x.uploads, id)
}

func (s *subjects) unknown(x *subject) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x.ended++
}

// client sends random operations until ctx ends. place selects which of the running processes it uses.
func (w *world) client(ctx context.Context, s *subjects, place int, seed uint64, think time.Duration) {
	rng := rand.New(rand.NewPCG(w.seed, seed))
	c := s.recorder.Client()
	for ctx.Err() == nil {
		all := w.running()
		if len(all) == 0 {
			time.Sleep(think)
			continue
		}
		switch p := all[place%len(all)]; {
		case p.incarnation.Load() == 0:
		case rng.IntN(3) == 0:
			w.askVersioned(ctx, c, s.versioned.pick(), p, rng)
		default:
			w.ask(ctx, c, s, p, rng)
		}
		time.Sleep(time.Duration(rng.Int64N(int64(think))))
	}
}

// ask performs one random operation and records its result. If the process crashed during the call, the outcome is
// recorded as unknown.
func (w *world) ask(ctx context.Context, c *history.Client, s *subjects, p *process, rng *rand.Rand) {
	x, id := s.pick(rng)
	ref := UploadRef{Bucket: "b", Key: x.key, ID: id}
	in := history.Input{Key: x.key, Upload: id.String()}
	var call func() (history.Output, error)
	switch n := rng.IntN(40); {
	case id == layout.UploadID{}:
		ref.ID = layout.NewUploadID()
		in = history.Input{Kind: history.Initiate, Key: x.key}
		call = func() (history.Output, error) {
			err := p.CreateUpload(ctx, Upload{UploadRef: ref, Created: time.Now()})
			return history.Output{Upload: ref.ID.String()}, err
		}
	case n < 10:
		part := p.part(layout.PartNumber(rng.IntN(subjectParts)))
		in.Kind, in.Parts = history.PutPart, []history.Part{historyPart(part)}
		call = func() (history.Output, error) {
			return history.Output{ETag: in.Parts[0].ETag}, p.CommitPart(ctx, ref, part)
		}
	case n < 15:
		in.Kind = history.ListParts
		call = func() (history.Output, error) {
			page, err := p.Parts(ctx, ref, -1, 100)
			return history.Output{Parts: historyParts(page.Parts, true)}, err
		}
	case n < 17:
		complete := CompleteUpload{UploadRef: ref}
		in.Kind = history.Complete
		for n := range layout.PartNumber(subjectParts) {
			if rng.IntN(2) == 0 || n == subjectParts-1 && len(complete.Parts) == 0 {
				complete.Parts = append(complete.Parts, CompletePart{Number: n})
				in.Parts = append(in.Parts, history.Part{Number: int(n)})
			}
		}
		call = func() (history.Output, error) {
			o, err := p.CompleteUpload(ctx, complete)
			return history.Output{ETag: o.ETag}, err
		}
	case n < 18:
		in.Kind = history.Abort
		call = func() (history.Output, error) { return history.Output{}, p.AbortUpload(ctx, ref) }
	case n < 22:
		part := p.part(0)
		in = history.Input{Kind: history.PutObject, Key: x.key, Parts: []history.Part{historyPart(part)}}
		put := PutObject{Bucket: "b", Key: x.key, ID: layout.NewUploadID(), Part: part}
		if etag := x.etag.Load(); etag != nil && rng.IntN(2) == 0 {
			in.IfETag, put.If = *etag, Condition{Kind: IfETag, ETag: *etag}
		} else if rng.IntN(2) == 0 {
			in.IfAbsent, put.If = true, Condition{Kind: IfAbsent}
		}
		call = func() (history.Output, error) {
			o, err := p.PutObject(ctx, put)
			return history.Output{ETag: o.ETag}, err
		}
	case n < 27:
		in = history.Input{Kind: history.GetObject, Key: x.key}
		call = func() (history.Output, error) {
			o, parts, err := p.ObjectParts(ctx, "b", x.key)
			return history.Output{ETag: o.ETag, Size: o.Size, Parts: historyParts(parts, false)}, err
		}
	case n < 28:
		in = history.Input{Kind: history.DeleteObject, Key: x.key}
		call = func() (history.Output, error) { return history.Output{}, p.DeleteObject(ctx, "b", x.key) }
	case n < 30:
		w.askUnknown(ctx, p, x.key, rng)
		return
	case n < 32:
		w.askReencode(ctx, p, ref)
		return
	default:
		in.Kind = history.FindUpload
		find := p.Upload
		stale := n < 36
		if stale {
			find = p.UploadOpen
		}
		call = func() (history.Output, error) {
			_, err := find(ctx, ref)
			if stale && err == nil {
				err = ErrUnavailable // a positive result of UploadOpen may be stale, so record the outcome as unknown
			}
			return history.Output{}, err
		}
	}
	pending := c.Begin(in)
	out, err := call()
	out.Outcome = w.outcomeOf(in.Kind, err)
	if p.dead.Load() {
		out = history.Output{}
	}
	if out.Outcome == history.Unknown && !in.Kind.Reads() {
		s.unknown(x)
	}
	pending.End(out)
	if out.Outcome == history.OK && (in.Kind == history.PutObject || in.Kind == history.GetObject) {
		x.etag.Store(&out.ETag)
	}
	if in.Kind == history.Initiate && out.Outcome == history.OK {
		s.opened(x, ref.ID)
	}
}

// askUnknown checks that an upload that was never created is not found and accepts no parts.
func (w *world) askUnknown(ctx context.Context, p *process, key string, rng *rand.Rand) {
	find := p.Upload
	if rng.IntN(2) == 0 {
		find = p.UploadOpen
	}
	_, err := find(ctx, UploadRef{Bucket: "b", Key: key, ID: layout.NewUploadID()})
	if !errors.Is(err, ErrUploadNotFound) && !errors.Is(err, ErrUnavailable) {
		w.t.Errorf("seed %d: an upload that never was: %v", w.seed, err)
	}
	if err := p.CommitPart(ctx, UploadRef{Bucket: "b", Key: key, ID: layout.NewUploadID()}, p.part(1)); !errors.Is(err, ErrUploadNotFound) &&
		!errors.Is(err, ErrAttemptFenced) && !errors.Is(err, ErrUnavailable) {
		w.t.Errorf("seed %d: a part of an upload that never was: %v", w.seed, err)
	}
}

// askReencode re-encodes those parts of an open upload that were written with a smaller scheme. That must not
// change the result of any other operation.
func (w *world) askReencode(ctx context.Context, p *process, ref UploadRef) {
	page, err := p.Parts(ctx, ref, -1, 100)
	if err != nil {
		return
	}
	for _, part := range page.Parts {
		if !part.Layout.NarrowIn(layout.Purpose{Scheme: layout.Scheme{Data: 4, Parity: 2}}) {
			continue
		}
		err := p.Widen(ctx, WidenedPart{
			PartRef: PartRef{Upload: ref.ID, Number: part.Number, Attempt: part.Layout.Attempt},
			Layout:  testPart(part.Number, part.Layout.Size, p.part(part.Number).Layout.Attempt).Layout,
		})
		if err != nil && !errors.Is(err, ErrPartChanged) && !errors.Is(err, ErrAttemptFenced) && !errors.Is(err, ErrUnavailable) {
			w.t.Errorf("seed %d: widening: %v", w.seed, err)
		}
	}
}

func (w *world) outcomeOf(k history.Kind, err error) history.Outcome {
	switch {
	case err == nil:
		return history.OK
	case errors.Is(err, ErrUnavailable):
		return history.Unknown
	case errors.Is(err, ErrUploadNotFound), errors.Is(err, ErrObjectNotFound), errors.Is(err, ErrVersionNotFound):
		return history.NotFound
	case errors.Is(err, ErrObjectLocked):
		return history.Locked
	case errors.Is(err, ErrQuotaExceeded):
		return history.OverQuota
	case errors.Is(err, ErrPartNotFound), errors.Is(err, ErrPrecondition):
		return history.Refused
	case errors.Is(err, ErrNotYet):
		// The node replaces a wiped node, and has not applied the cluster version yet.
		return history.Unknown
	case errors.Is(err, ErrAttemptFenced):
		// The upload attempt expired, or its node has restarted. The operation had no effect, which the outcome
		// Unknown allows.
		return history.Unknown
	}
	w.t.Errorf("seed %d: %s: %v", w.seed, k, err)
	return history.Unknown
}

// part returns a part with a new attempt ID. Every third part uses a smaller scheme.
func (p *process) part(n layout.PartNumber) Part {
	sequence := p.sequence.Add(1)
	shape := testPart
	if sequence%3 == 0 {
		shape = narrowPart
	}
	return shape(n, MinPartSize, layout.NewAttemptID(layout.Incarnation(p.incarnation.Load()), p.Now(), sequence))
}

func historyPart(p Part) history.Part {
	return history.Part{Number: int(p.Number), Size: p.Size, ETag: hex.EncodeToString(p.ETag[:])}
}

func historyParts(parts []Part, numbered bool) (told []history.Part) {
	for _, p := range parts {
		h := historyPart(p)
		if !numbered {
			h.Number = 0
		}
		told = append(told, h)
	}
	return told
}

package ledger

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/partstore/partstore/cmd/partload/load/content"
)

// State is the expected state of the keys under one prefix, or of a share of those keys, according to a ledger.
type State struct {
	Head      Head
	Model     Model
	Objects   map[string]*Register // by key
	Uploads   map[UploadName]*Upload
	Initiated map[string]bool // the keys that may have an upload whose ID was lost

	Acknowledged int64 // the number of acknowledged writes
	Ambiguous    int64 // writes with an unknown outcome, or with none

	share, shares uint32 // the state covers the keys for which hash % shares == share
	parts         int    // the total number of parts in Uploads
	pending       map[int64]func(Outcome)
}

// UploadName identifies an upload.
type UploadName struct{ Key, ID string }

// Upload is the expected state of an upload, according to a ledger.
type Upload struct {
	Open      Register // holds an empty object while the upload is open
	Parts     map[int]*Register
	Encrypted bool // see Outcome
}

// Covers reports whether a key belongs to the state's share.
func (s *State) Covers(key string) bool { return crc32.ChecksumIEEE([]byte(key))%s.shares == s.share }

// Heads returns the first head of each prefix. Replaying one reads only its own lines.
func (f *File) Heads() (heads []Head, err error) {
	byKeys := map[[2]string]int{}
	var current *span
	err = f.lines(f.whole(), func(line []byte, at span) error {
		h, err := parseHead(line)
		if h == nil {
			if current != nil {
				current.size += at.size
			}
			return err
		}
		i, known := byKeys[[2]string{h.Bucket, h.Prefix}]
		if !known {
			i, heads = len(heads), append(heads, *h)
			byKeys[[2]string{h.Bucket, h.Prefix}] = i
		}
		heads[i].spans = append(heads[i].spans, at)
		current = &heads[i].spans[len(heads[i].spans)-1]
		return nil
	})
	return heads, err
}

func (h Head) sameKeys(other Head) bool { return h.Bucket == other.Bucket && h.Prefix == other.Prefix }

// parseHead returns nil for a line of another kind.
func parseHead(line []byte) (*Head, error) {
	if !bytes.HasPrefix(line, []byte(headStart)) {
		return nil, nil
	}
	var h Head
	switch err := json.Unmarshal(line, &h); {
	case h.Version > version:
		return nil, fmt.Errorf("the ledger has format %d, but this release reads format %d", h.Version, version)
	case err != nil || h.Bucket == "" || h.Prefix == "":
		return nil, ErrDamaged
	}
	return &h, nil
}

var errTooLarge = errors.New("too many registers")

// Replay calls each with the state of the keys under a head's prefix. If that takes more
// than limit registers, it divides the keys into shares and reads the file for each.
func (f *File) Replay(h Head, limit int, each func(*State) error) error {
	if h.spans == nil {
		h.spans = []span{f.whole()}
	}
	return f.replayShare(h, 0, 1, limit, each)
}

func (f *File) replayShare(h Head, share, shares uint32, limit int, each func(*State) error) error {
	s := &State{Head: h, Objects: map[string]*Register{}, Uploads: map[UploadName]*Upload{}, share: share, shares: shares}
	s.Initiated = map[string]bool{}
	var err error
	for i := 0; i < len(h.spans) && err == nil; i++ {
		err = f.lines(h.spans[i], func(line []byte, _ span) error {
			if len(s.Objects)+len(s.Uploads)+s.parts > limit && shares < maxShares {
				return errTooLarge
			}
			return s.apply(line)
		})
	}
	switch {
	case err == nil:
		return each(s)
	case !errors.Is(err, errTooLarge):
		return err
	}
	if err := f.replayShare(h, share, 2*shares, limit, each); err != nil {
		return err
	}
	return f.replayShare(h, share+shares, 2*shares, limit, each)
}

// maxShares limits how far the keys are divided. Dividing may never be enough, because one key can have any number of
// uploads.
const maxShares = 1 << 10

func (s *State) apply(line []byte) error {
	h, err := parseHead(line)
	switch {
	case err != nil:
		return err
	case h != nil && h.sameKeys(s.Head):
		s.pending = map[int64]func(Outcome){}
		return nil
	case h != nil || s.pending == nil: // another run
		s.pending = nil
		return nil
	}
	var r record
	if err := json.Unmarshal(line, &r); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	switch end := s.pending[r.N]; {
	case end == nil && r.validUnder(s.Head.Prefix):
		s.pending[r.N] = s.begin(r.Intent)
	case end != nil && (r.End == OK || r.End == Refused || r.End == Unknown):
		end(r.Outcome)
		delete(s.pending, r.N)
	default:
		return ErrDamaged
	}
	return nil
}

func (i Intent) validUnder(prefix string) bool {
	return slices.Contains([]string{Put, Delete, Initiate, Complete, Abort}, i.Do) && strings.HasPrefix(i.Key, prefix) &&
		!slices.ContainsFunc(i.Object(), func(c content.Content) bool { return c.Size < 0 || c.Size > 1<<40 })
}

// begin applies an intent and returns a function that applies its outcome.
func (s *State) begin(i Intent) func(Outcome) {
	if !s.Covers(i.Key) {
		return func(Outcome) {}
	}
	writes := map[*Register]*Write{}
	write := func(r *Register, o content.Object) { writes[r] = s.Model.Begin(r, o) }
	closes := i.Do == Complete || i.Do == Abort
	if closes {
		write(&s.upload(i.Key, i.Upload).Open, nil)
	}
	switch {
	case i.Do == Put && i.Upload != "":
		write(s.part(s.upload(i.Key, i.Upload), i.Part), i.Object())
	case i.Do == Complete:
		r := entry(s.Objects, i.Key)
		writes[r] = s.Model.BeginComplete(r, i.Object())
	case i.Do == Put || i.Do == Delete:
		write(entry(s.Objects, i.Key), i.Object())
	}
	s.Ambiguous++
	doubted := s.Initiated[i.Key]
	if i.Do == Initiate {
		s.Initiated[i.Key] = true
	}
	return func(o Outcome) {
		if i.Do == Initiate && o.End != Unknown && !doubted {
			delete(s.Initiated, i.Key)
		}
		if o.End == OK && i.Do == Initiate {
			write(&s.upload(i.Key, o.Opened).Open, content.Object{})
		}
		if id := cmp.Or(i.Upload, o.Opened); o.Encrypted && id != "" {
			s.upload(i.Key, id).Encrypted = true
		}
		if o.End == OK && closes {
			u := s.upload(i.Key, i.Upload)
			s.parts, u.Parts = s.parts-len(u.Parts), nil
		}
		s.end(writes, o.End)
	}
}

func (s *State) end(writes map[*Register]*Write, end End) {
	for r, w := range writes {
		s.Model.End(r, w, end)
	}
	if end != Unknown {
		s.Ambiguous--
	}
	if end == OK {
		s.Acknowledged++
	}
}

func (s *State) upload(key, id string) *Upload { return entry(s.Uploads, UploadName{key, id}) }

func (s *State) part(u *Upload, number int) *Register {
	if u.Parts == nil {
		u.Parts = map[int]*Register{}
	}
	if u.Parts[number] == nil {
		s.parts++
	}
	return entry(u.Parts, number)
}

// entry returns m[k], and creates it first if it is missing.
func entry[K comparable, V any](m map[K]*V, k K) *V {
	if m[k] == nil {
		m[k] = new(V)
	}
	return m[k]
}

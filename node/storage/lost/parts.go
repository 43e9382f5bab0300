// Package lost remembers the parts that cannot be read, and lists their objects.
//
// A part is recorded only if a read failed and no offline drive can be the cause. It is removed only
// if a read succeeded, or an up-to-date registry no longer needs it. The records are only reported:
// they never decide what is served or deleted.
package lost

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/internal/tunable"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object/erasure"
	"github.com/partstore/partstore/node/object/holders"
	"github.com/partstore/partstore/node/storage/repair"
)

const (
	// MaxParts is how many parts a node records. Their uploads must fit in one response to a peer.
	MaxParts = 50_000
	// tendInterval is the shortest time between two saves, and between two checks for deleted parts.
	tendInterval = time.Second
	// restFactor is how many times as long as it worked the upkeep rests.
	restFactor = 20
	// loggedObjects is how many objects are named in the log at a time.
	loggedObjects = 20
)

// Part identifies a lost part in the saved file.
type Part struct {
	Upload  layout.UploadID   `json:"upload"`
	Number  layout.PartNumber `json:"number"`
	Attempt layout.AttemptID  `json:"attempt"`
}

// Config configures Parts. All fields are required.
type Config struct {
	Registry *metadata.Raft
	Engine   *erasure.Engine
	Holders  *holders.Lookup
	Interval tunable.Duration          // between two attempts to read a lost part
	Heal     func(repair.Suspect) bool // gets the chunks of a part that is readable again
	Corrupt  func(repair.Suspect) bool // gets the chunks that a check finds corrupt
	Resolved func()                    // is called when lost parts have been restored, replaced or deleted
	Load     func() ([]Part, error)
	Save     func([]Part) error // must be durable
	Logger   *slog.Logger
}

// Parts are the lost parts that one node has found. It is safe for concurrent use.
type Parts struct {
	cfg  Config
	wake chan struct{}

	mu       sync.Mutex
	parts    map[Part]bool
	unread   error // why the saved parts are not in `parts` yet
	unsaved  bool
	unlogged []layout.UploadID
}

// New continues from the saved parts.
func New(cfg Config) *Parts {
	p := &Parts{cfg: cfg, wake: make(chan struct{}, 1), parts: map[Part]bool{}}
	p.load()
	return p
}

// load adds the saved parts.
func (p *Parts) load() {
	saved, err := p.cfg.Load()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range saved {
		p.parts[id] = true
	}
	p.unread = err
}

// Unread returns the reason why the saved parts cannot be read, or nil. Until they can, more parts may be lost than
// Count and Uploads report, and nothing is saved.
func (p *Parts) Unread() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unread
}

// Count returns the number of lost parts. At MaxParts, there may be more.
func (p *Parts) Count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.parts)
}

// Uploads returns the upload of each lost part.
func (p *Parts) Uploads() (uploads []layout.UploadID) {
	for _, id := range p.all() {
		uploads = append(uploads, id.Upload)
	}
	return uploads
}

func (p *Parts) all() []Part {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.parts))
}

// Check reads a part that could not be healed, records it if it is lost, and reports whether it is recorded.
func (p *Parts) Check(ctx context.Context, part metadata.OwnedPart) bool {
	id := Part{part.Upload, part.Number, part.Layout.Attempt}
	p.check(ctx, id, part)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.parts[id]
}

func (p *Parts) check(ctx context.Context, id Part, part metadata.OwnedPart) {
	p.mu.Lock()
	skip := p.parts[id] || len(p.parts) >= MaxParts
	p.mu.Unlock()
	if skip || p.probe(ctx, part) != unreadable {
		return
	}
	// A lagging copy of the registry still has parts whose chunks were freed.
	if p.catchUp(ctx) != nil || len(p.obsolete([]Part{id})) > 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.parts[id], p.unsaved = true, true
	if len(p.unlogged) < loggedObjects {
		p.unlogged = append(p.unlogged, id.Upload)
	}
	tick.Wake(p.wake)
}

func (p *Parts) remove(ids ...Part) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		delete(p.parts, id)
		p.unsaved = true
		tick.Wake(p.wake)
	}
}

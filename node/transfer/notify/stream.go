package notify

import (
	"cmp"
	"context"
	"io"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// MaxStreams is how many streams one user may have open on one node.
const MaxStreams = 64

// idlePause is how long a stream waits after changes of which its caller could see none. It bounds the
// cost of streams that deliver nothing, whatever the rate of writes.
const idlePause = 100 * time.Millisecond

// emptyRecords is a line that clients skip. An empty line would make minio-go fail.
const emptyRecords = `{"Records":null}` + "\n"

// Listen is a request for a stream of events.
type Listen struct {
	User           string
	Bucket         string   // "" for all that the Access allows
	Events         []string // S3 names; none for all
	Prefix, Suffix string
	Ping           time.Duration // between empty records; 0 for a space each second instead
}

// Access decides what the caller of a stream may see. An error ends the stream.
type Access interface {
	// Recheck verifies, with a quorum, that the caller may still listen.
	Recheck(ctx context.Context) error
	// Sight returns what the caller may see of a change, whose bucket ctx has pinned. Whether the
	// caller sees the event at all must not depend on its key.
	Sight(ctx context.Context, e metadata.FeedEntry) (Sight, error)
}

// Sight is what a caller may see of a change. The zero value is nothing.
type Sight struct {
	Event    bool
	Metadata bool   // the object's content type and user metadata
	Owner    string // of the bucket
}

// Stream has the changes that this node applies from the moment it is opened.
type Stream struct {
	service *Service
	rule    Rule
	ping    time.Duration
	watcher *metadata.Watcher
	release func()
}

// Open starts a stream, which must be closed. The returned context ends when the node shuts down.
func (s *Service) Open(ctx context.Context, l Listen) (context.Context, *Stream, error) {
	rule := Rule{ID: "Config", Destination: minioARN, Events: l.Events, Filters: []Filter{{"prefix", l.Prefix}, {"suffix", l.Suffix}}} // MinIO's ID and conventions
	if len(l.Events) == 0 {
		rule.Events = []string{"s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:LifecycleExpiration:*", "s3:ObjectTagging:*"}
	}
	if err := rule.check(); err != nil {
		return nil, nil, err
	}
	if err := s.cfg.Registry.Require(metadata.Version7); err != nil {
		return nil, nil, err
	}
	if s.stopping.Err() != nil {
		return nil, nil, object.Refuse(metadata.ErrUnavailable, "The node is shutting down")
	}
	if !s.count(l.User, 1) {
		return nil, nil, object.Refuse(shares.ErrBusy, "A user can have at most %d event streams open on one node", MaxStreams)
	}
	ctx, cancel := context.WithCancel(ctx)
	forget := context.AfterFunc(s.stopping, cancel)
	release := sync.OnceFunc(func() {
		forget()
		cancel()
		s.count(l.User, -1)
	})
	return ctx, &Stream{s, rule, l.Ping, s.cfg.Registry.Watch(l.Bucket), release}, nil
}

// count changes the number of a user's streams, unless that would exceed the limit.
func (s *Service) count(user string, change int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch n := s.streams[user] + change; {
	case n > MaxStreams:
		return false
	case n == 0:
		delete(s.streams, user)
	default:
		s.streams[user] = n
	}
	return true
}

// EndStreams ends all streams and refuses new ones, so that they do not delay a shutdown.
func (s *Service) EndStreams() { s.stop() }

// Close releases the stream.
func (st *Stream) Close() {
	st.watcher.Close()
	st.release()
}

// Send writes one line for each event until ctx ends, the reader falls too far behind, or something
// fails. It calls flush whenever it has nothing more to write.
func (st *Stream) Send(ctx context.Context, w io.Writer, flush func() error, access Access) error {
	keepalive, every := emptyRecords, st.ping
	if every == 0 {
		keepalive, every = " ", time.Second
		defer io.WriteString(w, emptyRecords) // completes a line of spaces, if the client still reads
	}
	ping, recheck := time.NewTicker(every), time.NewTicker(st.service.cfg.Recheck)
	defer ping.Stop()
	defer recheck.Stop()
	ready, resume := st.watcher.Ready(), (<-chan time.Time)(nil) // one of them is nil
	err := flush()
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case <-recheck.C:
			err = access.Recheck(ctx)
		case <-ping.C:
			if _, err = io.WriteString(w, keepalive); err == nil {
				err = flush()
			}
		case <-resume:
			ready, resume = st.watcher.Ready(), nil
		case <-ready:
			changes, open := st.watcher.Take()
			if !open {
				return nil
			}
			var wrote bool
			if wrote, err = st.writeAll(ctx, w, access, changes); wrote {
				err = cmp.Or(err, flush())
			} else {
				ready, resume = nil, time.After(idlePause)
			}
		}
	}
	return err
}

// writeAll writes a line for each change that the caller asked for and may see.
func (st *Stream) writeAll(ctx context.Context, w io.Writer, access Access, all []*metadata.Changes) (wrote bool, _ error) {
	hidden := map[metadata.Bucket]bool{}
	for n, changes := range all {
		all[n] = nil // a slow reader keeps only what it has yet to read
		bucket := changes.Bucket()
		if hidden[bucket] {
			continue
		}
		pinned := changes.Pin(ctx)
		for _, entry := range changes.Entries {
			if !st.rule.matches(entry) {
				continue
			}
			sight, err := access.Sight(pinned, entry)
			if err == nil && !sight.Event {
				hidden[bucket] = true
				break
			}
			if err == nil {
				err = st.write(w, sight, entry)
			}
			if err != nil {
				return wrote, err
			}
			wrote = true
		}
	}
	return wrote, nil
}

func (st *Stream) write(w io.Writer, sight Sight, entry metadata.FeedEntry) (err error) {
	e := event{entry, sight.Owner, &st.rule, st.service.location.Load().region}
	var attributes object.Attributes
	if sight.Metadata {
		if attributes, err = st.service.attributes(e); err != nil {
			return err
		}
	}
	_, err = w.Write(append(marshal(s3Message{Records: []s3Record{e.minioRecord(attributes)}}), '\n'))
	return err
}

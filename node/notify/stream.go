package notify

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/shares"
)

// MaxStreams is how many streams one user may have open on one node.
const MaxStreams = 64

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
	// Sight returns what the caller may see of a change.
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
	service  *Service
	rule     Rule
	ping     time.Duration
	listener *metadata.Listener
	release  func()
}

// Open starts a stream, which must be closed. The returned context ends when the node shuts down.
func (s *Service) Open(ctx context.Context, l Listen) (context.Context, *Stream, error) {
	rule := Rule{ID: "Config", Events: l.Events, Filters: []Filter{{"prefix", l.Prefix}, {"suffix", l.Suffix}}} // MinIO's ID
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
	return ctx, &Stream{s, rule, l.Ping, s.cfg.Registry.Listen(l.Bucket), release}, nil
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
	st.listener.Close()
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
		case e, open := <-st.listener.C:
			if !open {
				return nil
			}
			if err = st.write(ctx, w, access, e); err == nil && len(st.listener.C) == 0 {
				err = flush()
			}
		}
	}
	return err
}

// write writes the line for a change, if the caller asked for it and may see it.
func (st *Stream) write(ctx context.Context, w io.Writer, access Access, entry metadata.FeedEntry) error {
	if !st.rule.matches(entry) {
		return nil
	}
	sight, err := access.Sight(ctx, entry)
	if err != nil || !sight.Event {
		return err
	}
	e := event{entry, sight.Owner, st.rule.ID}
	var attributes object.Attributes
	if sight.Metadata {
		if attributes, err = st.service.attributes(e); err != nil {
			return err
		}
	}
	_, err = w.Write(append(marshal(s3Message{Records: []s3Record{e.minioRecord(attributes)}}), '\n'))
	return err
}

package migrate

import (
	"bytes"
	"context"
	"crypto/md5"
	"errors"
	"io"
	"time"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/transfer/migrate/source"
)

// A Migrator serves clients' reads of stubs from the source, on any node.
var _ object.Source = (*Migrator)(nil)

const (
	maxHints    = 256 // further ones are dropped
	hintTimeout = 5 * time.Second
)

func (m *Migrator) urgentSource(ctx context.Context, stub metadata.Object) (source.Bucket, error) {
	row, err := m.Registry.Migration(ctx, stub.Bucket)
	if err != nil {
		return source.Bucket{}, err
	}
	from, err := m.sourceOf(ctx, row.MigrationRequest)
	from.Urgent = true
	return from, err
}

// Describe implements object.Source.
func (m *Migrator) Describe(ctx context.Context, stub metadata.Object) (metadata.Description, error) {
	from, err := m.urgentSource(ctx, stub)
	if err != nil {
		return metadata.Description{}, err
	}
	facts, err := from.Describe(ctx, stub)
	if err != nil {
		m.Queue(stub) // so that the failure shows in the status
	}
	facts.Checksum = metadata.Checksum{} // it may be wrong, so the version gets one when it is copied
	return facts.Description, err
}

// PreviewStub supplies the result of object.Service.PreviewStub.
func (m *Migrator) PreviewStub(ctx context.Context, stub metadata.Object) (object.StubPreview, error) {
	from, err := m.urgentSource(ctx, stub)
	if err != nil {
		return object.StubPreview{}, err
	}
	facts, err := from.Preview(ctx, stub)
	if err != nil {
		return object.StubPreview{}, err
	}
	p := object.StubPreview{Checksum: facts.Checksum, Parts: source.PartCount(stub), Encrypted: facts.Encrypted}
	if facts.Encrypted {
		p.SSE, err = m.Store.MigratedSSE(ctx, stub.Bucket, facts.SSE)
	}
	return p, err
}

// maxChecksumRead limits the data that StubChecksum reads while a client waits.
const maxChecksumRead = 16 << 20

// StubChecksum supplies the result of object.Service.StubChecksum.
func (m *Migrator) StubChecksum(ctx context.Context, stub metadata.Object) (none metadata.Checksum, err error) {
	if stub.Size > maxChecksumRead {
		return none, nil
	}
	from, err := m.urgentSource(ctx, stub)
	if err != nil {
		return none, err
	}
	facts, err := from.Describe(ctx, stub)
	if err != nil || facts.Checksum.Algorithm == 0 || facts.Checksum.Composite {
		return none, err
	}
	body, err := from.Open(ctx, stub, object.Span{Length: stub.Size})
	if err != nil {
		return none, err
	}
	defer body.Close()
	r, sum := newCheckedReader(body, stub.Size, nil), facts.Checksum.Algorithm.New()
	if _, err := io.Copy(sum, r); err != nil {
		return none, err
	}
	e := evidence{md5: r.sums.MD5[:], checksum: sum.Sum(nil)}
	if _, err := e.verify(stub, facts); errors.Is(err, errCorrupt) {
		return facts.Checksum, nil // so that the client notices too
	}
	return metadata.Checksum{Algorithm: facts.Checksum.Algorithm, Sum: e.checksum}, nil
}

// Open implements object.Source. The last bytes of a whole single-part object follow only when its
// ETag or a second read has confirmed all.
func (m *Migrator) Open(ctx context.Context, stub metadata.Object, offset, length int64) (io.ReadCloser, error) {
	from, err := m.urgentSource(ctx, stub)
	if err != nil {
		return nil, err
	}
	body, err := from.Open(ctx, stub, object.Span{Offset: offset, Length: length})
	if err != nil {
		m.Queue(stub)
		return nil, err
	}
	if err := m.admitRead(ctx, stub.Bucket, body.SSE); err != nil {
		return nil, errors.Join(err, body.Close())
	}
	if length < stub.Size || source.PartCount(stub) > 0 {
		return body, nil
	}
	r := newCheckedReader(body, length, func(sum []byte) error {
		if bytes.Equal(sum, etagMD5(stub)) {
			return nil
		}
		return piece{object.Span{Length: length}, [md5.Size]byte(sum)}.confirm(ctx, from, stub)
	})
	return struct {
		io.Reader
		io.Closer
	}{r, body}, nil
}

// Part implements object.Source.
func (m *Migrator) Part(ctx context.Context, stub metadata.Object, n int) (object.Span, int, error) {
	count := source.PartCount(stub)
	if count == 0 || n > count {
		return object.Span{}, count, nil
	}
	from, err := m.urgentSource(ctx, stub)
	if err != nil {
		return object.Span{}, 0, err
	}
	body, span, err := from.OpenPart(ctx, stub, n)
	if errors.Is(err, source.ErrNoParts) {
		return object.Span{}, 0, nil
	}
	if err != nil {
		return object.Span{}, 0, err
	}
	return span, count, body.Close()
}

// Fill implements object.Source.
func (m *Migrator) Fill(ctx context.Context, stub metadata.Object) error {
	row, err := m.Registry.Migration(ctx, stub.Bucket)
	if err != nil {
		return err
	}
	return m.fill(ctx, row.MigrationRequest, stub, true)
}

// Hint names a stub that a client has read. Only the leader copies, so a stub is copied once and
// within the target's bandwidth.
type Hint struct {
	Bucket string `json:"bucket"`
	Key    []byte `json:"key"`
	Seq    uint64 `json:"seq"`
}

// Queue implements object.Source.
func (m *Migrator) Queue(stub metadata.Object) {
	select {
	case m.hints <- Hint{stub.Bucket, []byte(stub.Key), stub.Seq}:
	default:
	}
}

func (m *Migrator) forwardHints(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case h := <-m.hints:
			call, cancel := context.WithTimeout(ctx, hintTimeout)
			_ = m.TellLeader(call, h) // without the hint, the stub is copied in its turn
			cancel()
		}
	}
}

// Prefer has a stub copied before the others, if this node is copying its bucket.
func (m *Migrator) Prefer(h Hint) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if j := m.jobs[h.Bucket]; j != nil {
		select {
		case j.hints <- place{string(h.Key), h.Seq}:
		default:
		}
	}
}

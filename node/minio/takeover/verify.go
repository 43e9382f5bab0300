package takeover

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/transfer/migrate"
)

// verifyKey compares the data of each original of a key with its copy, once in a free run.
func (s *survey) verifyKey(ctx context.Context, it *item) error {
	if s.run.AsCopied {
		handlePending := s.checkPending
		if s.run.deletes {
			handlePending = s.copyPending
		}
		if err := handlePending(ctx, it); err != nil {
			return err
		}
	}
	for i, there := range it.versions {
		e := &it.after.Entries[i]
		if e.Checked == s.run.id && e.Outcome != damaged { // there may now be space to copy it again
			continue
		}
		switch e.Outcome {
		case copied, unverified, damaged:
			if err := s.verifyCopy(ctx, e, there); err != nil {
				return err
			}
		case dropped:
			s.verifyDropped(ctx, e, there)
		default:
			continue
		}
		e.Checked = s.run.id
	}
	return ctx.Err()
}

// copyPending copies the stubs of a key if there is space for all of them, since only a whole key can be freed.
func (s *survey) copyPending(ctx context.Context, it *item) error {
	var due []*entry
	need := int64(0)
	for i := range it.versions {
		if e := &it.after.Entries[i]; e.Outcome == pending && e.Checked != s.run.id {
			due = append(due, e)
			need += spaceFor(e.Original.Size)
		}
	}
	if len(due) == 0 {
		return nil
	}
	row, _, err := s.migrationOf(ctx, s.bucket)
	if err != nil || row.Paused {
		return err
	}
	release, err := s.space.reserve(need, minimumShare)
	if errors.Is(err, migrate.ErrNoSpace) {
		return nil
	} else if err != nil {
		return err
	}
	defer release()
	for _, e := range due {
		stub, err := s.lookUp(ctx, it.object.Key, e.Original.ID)
		if err == nil && e.Original.isImportedAs(stub) && stub.Stub != metadata.NoStub {
			err = s.copyStub(ctx, row, *stub)
		}
		if err != nil {
			return fmt.Errorf("copy %q: %w", it.object.Key, err)
		}
		e.Checked = s.run.id // a copy that has failed is not tried again in this run
	}
	it.before = it.after
	return s.merge(ctx, it)
}

// copyStub waits for a short outage to pass, such as a drive that clients have filled for a moment, because an error
// ends a run that may have taken days.
func (t *Takeover) copyStub(ctx context.Context, row metadata.Migration, stub metadata.Object) error {
	const maxRetries = 7
	backoff := tick.Backoff{First: 250 * time.Millisecond, Max: 16 * time.Second}
	for retries := 0; ; retries++ {
		err := t.cfg.Manager.Migrator.CopyStub(ctx, row.MigrationRequest, stub)
		if err == nil || retries == maxRetries || tick.Sleep(ctx, backoff.Pause(retries)) != nil {
			return err
		}
	}
}

// verifyDropped treats an original as given up only if it is unreadable. The operator was shown only those. An I/O
// error does not prove that, so it needs an agreement of its own.
func (s *survey) verifyDropped(ctx context.Context, e *entry, there miniovolume.Version) {
	if _, err := s.digestOriginal(ctx, there); err == nil {
		e.setOutcome(absent, "")
	} else if s.first.Canceled || miniovolume.IsIOError(err) {
		e.setOutcome(absent, err.Error())
	} else {
		e.Reason = err.Error()
	}
}

// verifyCopy sets the outcome of an entry from the data on both sides. It replaces a copy that cannot be read.
func (s *survey) verifyCopy(ctx context.Context, e *entry, there miniovolume.Version) error {
	if there.DeleteMarker {
		return nil
	}
	if err := s.run.reads.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.run.reads.Release(1)
	want, errOriginal := s.digestOriginal(ctx, there)
	for try := 1; ; try++ {
		here, parts, err := s.registry.VersionParts(ctx, s.bucket, there.Key, e.Original.ID)
		if isAbsent(err) || err == nil && !e.Original.isImportedAs(&here) && !e.Original.hasContentOf(&here) {
			e.setOutcome(settled, "")
			return nil
		} else if err != nil {
			return err
		}
		if here.Stub != metadata.NoStub {
			e.setOutcome(pending, "")
			return nil
		}
		got, errCopy := s.digestCopy(ctx, here, parts)
		switch {
		case errCopy != nil && try == 1: // a client may have deleted the version, or the node may have moved its data
			continue
		case errCopy != nil && errOriginal != nil:
			e.setUnverified(bothUnreadable, fmt.Sprintf("neither its copy nor MinIO's file can be read: %v", errOriginal))
		case errOriginal != nil:
			e.setUnverified(originalUnreadable, fmt.Sprintf("its copy is readable, but MinIO's file is not: %v", errOriginal))
		case errCopy != nil && !e.Original.isImportedAs(&here):
			e.setUnverified(replacementUnreadable,
				fmt.Sprintf("a client has replaced it with an object of the same ETag, which cannot be read: %v", errCopy))
		case errCopy != nil && try == 2:
			if err = s.copyAgain(ctx, here, errCopy); err == nil || errors.Is(err, metadata.ErrObjectChanged) {
				continue
			}
			e.setOutcome(damaged, fmt.Sprintf("%v; copying it again failed: %v", errCopy, err))
		case errCopy != nil:
			e.setOutcome(damaged, errCopy.Error())
		case !bytes.Equal(got, want):
			e.setUnverified(dataDiffers, "its copy has different data")
		default:
			e.setOutcome(copied, "")
			s.countVerified(there.Size)
		}
		return ctx.Err()
	}
}

func (s *survey) copyAgain(ctx context.Context, here metadata.Object, cause error) error {
	q, err := s.sourceRequest(ctx)
	if err != nil {
		return err
	}
	release, err := s.space.reserve(spaceFor(here.Size), minimumShare)
	if err != nil {
		return err
	}
	defer release()
	s.log.Warn("copying an object of the MinIO volume again, because its copy cannot be read", "bucket", s.bucket, "key", here.Key, "version", here.Version(), "err", cause)
	return s.cfg.Manager.Migrator.CopyAgain(ctx, q, here)
}

func (t *Takeover) digestOriginal(ctx context.Context, v miniovolume.Version) ([]byte, error) {
	if v.Unreadable != nil {
		return nil, v.Unreadable.Err
	}
	return digestOf(ctx, v.Size, func() (io.ReadCloser, error) { return t.volume.Read(v, 0, v.Size) })
}

func (t *Takeover) digestCopy(ctx context.Context, o metadata.Object, parts []metadata.Part) ([]byte, error) {
	return digestOf(ctx, o.Size, func() (io.ReadCloser, error) {
		reader, err := t.cfg.Manager.Objects.OpenParts(o, parts)
		if err != nil {
			return nil, err
		}
		return reader.Range(kms.WithUser(ctx, metadata.RootUser), 0, o.Size)
	})
}

// digestOf reads in steps, so that a large object does not delay a shutdown.
func digestOf(ctx context.Context, size int64, open func() (io.ReadCloser, error)) ([]byte, error) {
	const step = 16 << 20
	if size == 0 {
		return nil, nil
	}
	r, err := open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	sum := sha256.New()
	for ctx.Err() == nil {
		if _, err := io.CopyN(sum, r, min(step, size+1)); err == io.EOF {
			return sum.Sum(nil), nil
		} else if err != nil {
			return nil, err
		}
	}
	return nil, ctx.Err()
}

func (t *Takeover) countVerified(size int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.verified.Versions++
	t.verified.Bytes += size
}

package verify

import (
	"bytes"
	"errors"
	"io"
	"iter"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// BackupListing selects the versions for ListBackup.
type BackupListing struct {
	Bucket   string
	Prefix   string
	Versions bool // include noncurrent versions and delete markers
}

// backupOpener passes a backup, from its beginning, to read.
type backupOpener = func(read func(io.Reader) error) error

// ListBackup visits the selected versions in key order, and those of one key newest first. The three kinds of version
// lie apart in a backup, so it has the backup open up to three times at once.
func ListBackup(open backupOpener, q BackupListing, visit func(o objects.Object, current bool) error) error {
	prefixes := [][]byte{objects.ObjectKey(q.Bucket, q.Prefix)}
	if q.Versions {
		noncurrent := bytes.TrimSuffix(objects.KeyVersionsPrefix(q.Bucket, q.Prefix), []byte{0, 1})
		prefixes = append(prefixes, objects.MarkerKey(q.Bucket, q.Prefix), noncurrent)
	}
	streams := make([]*versionStream, len(prefixes))
	for i, prefix := range prefixes {
		next, stop := iter.Pull2(versionRows(open, prefix))
		defer stop()
		streams[i] = &versionStream{next: next}
		if err := streams[i].advance(); err != nil {
			return err
		}
	}
	for s := lowestStream(streams); s != nil; s = lowestStream(streams) {
		if err := visit(s.head.Object, s.head.Current); err != nil {
			return err
		}
		if err := s.advance(); err != nil {
			return err
		}
	}
	return nil
}

type versionStream struct {
	head *objects.VersionRow // nil at the end
	next func() (*objects.VersionRow, error, bool)
}

func (s *versionStream) advance() (err error) {
	s.head, err, _ = s.next()
	return err
}

// lowestStream returns the first stream with the lowest key, or nil if all have ended.
func lowestStream(streams []*versionStream) (lowest *versionStream) {
	for _, s := range streams {
		if s.head != nil && (lowest == nil || s.head.Key < lowest.head.Key) {
			lowest = s
		}
	}
	return lowest
}

// versionRows decodes the rows with a prefix, and reads no further.
func versionRows(open backupOpener, prefix []byte) iter.Seq2[*objects.VersionRow, error] {
	return func(yield func(*objects.VersionRow, error) bool) {
		wanted := true
		row := func(key, value []byte) error {
			if bytes.Compare(key, prefix) < 0 {
				return nil
			}
			if !bytes.HasPrefix(key, prefix) {
				return txn.ErrStop
			}
			v := &objects.VersionRow{Current: key[0] != txn.RowVersion}
			if err := codec.Decode(value, v.Code); err != nil {
				return err
			}
			if wanted = yield(v, nil); !wanted {
				return txn.ErrStop
			}
			return nil
		}
		err := open(func(r io.Reader) error {
			if _, err := ReadBackupHeader(r); err != nil {
				return err
			}
			return ReadBackupRows(r, row)
		})
		if wanted && err != nil && !errors.Is(err, txn.ErrStop) {
			yield(nil, err)
		}
	}
}

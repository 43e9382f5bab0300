package journal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/partstore/partstore/metadata/internal/disk"
)

// boltLog stores the entries of the Raft log in a bbolt file. bbolt syncs every change.
//
// bbolt does not detect corruption. boltLog therefore also reads the file directly, through boltFile, to validate
// the pages of the B+tree before bbolt reads them. After each change, it checks that the transaction has reached
// the file. For that it reads the meta pages, the two header pages in which bbolt records its latest transactions.
// A panic or a memory fault inside bbolt is reported as disk.ErrDamaged.
type boltLog struct {
	store *raftboltdb.BoltStore
	file  *boltFile
	close func() error

	mu     sync.RWMutex // write-locked while the file is being changed
	txid   uint64       // the ID of the newest transaction; guarded by mu
	closed bool         // guarded by mu
}

var _ raft.LogStore = (*boltLog)(nil)

// logsBucket is the bucket in which raft-boltdb stores the entries. The keys are big-endian log indexes.
const logsBucket = "logs"

// errInDoubt reports a failed change of the log that may or may not have taken effect.
var errInDoubt = errors.New("outcome unknown")

// OpenFile validates and opens the bbolt log at path. If the file does not exist and create is true, OpenFile
// creates it durably. If the file does not exist and create is false, OpenFile returns disk.ErrDamaged.
func OpenFile(path string, create bool) (File, error) {
	l, err := openBoltLog(path, create)
	if err != nil {
		return nil, err // do not return a nil *boltLog in a non-nil interface
	}
	return l, nil
}

// openBoltLog is like OpenFile, but returns the concrete type.
func openBoltLog(path string, create bool) (*boltLog, error) {
	_, err := os.Stat(path)
	switch {
	case err == nil:
		err = checkBoltFile(path)
	case errors.Is(err, os.ErrNotExist) && create:
		err = createBoltLog(path)
	case errors.Is(err, os.ErrNotExist):
		err = disk.Damaged("log", err)
	}
	if err != nil {
		return nil, err
	}
	l := &boltLog{}
	if l.store, err = openBolt(path); err != nil {
		return nil, err
	}
	file, f, err := openBoltFile(path)
	if err != nil {
		return nil, errors.Join(err, l.store.Close())
	}
	l.file = file
	l.close = func() error { return errors.Join(disk.Guarded("log", l.store.Close), f.Close()) }
	m, err := file.meta()
	if err != nil {
		return nil, errors.Join(err, l.close())
	}
	l.txid = m.txid
	return l, nil
}

// createBoltLog durably creates an empty log. It creates the file under a temporary name and then renames it, so
// that a crash cannot leave a partial file at path.
func createBoltLog(path string) error {
	if err := os.RemoveAll(path + disk.NewSuffix); err != nil {
		return err
	}
	store, err := openBolt(path + disk.NewSuffix)
	if err == nil {
		err = store.Close()
	}
	if err == nil {
		err = os.Rename(path+disk.NewSuffix, path)
	}
	if err != nil {
		return err
	}
	return disk.SyncDir(vfs.Default, filepath.Dir(path))
}

func openBolt(path string) (store *raftboltdb.BoltStore, err error) {
	err = disk.Guarded("log", func() error {
		store, err = raftboltdb.New(raftboltdb.Options{
			Path: path,
			BoltOptions: &bbolt.Options{
				// Without these two freelist options, truncating a long log stalls appends for almost a second.
				NoFreelistSync: true,
				FreelistType:   bbolt.FreelistMapType,
				PageSize:       logPageSize,
				Timeout:        time.Second, // limits the wait for the file lock if another process holds it
			},
		})
		return err
	})
	if errors.Is(err, bolterrors.ErrTimeout) {
		err = fmt.Errorf("%s is in use: %w", path, err)
	}
	return store, err
}

func checkBoltFile(path string) error {
	file, f, err := openBoltFile(path)
	if err != nil {
		return err
	}
	m, err := file.meta()
	if err == nil {
		err = file.checkTree(m)
	}
	return errors.Join(err, f.Close())
}

// current returns the newest meta page. It reports damage if that page is not from the last transaction that l has
// written.
func (l *boltLog) current() (boltMeta, error) {
	m, err := l.file.meta()
	if err == nil && m.txid != l.txid {
		err = disk.Damagef("log", "newest transaction is %d, was %d", m.txid, l.txid)
	}
	return m, err
}

// change runs one bbolt transaction. It first calls `check` to validate the pages that the transaction will use,
// and then calls `commit` to run the transaction. Finally it reads the meta pages again to confirm the outcome.
func (l *boltLog) change(check func(boltMeta) error, commit func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	m, err := l.current()
	if err == nil {
		err = check(m)
	}
	if err != nil {
		return err
	}
	commitErr := disk.Guarded("log", commit)
	if m, err = l.file.meta(); err != nil {
		return errors.Join(commitErr, err)
	}
	switch {
	case commitErr == nil && m.txid == l.txid+1:
		l.txid++
		return nil
	case commitErr == nil:
		return disk.Damagef("log", "transaction %d is not there", l.txid+1)
	case m.txid != l.txid:
		return fmt.Errorf("%w: %w", errInDoubt, commitErr)
	}
	return commitErr
}

// StoreLog implements raft.LogStore.
func (l *boltLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore. If it returns an error other than errInDoubt or disk.ErrDamaged, nothing was
// stored.
func (l *boltLog) StoreLogs(entries []*raft.Log) error {
	return l.change(func(m boltMeta) error {
		return l.file.checkPath(m, logsBucket, indexKey(math.MaxUint64))
	}, func() error { return l.store.StoreLogs(entries) })
}

// DeleteRange implements raft.LogStore.
func (l *boltLog) DeleteRange(first, last uint64) error {
	return l.change(l.file.checkTree, func() error { return l.store.DeleteRange(first, last) })
}

// GetLog implements raft.LogStore. It does not verify the entry's checksum. The type Log, which wraps boltLog,
// does that.
func (l *boltLog) GetLog(index uint64, entry *raft.Log) error {
	check := func() error {
		m, err := l.file.meta()
		if err != nil {
			return err
		}
		return l.file.checkPath(m, logsBucket, indexKey(index))
	}
	// The first check runs without the lock, so it can fail because a concurrent change has reused a page. A
	// failure counts as damage only if it recurs while changes are locked out.
	if err := check(); err != nil {
		l.mu.RLock()
		err = check()
		l.mu.RUnlock()
		if err != nil {
			return err
		}
	}
	return l.get(index, entry)
}

// get is like GetLog, but does not validate any pages. The caller must have just validated the pages that lead to
// the entry.
func (l *boltLog) get(index uint64, entry *raft.Log) error {
	var fresh raft.Log // do not decode into entry: fields that the encoding omits would keep their old values
	err := disk.Guarded("log", func() error { return l.store.GetLog(index, &fresh) })
	switch {
	case err == nil:
		*entry = fresh
		return nil
	case errors.Is(err, raft.ErrLogNotFound), errors.Is(err, bolterrors.ErrDatabaseNotOpen):
		return err
	}
	return disk.Damaged("log", err)
}

// FirstIndex implements raft.LogStore.
func (l *boltLog) FirstIndex() (index uint64, err error) {
	err = disk.Guarded("log", func() error { index, err = l.store.FirstIndex(); return err })
	return index, err
}

// LastIndex implements raft.LogStore.
func (l *boltLog) LastIndex() (index uint64, err error) {
	err = disk.Guarded("log", func() error { index, err = l.store.LastIndex(); return err })
	return index, err
}

// Close releases the file.
func (l *boltLog) Close() error {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	return l.close()
}

func indexKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

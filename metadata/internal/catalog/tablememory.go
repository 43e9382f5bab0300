package catalog

import (
	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// Tables is a set of tables that a request loads whole.
type Tables uint8

// The members of Tables.
const (
	AllUsers    Tables = 1 << iota // and roles
	AllKeys                        // access keys
	AllItems                       // policies, groups, providers, targets and KMS keys
	AllBuckets                     // with their usage, quotas and domains
	AllFeeds                       // their consumers, without the rules
	AllSettings                    // of buckets
)

var tableRows = []struct {
	tables Tables
	kind   byte
	query  txn.CachedQuery[int64]
}{
	{AllUsers, txn.RowUser, accessRows}, {AllKeys, txn.RowAccess, accessRows}, {AllItems, txn.RowItem, accessRows},
	{AllBuckets, txn.RowBucket, bucketRows}, {AllBuckets, txn.RowDomain, bucketRows},
	{AllFeeds, txn.RowConsumer, bucketRows}, {AllSettings, txn.RowSetting, bucketRows},
}

var (
	accessRows = txn.CachedQuery[int64]{Table: txn.AccessTable, Load: estimateRows}
	bucketRows = txn.CachedQuery[int64]{Table: txn.BucketTable, Load: estimateRows}
)

// A request holds a row several times: decoded, converted for the API, and in the growing buffer of the response.
// tests/memory checks these figures.
const (
	memoryPerRow  = 1024
	memoryPerByte = 4
)

func estimateRows(rows pebble.Reader, prefix string) (memory int64, _ int, _ error) {
	err := txn.Scan(rows, []byte(prefix), func(key, value []byte) error {
		memory += memoryPerRow + memoryPerByte*int64(len(key)+len(value))
		return nil
	})
	return memory, 0, err
}

// TableMemory estimates the bytes that a request needs to load and show the tables. It reads this node's rows, never waits, and
// is cached until they change. It leaves out a table that cannot be read, because the request then fails too.
func (r *Catalog) TableMemory(tables Tables) (total int64) {
	for _, t := range tableRows {
		if tables&t.tables == 0 {
			continue
		}
		if memory, err := t.query.Local(r.db, &r.tableMemory[t.query.Table], string(t.kind)); err == nil {
			total += memory
		}
	}
	return total
}

// SettingSize returns the size of a bucket's setting in this node's rows, or 0 if it is not set or cannot be read.
func (r *Catalog) SettingSize(bucket string, s objects.Setting) (size int) {
	measure := func(c *codec.Coder) { size = len(c.Take(len(c.Buf))) }
	if _, err := txn.LocalRow(r.db.Replica, objects.SettingKey(bucket, s), measure); err != nil {
		return 0
	}
	return size
}

package maintenance

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// LocalSpace returns the usage of each bucket, and the tallies of all parts, from one snapshot of this node's copy of
// the registry. It reads only counters and the start of the garbage queue. parts is nil while the index is unusable.
func (r *Catalog) LocalSpace() (buckets map[string]objects.Usage, parts *layout.Occupancy, err error) {
	err = r.db.ReadLocal(func(rows pebble.Reader) error {
		if buckets, err = objects.ReadUsages(rows); err != nil {
			return err
		}
		if usable, err := CountersUsable(rows); !usable || err != nil {
			return err
		}
		parts, err = readOccupancy(rows)
		if errors.Is(err, objects.ErrIndexDamaged) || errors.Is(err, codec.ErrMalformed) {
			return nil
		}
		return err
	})
	return buckets, parts, err
}

func readOccupancy(rows pebble.Reader) (*layout.Occupancy, error) {
	entries, err := objects.GarbageCount(rows)
	if err != nil {
		return nil, err
	}
	recorded, deleted, sampled := objects.TallySet{}, objects.TallySet{}, 0
	if err := objects.EachShape(rows, func(s objects.Shape, t objects.Tally) { *recorded.Of(s) = t }); err != nil {
		return nil, err
	}
	err = sampleGarbage(rows, garbageSample, func(p *objects.Part) error {
		sampled++
		deleted.Of(objects.ShapeOf(p.Layout)).Add(objects.TallyOf(p))
		return nil
	})
	if err != nil {
		return nil, err
	}
	o := &layout.Occupancy{MoreDeleted: entries > garbageSample || sampled == garbageSample}
	if o.Recorded, err = recorded.List(); err != nil {
		return nil, err
	}
	if o.Deleted, err = deleted.List(); err != nil {
		return nil, err
	}
	if o.ReplacedBytes, err = replacedBytes(rows, entries); err != nil {
		return nil, err
	}
	return o, nil
}

// replacedBytes returns the size of the chunks of replaced parts, which the index does not count. It assumes that a long
// garbage queue continues as it begins.
func replacedBytes(rows pebble.Reader, entries int64) (int64, error) {
	var read, bytes int64
	err := txn.Scan(rows, []byte{txn.RowGarbage}, func(key, value []byte) error {
		if read == garbageSample {
			bytes = bytes / read * entries
			return txn.ErrStop
		}
		read++
		var g objects.Garbage
		if err := objects.DecodeGarbage(key, value, &g); err != nil || g.Part == nil {
			return err
		}
		bytes += layout.DurableBytes(layout.TallyOf(g.Part.Layout))
		return nil
	})
	return bytes, err
}

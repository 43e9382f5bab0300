package status

import (
	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// addSpaceUsage sets s.Usage, and makes s.Freeing agree with it. The drives must have been counted.
func (cl *Cluster) addSpaceUsage(s *admin.Status, groups []layout.Group) {
	buckets, parts, err := cl.open.Registry.LocalSpace()
	if err != nil {
		cl.cfg.Logger.Debug("cannot read the usage of space", "err", err)
		return
	}
	u := sumBuckets(buckets)
	if parts != nil {
		addParts(&u, parts, groups)
		raiseFreeing(&u, s.Freeing.Bytes)
	} else {
		u.Estimated = true
		u.ParityBytes = u.Total() / int64(max(s.Scheme.Data, 1)) * int64(s.Scheme.Parity)
	}
	// While a drive cannot delete, parts stay queued although the other drives have freed them. The forecast knows that.
	if parts == nil || s.Freeing.Bytes == 0 || len(s.Lost)+len(s.Fenced) > 0 {
		u.FreeingBytes = s.Freeing.Bytes
	}
	s.Freeing.Bytes = u.FreeingBytes
	u.DriveBytes = u.Total() - u.SharedBytes + u.WritingBytes + u.ParityBytes + u.FreeingBytes
	s.Usage = &u
}

func sumBuckets(buckets map[string]metadata.Usage) (u admin.SpaceUsage) {
	for name, b := range buckets {
		u.Objects += b.Objects
		u.Bytes += b.Bytes
		u.NoncurrentObjects += b.NoncurrentObjects
		u.NoncurrentBytes += b.NoncurrentBytes
		u.UploadBytes += b.UploadBytes
		if most := u.MostNoncurrent; b.NoncurrentBytes > most.Bytes || b.NoncurrentBytes == most.Bytes && name < most.Bucket {
			u.MostNoncurrent = admin.BucketBytes{Bucket: name, Bytes: b.NoncurrentBytes}
		}
	}
	return u
}

// addParts explains the difference between what the buckets in u hold and what the drives store.
func addParts(u *admin.SpaceUsage, parts *layout.Occupancy, groups []layout.Group) {
	allData, allChunks := sumTallies(parts.Recorded, groups)
	deletedData, deletedChunks := sumTallies(parts.Deleted, groups)
	data, chunks := allData-deletedData, allChunks-deletedChunks
	if parts.MoreDeleted && data > u.Total() { // what no bucket holds is in the unread rest of the garbage queue
		chunks = int64(float64(chunks) / float64(data) * float64(u.Total()))
		data = u.Total()
	}
	u.Estimated = parts.MoreDeleted
	u.SharedBytes = max(u.Total()-data, 0)
	u.WritingBytes = max(data-u.Total(), 0)
	u.ParityBytes = max(chunks-data, 0)
	u.FreeingBytes = allChunks - chunks + parts.ReplacedBytes
}

// raiseFreeing corrects an estimate that is below the forecast. If objects share data, addParts takes deleted parts in the
// unread rest of the garbage queue for the data and parity of those objects.
func raiseFreeing(u *admin.SpaceUsage, forecast int64) {
	if !u.Estimated || forecast <= u.FreeingBytes {
		return
	}
	data := u.Total() - u.SharedBytes
	chunks := data + u.ParityBytes
	mistaken := min(forecast-u.FreeingBytes, chunks)
	mistakenParity := int64(float64(mistaken) * float64(u.ParityBytes) / float64(max(chunks, 1)))
	u.ParityBytes -= mistakenParity
	u.SharedBytes += mistaken - mistakenParity
	u.FreeingBytes = forecast
}

// sumTallies returns the size of the parts as clients sent them, and that of their chunks. It leaves out the parts that
// are only in a backup.
func sumTallies(tallies []layout.Tally, groups []layout.Group) (data, chunks int64) {
	for _, t := range tallies {
		if !layout.AwaitsData(groups, t.Layout) {
			data += t.Bytes - t.Overhead
			chunks += layout.DurableBytes(t)
		}
	}
	return data, chunks
}

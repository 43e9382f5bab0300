package history

import (
	"math/rand/v2"
	"slices"
	"sync"
)

// Workload chooses random operations on one versioned bucket, using what earlier responses
// revealed. It is safe for concurrent use.
type Workload struct {
	bucket   string
	partSize int64

	mu       sync.Mutex
	versions map[string][]string // IDs by key, in the order in which they became known
	uploads  map[string]string   // the latest of each key, until it has ended
	limited  bool                // a quota was set
	objects  int64               // in the latest listing
}

// NewWorkload returns a workload for an empty bucket with versioning and object lock. Its quotas allow a few more
// parts of about the given size.
func NewWorkload(bucket string, partSize int64) *Workload {
	return &Workload{bucket: bucket, partSize: partSize, versions: map[string][]string{}, uploads: map[string]string{}}
}

// farFuture is the earliest retain-until date: 2090-01-01, as Unix time.
const farFuture = 3786912000

// Next chooses an operation. For PutObject and PutPart, the caller must set Parts to one new part,
// with number 1 for PutPart.
func (w *Workload) Next(rnd *rand.Rand) Input {
	w.mu.Lock()
	defer w.mu.Unlock()
	in := Input{Bucket: w.bucket, Key: []string{"a", "b"}[rnd.IntN(2)]}
	known, id := w.versions[in.Key], ""
	if len(known) > 0 {
		id = known[len(known)-1-rnd.IntN(min(len(known), 4))]
	}
	lock := Lock{Mode: []Mode{Governance, Governance, Compliance}[rnd.IntN(3)], Until: farFuture + 3600*rnd.Int64N(3)}
	switch dice := rnd.IntN(100); {
	case dice < 3 || !w.limited:
		in.Kind, in.Key = SetQuota, ""
		in.Quota = Quota{Bytes: w.partSize * (w.objects + 1 + rnd.Int64N(6)), Objects: w.objects + 1 + rnd.Int64N(6)}
	case dice < 15:
		in.Kind, in.Key = ListVersions, ""
	case dice < 27:
		in = w.onUpload(rnd, in)
	case dice < 47 || id == "":
		if in.Kind = PutObject; rnd.IntN(4) == 0 {
			in.Lock = lock
		}
	case dice < 52:
		in.Kind = DeleteObject
	case dice < 58:
		in.Kind = GetObject
	case dice < 68:
		in.Kind, in.Version = []Kind{GetObject, HeadObject}[rnd.IntN(2)], id
	case dice < 86:
		in.Kind, in.Version, in.Bypass = DeleteObject, id, rnd.IntN(2) == 0
	case dice < 94:
		if in.Kind, in.Version, in.Bypass = SetRetention, id, rnd.IntN(3) == 0; rnd.IntN(4) > 0 {
			in.Lock = lock
		}
	default:
		in.Kind, in.Version, in.Lock.Hold = SetHold, id, rnd.IntN(2) == 0
	}
	return in
}

func (w *Workload) onUpload(rnd *rand.Rand, in Input) Input {
	in.Upload = w.uploads[in.Key]
	switch dice := rnd.IntN(10); {
	case in.Upload == "":
		in.Kind = Initiate
	case dice < 6:
		in.Kind = PutPart
	case dice < 9:
		in.Kind, in.Parts = Complete, []Part{{Number: 1}}
	default:
		in.Kind = Abort
	}
	return in
}

// Learn takes note of a response. Call it after Pending.End, so that no operation uses an ID before
// the history shows where it came from.
func (w *Workload) Learn(in Input, out Output) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, v := range slices.Concat(out.Versions, []Version{{Key: in.Key, ID: out.Version}}) {
		if v.ID != "" && !slices.Contains(w.versions[v.Key], v.ID) {
			w.versions[v.Key] = append(w.versions[v.Key], v.ID)
		}
	}
	if out.Outcome != OK {
		return
	}
	switch in.Kind {
	case SetQuota:
		w.limited = true
	case ListVersions:
		w.objects = int64(len(slices.DeleteFunc(slices.Clone(out.Versions), func(v Version) bool { return v.ETag == "" })))
	case Initiate:
		w.uploads[in.Key] = out.Upload
	case Complete, Abort:
		delete(w.uploads, in.Key)
	}
}

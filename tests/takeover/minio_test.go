package takeover

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume/volumetest"
)

// inlineLimit is the size below which an original is stored in xl.meta.
const inlineLimit = 2 << 10

// minioStarts reports whether MinIO accepts the format of the volume.
func (r *run) minioStarts() bool {
	text, err := os.ReadFile(filepath.Join(r.drive.dir, ".minio.sys", "format.json"))
	must(r.t, err)
	var file struct{ Format string }
	must(r.t, json.Unmarshal(text, &file))
	return file.Format == "xl-single"
}

// runMinIO lets MinIO work on the volume of the stopped node, unless it would refuse to start.
func (r *run) runMinIO(work func()) {
	if !r.minioStarts() {
		r.t.Log("  MinIO refuses the volume")
		return
	}
	tmp := filepath.Join(r.drive.dir, ".minio.sys", "tmp")
	must(r.t, os.RemoveAll(tmp))
	must(r.t, os.MkdirAll(filepath.Join(tmp, r.newID()), 0o755))
	work()
}

func (r *run) newID() string {
	r.lastID++
	return volumetest.ID(r.lastID)
}

func (r *run) minioCreatesBucket(versioned bool, writes int) {
	b := &bucket{name: fmt.Sprint("plain", len(r.ledger.buckets)), versioned: versioned}
	var settings volumetest.Settings
	if versioned {
		b.name = fmt.Sprint("versioned", len(r.ledger.buckets))
		settings.Versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	}
	r.volume.Bucket(b.name, settings)
	r.ledger.buckets = append(r.ledger.buckets, b)
	for range writes {
		r.minioAdds(r.chooseKey(b), r.smallData())
	}
}

// minioWrites uploads, overwrites and deletes a few objects in the volume.
func (r *run) minioWrites() {
	for _, b := range r.ledger.buckets {
		for range r.rand.IntN(6) {
			k := r.chooseKey(b)
			originals := where(k.versions, (*version).inVolume)
			switch choice := r.rand.IntN(6); {
			case choice == 0 && len(originals) > 0:
				r.minioDeletes(pick(r.rand, originals))
			case choice == 1 && b.versioned:
				r.minioAdds(k, "")
			default:
				r.minioAdds(k, r.smallData())
			}
		}
	}
	if r.rand.IntN(4) == 0 {
		r.minioCreatesBucket(r.rand.IntN(2) == 0, 4)
	}
}

// minioAdds writes a version, or a delete marker if data is empty.
func (r *run) minioAdds(k *key, data string) *version {
	time.Sleep(time.Millisecond) // listings cannot order two versions of the same millisecond
	v := &version{key: k, id: nullID, data: data, written: time.Now()}
	o := volumetest.Object{Data: []byte(data), ModTime: v.written, DeleteMarker: v.isMarker(), Inline: len(data) < inlineLimit}
	if k.bucket.versioned {
		v.id = r.newID()
		o.VersionID = v.id
	} else if i := slices.IndexFunc(k.versions, (*version).inVolume); i >= 0 {
		r.removeOriginal(k.versions[i])
	}
	r.volume.Put(k.bucket.name, k.name, o)
	v.files = []string{
		filepath.Join(r.drive.dir, r.volume.DataFile(k.bucket.name, k.name)),
		filepath.Join(r.drive.dir, r.volume.MetadataFile(k.bucket.name, k.name)),
	}
	k.minioWrote(v)
	r.t.Logf("  wrote %s", v)
	return v
}

func (r *run) minioDeletes(v *version) {
	r.t.Logf("  MinIO deletes %s", v)
	r.removeOriginal(v)
}

func (r *run) removeOriginal(v *version) {
	id := v.id
	if id == nullID {
		id = ""
	}
	r.volume.Delete(v.key.bucket.name, v.key.name, id)
	v.minioDeleted()
}

// filesAreGone reports whether a file of the original is missing.
func (v *version) filesAreGone() bool {
	return slices.ContainsFunc(v.files, func(path string) bool {
		_, err := os.Stat(path)
		return err != nil
	})
}

func (r *run) originals() []*version { return where(r.ledger.versions(), (*version).inVolume) }

// noteVanished records the originals that the node has deleted since the last call, and returns their number.
func (r *run) noteVanished() int {
	gone := where(r.originals(), (*version).filesAreGone)
	for _, v := range gone {
		v.vanished = time.Now()
	}
	if len(gone) == 0 {
		return 0
	}
	r.t.Logf("  %d originals were freed, and %d are left", len(gone), len(r.originals()))
	if r.minioStarts() {
		r.t.Error("MinIO still starts on a volume that lacks originals")
	}
	if !r.freeRequested {
		r.t.Error("originals were freed without a request")
	}
	return len(gone)
}

package nodebackup

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/partstore/partstore/internal/layout"
)

const (
	recordName = "verified"
	// maxRecordedDamage limits the chunks that the record names.
	maxRecordedDamage = 100_000
	// maxPromptSaves limits how often new damage rewrites the record between two regular saves.
	maxPromptSaves = 32
	// clockTolerance is how far in the future a recorded time may be, because another machine may have written it.
	clockTolerance = 5 * time.Minute
)

// Verification is what earlier commands have found out about the data of a backup.
type Verification struct {
	// Verified is the time since which all its data has been read. It is zero if that is not known.
	Verified time.Time   `json:"last_verified,omitzero"`
	Known    KnownDamage `json:"known_damage,omitzero"`
}

// KnownDamage has the counts of a Damage. They include what the backup has always lacked.
type KnownDamage struct {
	MissingChunks int `json:"missing_chunks"`
	LostParts     int `json:"lost_parts"`
}

// record says what has been read, and what was found. Nothing is deleted because of it.
type record struct {
	Rotation rotation                `json:"rotation"`
	Backups  map[string]Verification `json:"backups"` // by recordKey
	Damaged  []string                `json:"damaged"` // the IDs of stored chunks
	// Overflow says that Damaged is incomplete, so the next backup must read everything.
	Overflow bool `json:"overflow,omitempty"`
	// LastNumber is the highest number that a backup has had, so that a deleted backup's is not used again.
	LastNumber int `json:"last_number,omitempty"`
}

type checkedRecord struct {
	SHA256 string          `json:"sha256"`
	Record json.RawMessage `json:"record"`
}

// recordKey identifies a backup even if its number is used again.
func recordKey(s Summary) string { return fmt.Sprintf("%d-%d", s.Number, s.Created.UnixNano()) }

// decodeRecord returns a record in which nothing has been read if text is unusable. It drops times in the future.
func decodeRecord(text []byte, now time.Time) *record {
	var checked checkedRecord
	var r record
	intact := json.Unmarshal(text, &checked) == nil && digest(checked.Record) == checked.SHA256
	if !intact || json.Unmarshal(checked.Record, &r) != nil || !r.Rotation.valid() || r.Backups == nil {
		return &record{Rotation: rotation{Owed: verifyPeriod}, Backups: map[string]Verification{}}
	}
	latest := now.Add(clockTolerance)
	for i, read := range r.Rotation.Read {
		if read.After(latest) {
			r.Rotation.Read[i] = time.Time{}
		}
	}
	for key, v := range r.Backups {
		if v.Verified.After(latest) {
			r.Backups[key] = Verification{Known: v.Known}
		}
	}
	return &r
}

func (d *Dir) readRecord() *record {
	text, _ := readSmallFile(d.file(recordName), maxRecordBytes) // without it, everything is read again
	return decodeRecord(text, time.Now())
}

// loadRecord is readRecord for a command that saves the record again.
func (d *Dir) loadRecord() *record {
	r := d.readRecord()
	for _, text := range r.Damaged {
		if id, err := layout.ParseChunkID(text); err == nil {
			d.corrupt[id] = true
		}
	}
	d.record = r
	return r
}

// noteChecked remembers the state of a chunk that was just read.
func (d *Dir) noteChecked(c *chunk) {
	d.corruptMu.Lock()
	defer d.corruptMu.Unlock()
	if c.intact {
		delete(d.corrupt, c.id)
	} else if !d.corrupt[c.id] {
		d.corrupt[c.id] = true
		d.saveNewDamage()
	}
}

// saveNewDamage saves the record at once, because the next read of a failing drive may hang. The last such save
// says that the record is incomplete.
func (d *Dir) saveNewDamage() {
	d.findings++
	if d.record == nil || d.findings > maxPromptSaves {
		return
	}
	interim := *d.record
	interim.Overflow = interim.Overflow || d.findings == maxPromptSaves
	_ = d.writeRecord(&interim) // the save at the end reports the error
}

func (d *Dir) saveRecord(r *record) error {
	d.findings = 0
	return d.writeRecord(r)
}

func (d *Dir) writeRecord(r *record) error {
	if numbers, err := d.Numbers(); err != nil || len(numbers) == 0 { // the drive may have been unmounted
		return err
	}
	r.Damaged = nil
	mayBeHidden := d.unreadSegment() != nil
	for _, id := range slices.SortedFunc(maps.Keys(d.corrupt), layout.ChunkID.Compare) {
		if _, stored := d.storeOf(id).Size(id); stored || mayBeHidden {
			r.Damaged = append(r.Damaged, id.String())
		}
	}
	if len(r.Damaged) > maxRecordedDamage {
		r.Damaged = r.Damaged[:maxRecordedDamage]
		r.Overflow = true
	}
	text, err := r.encode()
	if err != nil {
		return err
	}
	if err := writeBytes(d.file(recordName), text); err != nil {
		return err
	}
	d.giveToOwner(d.file(recordName))
	return nil
}

func (r *record) encode() ([]byte, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	return json.Marshal(checkedRecord{digest(text), text})
}

// note records the damage of a backup whose data has all been read since the given time, which may be zero.
func (r *record) note(s Summary, damage Damage, since time.Time) {
	v := r.Backups[recordKey(s)]
	v.Known = KnownDamage{damage.MissingChunks, damage.LostParts}
	if since.After(v.Verified) {
		v.Verified = since
	}
	r.Backups[recordKey(s)] = v
}

// assess records which backups need chunks that are absent or known to be damaged. It reads no data. It returns the
// backups that have lost parts since they were made.
func (d *Dir) assess(ctx context.Context, r *record, since time.Time, progress Progress) (spoiled []int, _ error) {
	all, err := d.survey(ctx)
	if err != nil {
		return nil, err
	}
	progress(Status{Stage: "Checking that each backup has its data"})
	exists := map[string]bool{}
	for _, m := range all.usable {
		exists[recordKey(m.Summary)] = true
		if m.checkInventory() != nil {
			continue
		}
		damage, err := d.pass(ctx, m, func(chunks batch) error {
			for _, c := range d.stored(chunks) {
				c.intact = !d.corrupt[c.id]
			}
			return nil
		}, nil)
		if err != nil {
			return spoiled, err
		}
		r.note(m.Summary, damage, since)
		if damage.LostParts > m.LostParts {
			spoiled = append(spoiled, m.Number)
		}
	}
	if len(all.unread) == 0 {
		maps.DeleteFunc(r.Backups, func(key string, _ Verification) bool { return !exists[key] })
	}
	return spoiled, nil
}

// Verifications returns a function that says what is known about the data of a backup. It needs no lock.
func (d *Dir) Verifications() func(Summary) Verification {
	r := d.readRecord()
	cached := d.WriteCache() != ""
	return func(s Summary) Verification {
		v := r.Backups[recordKey(s)]
		if cached {
			v.Verified = time.Time{}
		}
		return v
	}
}

// VerifyAndRecord is Verify, but also saves the result for the list of backups and for the next backup. It only
// warns if it cannot, as on a read-only drive.
func (d *Dir) VerifyAndRecord(ctx context.Context, m *Manifest, progress Progress) (_ Damage, warnings []string, _ error) {
	r := d.loadRecord()
	began := time.Now()
	damage, err := d.Verify(ctx, m, progress)
	if err != nil {
		return damage, nil, err
	}
	if damage.ReadError != "" {
		began = time.Time{}
	}
	before := r.Backups[recordKey(m.Summary)].Known
	r.note(m.Summary, damage, began)
	if r.Backups[recordKey(m.Summary)].Known != before && !r.Overflow {
		if _, err := d.assess(ctx, r, time.Time{}, progress); err != nil {
			warnings = append(warnings, fmt.Sprintf("the other backups were not checked for the same damage: %v", err))
		}
	}
	if err := d.saveRecord(r); err != nil {
		warnings = append(warnings, fmt.Sprintf(`the result was not saved, so "partctl backup list" does not show it: %v`, err))
	}
	return damage, warnings, nil
}

package nodebackup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestEveryShareIsReadOnceAMonth(t *testing.T) {
	const day = 24 * time.Hour
	for name, tc := range map[string]struct{ every, actual, clock time.Duration }{
		"often":           {10 * time.Minute, 10 * time.Minute, 10 * time.Minute},
		"odd interval":    {5 * time.Hour, 5 * time.Hour, 5 * time.Hour},
		"nightly":         {day, day, day},
		"weekly":          {7 * day, 7 * day, 7 * day},
		"missed nights":   {day, 10 * day, 10 * day},
		"stopped clock":   {day, day, 0},
		"clock goes back": {day, day, -400 * day},
	} {
		now := time.Now()
		r := rotation{LastRun: now}
		var reads [shareCount]int
		for passed := time.Duration(0); passed < 210*day; passed += tc.actual {
			now = now.Add(tc.clock)
			for _, share := range r.begin(now, tc.every) {
				reads[share]++
				r.advance()
			}
		}
		for share, n := range reads {
			if n != 7 {
				t.Fatalf("%s: share %d was read %d times in 7 months", name, share, n)
			}
		}
	}
}

func TestAVerificationInTheFutureDoesNotCount(t *testing.T) {
	now := time.Now()
	then := now.AddDate(1, 0, 0)
	r := decodeRecord(nil, then)
	r.note(Summary{}, Damage{LostParts: 1}, then)
	for i := range r.Rotation.Read {
		r.Rotation.Read[i] = then
	}
	text, _ := r.encode()
	r = decodeRecord(text, now)
	if v := r.Backups[recordKey(Summary{})]; !v.Verified.IsZero() || v.Known.LostParts != 1 || !r.Rotation.allReadSince().IsZero() {
		t.Errorf("the record has %+v, read since %v", v, r.Rotation.allReadSince())
	}
}

func TestAHugeManifestIsDamaged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "1.json")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, maxManifestBytes+1)); err != nil {
		t.Fatal(err)
	}
	if _, err := readManifest(path, 1); !errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "larger than") {
		t.Errorf("reading it ends with %v", err)
	}
}

func FuzzVerificationRecord(f *testing.F) {
	f.Add([]byte(`{"rotation":{"next_share":119,"owed_ns":1},"backups":{}}`))
	f.Add([]byte(`{"rotation":{"next_share":-1},"backups":{}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		now := time.Now()
		r := decodeRecord(fmt.Appendf(nil, `{"sha256":%q,"record":%s}`, digest(text), text), now)
		r.note(Summary{}, Damage{}, now)
		if due := r.Rotation.begin(now, sharePeriod); len(due) == 0 || len(due) > shareCount || due[0] < 0 {
			t.Errorf("the shares %v are due", due)
		}
	})
}

package datadir

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// newCopied returns a test node that has secrets, and copies of node.json and secrets.json.
func newCopied(t *testing.T) *testNode {
	d := newTestNode(t)
	if err := errors.Join(SaveSecrets(d.path("data"), NewSecrets()), keepCopies(d.path("data"))); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d *testNode) contents(file string) []byte {
	d.t.Helper()
	b, err := os.ReadFile(d.path(file))
	if err != nil {
		d.t.Fatal(err)
	}
	return b
}

func (d *testNode) repair(want ...string) {
	d.t.Helper()
	for i := range want {
		want[i] = d.path(want[i])
	}
	if got, err := Repair(d.path("data"), []string{d.path("a"), d.path("b")}); err != nil || !slices.Equal(got, want) {
		d.t.Fatalf("Repair = %q, %v; want %q", got, err, want)
	}
}

func TestEveryFlippedBitIsDetectedOrHarmless(t *testing.T) {
	want := NewSecrets()
	b, err := encodeChecked(want)
	if err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(b) {
		flipped := slices.Clone(b)
		flipped[bit/8] ^= 1 << (bit % 8)
		var got Secrets
		if err := decodeChecked(flipped, &got); err == nil && !reflect.DeepEqual(got, want) {
			t.Fatalf("bit %d changed the secrets unnoticed:\n%s", bit, flipped)
		}
	}
}

func TestAnEditedFileIsAccepted(t *testing.T) {
	d := newCopied(t)
	d.write("data/"+SecretsFile, strings.Replace(string(d.contents("data/"+SecretsFile)), `"access_key_id": "`, `"access_key_id": "NEW`, 1))
	if s, err := LoadSecrets(d.path("data")); err != nil || !strings.HasPrefix(s.AccessKeyID, "NEW") {
		t.Errorf("LoadSecrets = %q, %v", s.AccessKeyID, err)
	}
	d.repair()
}

func TestRepairRestoresTheLatestContents(t *testing.T) {
	for _, file := range []string{"data/" + IdentityFile, "data/" + SecretsFile, "data/store/store", "b/store"} {
		for name, damage := range map[string]func(*testNode){
			"removed":   func(d *testNode) { d.rename(file, "elsewhere") },
			"truncated": func(d *testNode) { d.write(file, string(d.contents(file)[:20])) },
		} {
			t.Run(file+" "+name, func(t *testing.T) {
				d := newCopied(t)
				d.id.Gossip = "written after the copy was made"
				d.save()
				want := d.contents(file)
				damage(d)
				_ = keepCopies(d.path("data")) // keepCopies may fail, but must not copy the damaged file
				d.repair(file)
				if got := d.contents(file); !bytes.Equal(got, want) {
					t.Errorf("restored %q, want %q", got, want)
				}
				d.repair()
			})
		}
	}
}

func TestErrorsNameTheRepairCommand(t *testing.T) {
	d := newCopied(t)
	command := "partd repair --data-dir " + d.path("data")
	d.rename("b/store", "elsewhere")
	d.check([]string{"a", "b"}, "store: store", "a: a", "b: b: "+command+" --store-dirs "+d.path("b"))
	d.rename("data/"+IdentityFile, "elsewhere")
	d.write("data/"+SecretsFile, "{")
	_, errIdentity := Load(d.path("data"), "")
	_, errSecrets := LoadSecrets(d.path("data"))
	for _, err := range []error{errIdentity, errSecrets} {
		if err == nil || !strings.HasSuffix(err.Error(), command) {
			t.Errorf("error %v does not end with %q", err, command)
		}
	}
}

func TestRepairLeavesTheStoreOfAnotherNodeAlone(t *testing.T) {
	d, other := newCopied(t), newTestNode(t)
	other.write("b/store", "damaged")
	if got, err := Repair(d.path("data"), []string{other.path("b")}); err != nil || len(got) > 0 {
		t.Errorf("Repair = %q, %v", got, err)
	}
}

func TestRepairRefusesADamagedCopy(t *testing.T) {
	d := newCopied(t)
	d.write("data/"+SecretsFile, "damaged")
	d.write("data/"+SecretsFile+copySuffix, "damaged too")
	if _, err := Repair(d.path("data"), nil); !errors.Is(err, errDamaged) || string(d.contents("data/"+SecretsFile)) != "damaged" {
		t.Errorf("Repair = %v", err)
	}
}

func TestRepairLetsAStoreOpenWithoutItsSegments(t *testing.T) {
	d := newCopied(t)
	d.rename("b/segments", "elsewhere")
	d.check([]string{"a", "b"}, "store: store", "a: a", "b: b: partd repair")
	d.repair("b/segments")
	for _, s := range d.open("a", "b") {
		if s.Err != nil {
			t.Errorf("drive in %s: %v", s.Dir, s.Err)
		}
		d.close(s)
	}
}

func TestOnlyALostStoreIsReplaced(t *testing.T) {
	d := newCopied(t)
	if _, err := ReplaceDrive(d.path("data"), nil); err == nil {
		t.Fatal("replaced a store that is there")
	}
	d.rename("data/store", "moved")
	if _, err := ReplaceDrive(d.path("data"), []string{d.path("moved")}); err == nil {
		t.Fatal("replaced a store that is in another directory")
	}
	d.check([]string{"a", "b"}, "store: store: --new-drive", "a: a", "b: b")
	if lost, err := ReplaceDrive(d.path("data"), nil); err != nil || lost != d.had[StoreDir] {
		t.Fatalf("ReplaceStore = %v, %v", lost, err)
	}
	d.check([]string{"a", "b", "moved"}, "store: new", "a: a", "b: b", "moved: store")
}

func TestAStartingNodeRestoresStoreIdentities(t *testing.T) {
	d := newCopied(t)
	d.write("data/store/store", "damaged")
	d.rename("b/store", "elsewhere")
	RestoreDriveIdentities(d.path("data"), []string{d.path("a"), d.path("b")}, d.id, slog.New(slog.DiscardHandler))
	d.check([]string{"a", "b"}, "store: store", "a: a", "b: b")
}

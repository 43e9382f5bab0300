package metadatatest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

// kmsBench is a registry with the KMS key "k", the plain bucket "plain", and the bucket "locked" with object lock.
// "plain" has the unencrypted objects m0 to m4.
type kmsBench struct {
	*metadatatest.Registry
	t    *testing.T
	part func(int) metadata.Part
}

var kmsDataKey = metadata.Optional{DataKey: sse.DataKeyHeader{Mode: sse.Mode{Algorithm: sse.KMS, KeyID: "alias/k"}, Version: sse.VersionID{1}}.Encode()}

func kmsKey(version byte) metadata.KMSKey {
	return metadata.KMSKey{Name: "k", Versions: []metadata.KMSKeyVersion{{ID: sse.VersionID{version}, Sealed: []byte{1}}}}
}

func newKMSBench(t *testing.T) kmsBench {
	r := metadatatest.New(t, metadata.Version9)
	b := kmsBench{r, t, newCoordinator(t, r)}
	must(t, r.CreateKMSKey(t.Context(), kmsKey(1)))
	for _, name := range []string{"plain", "locked"} {
		must(t, r.CreateBucket(t.Context(), metadata.Bucket{Name: name, Owner: metadata.RootUser}))
	}
	must(t, r.ConfigureBucket(t.Context(), metadata.BucketChange{Bucket: "locked", Versioning: metadata.VersioningEnabled, EnableLock: true}))
	for i := range 5 {
		must(t, b.put("plain", fmt.Sprint("m", i), metadata.Optional{}))
	}
	return b
}

func (b kmsBench) put(bucket, key string, o metadata.Optional) error {
	_, err := b.PutObject(b.t.Context(), metadata.PutObject{Bucket: bucket, Key: key, ID: layout.NewUploadID(), Part: b.part(0), Optional: o})
	return err
}

func (b kmsBench) object(bucket, key string) metadata.Object {
	o, err := b.Object(b.t.Context(), bucket, key)
	must(b.t, err)
	return o
}

// deleteKey runs up to `steps` steps of one row each.
func (b kmsBench) deleteKey(steps int, allowDataLoss bool, now time.Time) (deleted bool, err error) {
	for ; steps > 0 && !deleted && err == nil; steps-- {
		_, deleted, err = b.StepKMSKeyDeletion(b.t.Context(), metadata.KMSKeyDeletionStep{Name: "k", AllowDataLoss: allowDataLoss, Now: now, Rows: 1})
	}
	return deleted, err
}

func (b kmsBench) wantInUse(allowDataLoss bool, want metadata.KMSKeyInUseError) {
	b.t.Helper()
	deleted, err := b.deleteKey(100, allowDataLoss, time.Now())
	if got, ok := errors.AsType[*metadata.KMSKeyInUseError](err); deleted || !ok || *got != want {
		b.t.Errorf("deleted %t, %v; want %v", deleted, err, &want)
	}
}

// kmsWrites are the ways to create a row with a data key. Each row sorts before plain/m1.
var kmsWrites = map[string]func(kmsBench) error{
	"put": func(b kmsBench) error { return b.put("plain", "a", kmsDataKey) },
	"append": func(b kmsBench) error {
		_, err := b.AppendObject(b.t.Context(), metadata.AppendObject{Bucket: "plain", Key: "a", Create: true, ID: layout.NewUploadID(), Part: b.part(0), Optional: kmsDataKey})
		return err
	},
	"copy": func(b kmsBench) error {
		_, err := b.CopyObject(b.t.Context(), metadata.CopyObject{Source: b.object("plain", "m4"), Bucket: "plain", Key: "a", Optional: kmsDataKey})
		return err
	},
	"move": func(b kmsBench) error {
		_, err := b.CopyObject(b.t.Context(), metadata.CopyObject{Source: b.object("plain", "m4"), Bucket: "plain", Key: "a", Move: true, Optional: kmsDataKey})
		return err
	},
	"upload": func(b kmsBench) error {
		return b.CreateUpload(b.t.Context(), metadata.Upload{UploadRef: metadata.UploadRef{Bucket: "plain", Key: "a", ID: layout.NewUploadID()}, Optional: kmsDataKey})
	},
	"hidden upload": func(b kmsBench) error {
		return b.CreateHiddenUpload(b.t.Context(), metadata.Upload{UploadRef: metadata.HiddenUpload("plain", "a", layout.NewUploadID()), Optional: kmsDataKey})
	},
}

func TestAWriteBehindTheScanKeepsItsKMSKey(t *testing.T) {
	for name, write := range kmsWrites {
		t.Run(name, func(t *testing.T) {
			b := newKMSBench(t)
			if deleted, err := b.deleteKey(4, false, time.Now()); deleted || err != nil {
				t.Fatalf("the scan has ended early: %t, %v", deleted, err)
			}
			must(t, write(b))
			b.wantInUse(false, metadata.KMSKeyInUseError{Bucket: "plain", Key: "a", Upload: name == "upload" || name == "hidden upload"})
			if deleted, err := b.deleteKey(100, true, time.Now()); !deleted {
				t.Errorf("with the override: %v", err)
			}
		})
	}
}

func TestNoWriteCommitsUnderADisabledOrDeletedKMSKey(t *testing.T) {
	b, disabled := newKMSBench(t), kmsKey(1)
	open := upload("plain")
	open.Optional = kmsDataKey
	must(t, b.CreateUpload(t.Context(), open))
	must(t, b.CommitPart(t.Context(), open.UploadRef, b.part(1)))
	refused := func(want error) {
		t.Helper()
		for name, write := range kmsWrites {
			if err := write(b); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", name, err, want)
			}
		}
		if _, err := b.CompleteUpload(t.Context(), metadata.CompleteUpload{UploadRef: open.UploadRef, Parts: []metadata.CompletePart{{Number: 1}}}); !errors.Is(err, want) {
			t.Errorf("complete: %v, want %v", err, want)
		}
	}
	disabled.Disabled = true
	must(t, b.ChangeKMSKey(t.Context(), kmsKey(1), disabled))
	refused(metadata.ErrKMSKeyDisabled)
	if deleted, err := b.deleteKey(100, true, time.Now()); !deleted {
		t.Fatal(err)
	}
	refused(metadata.ErrKMSKeyNotFound)
	must(t, b.CreateKMSKey(t.Context(), kmsKey(2)))
	refused(metadata.ErrKMSKeyNotFound)
	if deleted, err := b.deleteKey(100, false, time.Now()); !deleted {
		t.Errorf("the upload of the earlier key protects the later one: %v", err)
	}
}

func TestALockKeepsItsKMSKeyDespiteTheOverride(t *testing.T) {
	until := time.Now().Add(time.Hour).Truncate(time.Second)
	for name, c := range map[string]struct {
		lock     metadata.VersionChange
		endsByAt bool // the wall clock alone ends the lock
	}{
		"legal hold": {lock: metadata.VersionChange{Hold: metadata.HoldOn}},
		"governance": {metadata.VersionChange{Retention: &metadata.Retention{Mode: metadata.Governance, Until: until}}, true},
		"compliance": {lock: metadata.VersionChange{Retention: &metadata.Retention{Mode: metadata.Compliance, Until: until}}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newKMSBench(t)
			must(t, b.put("locked", "a", kmsDataKey))
			if deleted, err := b.deleteKey(4, true, time.Now()); deleted || err != nil {
				t.Fatalf("the scan has ended early: %t, %v", deleted, err)
			}
			c.lock.Seen = b.object("locked", "a")
			must(t, b.ChangeVersion(t.Context(), c.lock))
			b.wantInUse(true, metadata.KMSKeyInUseError{Bucket: "locked", Key: "a", Locked: true})
			must(t, b.put("locked", "a", metadata.Optional{})) // the locked version becomes noncurrent
			b.wantInUse(true, metadata.KMSKeyInUseError{Bucket: "locked", Key: "a", Locked: true})
			if deleted, err := b.deleteKey(100, true, until.Add(time.Hour)); deleted != c.endsByAt {
				t.Errorf("with the clock set forward: deleted %t, %v", deleted, err)
			}
		})
	}
}

func TestAKMSKeyKeepsItsVersionsAndLosesDeletedUsers(t *testing.T) {
	b, granted := newKMSBench(t), kmsKey(1)
	if err := b.ChangeKMSKey(t.Context(), kmsKey(1), kmsKey(2)); !errors.Is(err, metadata.ErrInvalid) {
		t.Errorf("replacing a version: %v", err)
	}
	granted.Users = []string{"usr-ann"}
	if err := b.ChangeKMSKey(t.Context(), kmsKey(1), granted); !errors.Is(err, metadata.ErrUserNotFound) {
		t.Errorf("granting to an unknown user: %v", err)
	}
	must(t, b.CreateUser(t.Context(), metadata.User{ID: "usr-ann", Name: "ann"}))
	must(t, b.ChangeKMSKey(t.Context(), kmsKey(1), granted))
	must(t, b.DeleteUser(t.Context(), "usr-ann"))
	if k, err := b.KMSKey(t.Context(), "k", metadata.ReadCurrent); err != nil || k.Grants("usr-ann") {
		t.Errorf("after deleting the user: %+v, %v", k, err)
	}
}

func TestSSEKMSWaitsForClusterVersion9(t *testing.T) {
	r := metadatatest.New(t, metadata.Version8)
	b := kmsBench{r, t, newCoordinator(t, r)}
	must(t, r.CreateBucket(t.Context(), metadata.Bucket{Name: "plain", Owner: metadata.RootUser}))
	const document = "\x02<C><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></C>"
	for i, err := range []error{
		r.CreateKMSKey(t.Context(), kmsKey(1)), b.put("plain", "a", kmsDataKey), r.ChangeSetting(t.Context(), "plain", metadata.SettingEncryption, []byte(document)),
	} {
		if !errors.Is(err, metadata.ErrNotYet) {
			t.Errorf("command %d: %v", i, err)
		}
	}
}

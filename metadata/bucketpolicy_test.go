package metadata

import (
	"errors"
	"testing"
	"testing/synctest"
)

// Below Version7, CreateBucketWithPolicy needs two commands instead of one. The result must be the same in both
// versions.
func TestCreateBucketWithPolicyInEachVersion(t *testing.T) {
	for _, version := range []Version{Version6, Version7} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 1)
			trackMinVersions(w)
			w.form(1)
			defer w.close()
			lead := w.theLeader()
			if err := lead.RaiseVersion(t.Context(), version); err != nil {
				t.Fatal(err)
			}
			w.allHave(version)
			bucket := Bucket{Name: "public", Owner: "usr-root"}
			if err := lead.CreateBucketWithPolicy(t.Context(), bucket, []byte("first")); err != nil {
				t.Fatalf("version %d: %v", version, err)
			}
			if err := lead.CreateBucketWithPolicy(t.Context(), bucket, []byte("second")); !errors.Is(err, ErrBucketExists) {
				t.Errorf("version %d: creating it again = %v, want ErrBucketExists", version, err)
			}
			if policy, err := lead.Setting(t.Context(), bucket.Name, SettingPolicy); err != nil || string(policy) != "first" {
				t.Errorf("version %d: policy %q, %v; want the first", version, policy, err)
			}
		})
	}
}

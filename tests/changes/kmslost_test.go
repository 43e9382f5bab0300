package changes

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/node/admin"
)

func (s site) loseKMSKey(name string) {
	s.T.Helper()
	for deleted := false; !deleted; {
		step, err := admin.DeleteKMSKey.Call(s.T.Context(), s.Admin(1), admin.KMSKeyDeletion{Name: name, AllowDataLoss: true})
		s.Must(err)
		deleted = step.Deleted
	}
}

// replicateWithOwnKey replicates two objects with a KMS key that has the bucket's name, and one with another key.
func replicateWithOwnKey(s, other site, name string) (bucketClient, *destination) {
	source, d := s.newSource(name), s.addByName(name, other)
	if strings.HasSuffix(name, "versioned") {
		source.ok("PUT", "", "versioning", versioningOn)
	}
	s.createKMSKeys(name)
	other.createKMSKeys(name)
	source.replicate(ruleTo(name))
	source.ok("PUT", "intact", "", "secret", withKey("a")...)
	source.putParts("parts", []int{10}, withKey(name)...)
	source.ok("PUT", "small", "", "secret", withKey(name)...)
	source.awaitIdle()
	return source, d
}

func kmsCopiesWithALostKeyAreSentAgain(s, other site, name string) {
	source, d := replicateWithOwnKey(s, other, name)
	wantFindings := func(want ...string) {
		s.T.Helper()
		for _, bytes := range []bool{false, true} {
			_, found, err := s.verify(admin.VerifyRequest{Bucket: name, Target: name, Bytes: bytes})
			if err != nil || !slices.EqualFunc(found, want, strings.HasPrefix) {
				s.T.Errorf("with bytes=%t, the comparison finds %q, want %q: %v", bytes, found, want, err)
			}
		}
	}
	source.ok("DELETE", "", "replication", "")
	other.disableKMSKey(name, true)
	wantFindings("not_compared parts", "not_compared small")

	other.loseKMSKey(name)
	other.createKMSKeys(name)
	wantFindings("unreadable_at_target parts", "unreadable_at_target small")

	source.replicate(ruleTo(name))
	source.awaitIdle()
	d.wantBody("small", "secret")
	wantFindings()
}

func kmsKeyLossReachesTheSource(s, other site, name string) {
	source, d := replicateWithOwnKey(s, other, name)
	other.loseKMSKey(name)
	source.awaitState(admin.FeedFailing, "KMS")
	other.createKMSKeys(name)
	source.awaitIdle()
	d.wantKey("parts", name)
	d.wantBody("small", "secret")
}

package object

import (
	"maps"
	"testing"

	"github.com/partstore/partstore/metadata"
)

// Existing data uses these attribute names, so they must not change, whatever header names the client APIs use.
func TestAttributesAreKeptUnderTheirOldNames(t *testing.T) {
	a := Attributes{"content-type": "text/plain"}
	a.SetStorageClass(InfrequentAccess)
	a.SetUser("color", "blue")
	a.setKey(&CustomerKey{})
	want := metadata.Headers{
		"content-type": "text/plain", "x-qs-storage-class": "STANDARD_IA", "x-qs-meta-color": "blue",
		"x-qs-encryption-customer-algorithm": "AES256", "x-qs-encryption-customer-key-md5": "cLyPS3KoaSFGi/joRB3OUQ==",
	}
	if !maps.Equal(a, Attributes(want)) {
		t.Errorf("kept as %q, want %q", a, want)
	}
	if user := maps.Collect(a.User()); !maps.Equal(user, map[string]string{"color": "blue"}) {
		t.Errorf("the client's own are %q", user)
	}
	a.SetStorageClass("")
	a.setKey(nil)
	if len(a) != 2 || a.StorageClass() != Standard || a.Encrypted() {
		t.Errorf("after they were taken away: %q", a)
	}
}

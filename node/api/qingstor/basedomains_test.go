package qingstor

import (
	"testing"

	"github.com/partstore/partstore/internal/front"
)

func TestLocalhostAndWildcardBaseDomains(t *testing.T) {
	bases := front.NewDomains([]string{"*.qs.example.test", "partstore.localhost"})
	for host, want := range map[string]string{
		"photos.qs.example.test": "photos", "qs.example.test": "inpath",
		"photos.localhost": "photos", "photos.pek3a.localhost": "photos", "pek3a.localhost": "inpath", "localhost": "inpath",
		"partstore.localhost": "inpath", "photos.partstore.localhost": "photos",
	} {
		if a, err := locate(host, "/inpath/key", bases, "pek3a", ""); err != nil || a.bucket != want {
			t.Errorf("%s: %+v, %v; want the bucket %s", host, a, err, want)
		}
	}
	// Anonymous listings at plain localhost are answered, not redirected to a zone.
	if a, err := locate("localhost", "/photos", bases, "pek3a", ""); err != nil || a.base != "" {
		t.Errorf("localhost: %+v, %v", a, err)
	}
}

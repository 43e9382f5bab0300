package provision

import (
	"testing"

	"github.com/partstore/partstore/metadata"
)

func TestProvidersShareAnIssuer(t *testing.T) {
	f := newFixture(t, metadata.Known)
	const both = "providers: {east: {issuer: 'https://k8s.example', audience: a}, west: {issuer: 'https://k8s.example', audience: a, internal_url: "
	f.start(both + "'https://west.example'}}")
	f.apply(both+"'https://west.example'}}", "")
	f.apply(both+"'https://new.example'}}", "provider west changed internal_url")
}

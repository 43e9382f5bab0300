package metadata

import (
	"testing"

	"github.com/partstore/partstore/internal/test/released"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// An earlier release must decode the messages that this release sends between registries, and encode them to the
// same bytes.
func TestReleaseReadsWhatRegistriesSay(t *testing.T) { released.Beside(t, repeatAll) }

func repeatAll(t *testing.T, old *released.Reader) {
	knows := func(kind messageKind) bool {
		since := map[messageKind]Version{
			messageMark:   Version2, // the first release refuses this message, which askMark handles
			messageReach:  Version7,
			messageLogEnd: Version7,
		}
		return since[kind] <= Version(old.Version)
	}
	for _, q := range requestSamples() {
		if knows(q.kind) {
			old.Repeats("request", mustEncodeValue(t, q.code))
		}
	}
	for _, a := range responseSamples() {
		if knows(a.kind) {
			old.Repeats("answer", mustEncodeValue(t, a.code))
		}
	}
}

func mustEncodeValue(t *testing.T, code func(*codec.Coder)) []byte {
	t.Helper()
	b, err := codec.Encode(code)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

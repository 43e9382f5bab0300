package calls

import (
	"context"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

type scrubRequest struct {
	Store layout.StoreID `json:"store"`
}

// Handler must accept an empty request, which partctl and nodes of earlier releases send to some services. It must
// also ignore unknown fields, and reject malformed JSON.
func TestHandlerDecodesRequests(t *testing.T) {
	serve := Handler(func(_ context.Context, _ layout.NodeID, r scrubRequest) (scrubRequest, error) { return r, nil })
	store := layout.NewStoreID()
	for request, want := range map[string]string{
		"":   `{"store":"` + layout.StoreID{}.String() + `"}`,
		"{}": `{"store":"` + layout.StoreID{}.String() + `"}`,
		`{"store":"` + store.String() + `","later":1}`: `{"store":"` + store.String() + `"}`,
		`{"store":`: "",
	} {
		got, err := serve(t.Context(), layout.NodeID{}, []byte(request))
		if string(got) != want || (err == nil) != (want != "") {
			t.Errorf("%q is answered %q, %v; want %q", request, got, err, want)
		}
	}
}

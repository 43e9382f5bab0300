package calls

import (
	"context"
	"testing"

	"github.com/partstore/partstore/internal/layout"
)

type scrubRequest struct {
	Drive layout.DriveID `json:"store"`
}

// Handler must accept an empty request, which partctl and nodes of earlier releases send to some services. It must
// also ignore unknown fields, and reject malformed JSON.
func TestHandlerDecodesRequests(t *testing.T) {
	serve := Handler(func(_ context.Context, _ layout.NodeID, r scrubRequest) (scrubRequest, error) { return r, nil })
	drive := layout.NewDriveID()
	for request, want := range map[string]string{
		"":   `{"store":"` + layout.DriveID{}.String() + `"}`,
		"{}": `{"store":"` + layout.DriveID{}.String() + `"}`,
		`{"store":"` + drive.String() + `","later":1}`: `{"store":"` + drive.String() + `"}`,
		`{"store":`: "",
	} {
		got, err := serve(t.Context(), layout.NodeID{}, []byte(request))
		if string(got) != want || (err == nil) != (want != "") {
			t.Errorf("%q is answered %q, %v; want %q", request, got, err, want)
		}
	}
}

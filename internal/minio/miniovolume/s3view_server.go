package miniovolume

import (
	"errors"
	"io"
	"maps"
	"net/http"

	"github.com/partstore/partstore/internal/signature"
)

// Handler serves the S3 API of Transport over HTTP. It answers only requests that are signed with the given key.
func (v *Volume) Handler(accessKeyID, secret string) http.Handler {
	view, verifier := &s3View{volume: v}, &signature.Verifier{RefuseVersion2: true}
	secretOf := func(id string) (string, bool, error) { return secret, id == accessKeyID && secret != "", nil }
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var resp *http.Response
		if signed, err := verifier.Verify(r, "", secretOf); err != nil || signed.AccessKeyID == "" {
			resp = errorResponse(accessDenied(err))
		} else {
			resp = view.respond(r)
		}
		defer resp.Body.Close()
		w.Header()["Content-Type"] = nil // or net/http would guess one for an object that has none
		maps.Copy(w.Header(), resp.Header)
		w.WriteHeader(resp.StatusCode)
		if _, err := io.Copy(w, resp.Body); err != nil {
			panic(http.ErrAbortHandler) // closes the connection, so that the response cannot look complete
		}
	})
}

func accessDenied(cause error) error {
	denied := &s3Error{status: http.StatusForbidden, code: "AccessDenied", message: "Access Denied."}
	if e, ok := errors.AsType[*signature.Error](cause); ok {
		denied.code, denied.message = string(e.Code), e.Message
	}
	return denied
}

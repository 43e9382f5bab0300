package s3

import (
	"context"
	"net/http"
	"slices"

	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// consoleCaller is the user of a request that the console makes in process.
type consoleCaller struct {
	credential iam.Credential
	operations []string
}

type consoleKey struct{}

// AsConsoleUser returns a context for a request whose caller the console has authenticated. The
// request is read in path style and authorized like a signed one, and CORS does not apply to it.
// It is refused unless it is one of the operations, which are named as in the access log.
func AsConsoleUser(ctx context.Context, credential iam.Credential, operations []string) context.Context {
	return context.WithValue(ctx, consoleKey{}, &consoleCaller{credential, operations})
}

// consoleCallerOf returns nil for a request that came through the S3 port.
func consoleCallerOf(r *http.Request) *consoleCaller {
	caller, _ := r.Context().Value(consoleKey{}).(*consoleCaller)
	return caller
}

// admitConsoleUser replaces authentication. Policy conditions see a version 4 signature in the
// header, with an unsigned payload.
func (c *call) admitConsoleUser() error {
	c.caller = &c.console.credential
	c.signing = newSigning(false, "REST-HEADER", c.Now().UTC().Format("20060102T150405Z"))
	if !slices.Contains(c.console.operations, c.route.op) {
		return object.Refuse(signature.InvalidRequest, "The operation %s is not available through the console.", c.route.op)
	}
	return nil
}

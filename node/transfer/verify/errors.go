package verify

import (
	"fmt"
	"net/http"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/transfer/remote"
)

// targetError ends a comparison because of the target. It does not wrap its cause, because a timeout
// there is not one of this cluster.
type targetError string

func (e targetError) Error() string { return "cannot compare with the target: " + string(e) }
func (targetError) Unwrap() error   { return admin.ErrTargetFailed }

// failed turns an error of the target into a targetError.
func failed(err error) error {
	switch status := remote.Status(err); {
	case err == nil:
		return nil
	case status == http.StatusLoopDetected:
		return targetError("its URL leads to this very bucket; set the address of the other store with \"partctl target update\"")
	case status != 0 && !remote.FromS3(err):
		return targetError(fmt.Sprintf("%v: %v", remote.ErrNotS3, err))
	}
	return targetError(err.Error())
}

func denied(err error) bool { return remote.Code(err) == "AccessDenied" }

// needs is failed for a request that requires a permission.
func needs(err error, permission string) error {
	if denied(err) {
		return targetError(fmt.Sprintf("its access key needs %s: %v", permission, err))
	}
	return failed(err)
}

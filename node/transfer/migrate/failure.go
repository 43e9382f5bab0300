package migrate

import (
	"errors"
	"strings"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

func failureOf(err error) metadata.StubFailure {
	f := metadata.StubFailure{Failure: err.Error(), Cause: metadata.FailureOther}
	if remote.Code(err) == miniovolume.CodeUnreadable || errors.As(err, new(*miniovolume.UnreadableError)) {
		f.Cause = metadata.FailureUnreadable
	}
	return f
}

// IsUnreadable reports whether a copy has failed because a MinIO volume could not supply the version.
func IsUnreadable(f metadata.StubFailure) bool {
	if f.Cause == metadata.FailureUnclassified { // only the text was stored
		return strings.Contains(f.Failure, miniovolume.CodeUnreadable)
	}
	return f.Cause == metadata.FailureUnreadable
}

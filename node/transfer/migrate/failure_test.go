package migrate

import (
	"errors"
	"fmt"
	"testing"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

func TestOnlyAnUnclassifiedFailureIsJudgedByItsText(t *testing.T) {
	const code = miniovolume.CodeUnreadable
	for f, want := range map[metadata.StubFailure]bool{
		failureOf(fmt.Errorf("read: %w", &remote.Error{Code: code})): true,
		failureOf(errors.New("too much metadata: " + code)):          false,
		{Failure: "reworded", Cause: metadata.FailureUnreadable}:     true,
		{Failure: code + ": damaged"}:                                true,
		{Failure: "access denied"}:                                   false,
	} {
		if IsUnreadable(f) != want {
			t.Errorf("%+v: unreadable is not %t", f, want)
		}
	}
}

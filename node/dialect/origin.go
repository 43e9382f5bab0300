package dialect

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// WithOrigin returns a context whose changes the change feed attributes to a request. Actions
// that change no object get ctx back, so they cost nothing.
func WithOrigin(ctx context.Context, do object.Action, who *object.Subject, requestID string) context.Context {
	origin := metadata.Origin{User: who.User, RequestID: requestID, UserAgent: who.Agent}
	switch do {
	case object.Public: // the only such request that writes
		origin.Cause = metadata.CauseForm
	case object.CreateObject, object.MoveObject, object.FetchObject, object.CompleteUpload, object.AbortUpload,
		object.DeleteObject, object.DeleteObjects, object.WriteTags:
	default:
		return ctx
	}
	if who.From.IsValid() {
		origin.Address = who.From.String()
	}
	return metadata.WithOrigin(ctx, origin)
}

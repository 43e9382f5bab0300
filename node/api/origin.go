package api

import (
	"context"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/policy"
)

// WithOrigin returns a context whose changes the change feed attributes to a request. Actions
// that change no object get ctx back, so they cost nothing.
func WithOrigin(ctx context.Context, do policy.Action, who *policy.Subject, requestID string) context.Context {
	origin := metadata.Origin{User: who.User, RequestID: requestID, UserAgent: who.Agent}
	switch do {
	case policy.Public: // the only such request that writes
		origin.Cause = metadata.CauseForm
	case policy.CreateObject, policy.MoveObject, policy.FetchObject, policy.CompleteUpload, policy.AbortUpload,
		policy.DeleteObject, policy.DeleteObjects, policy.WriteTags:
	default:
		return ctx
	}
	if who.From.IsValid() {
		origin.Address = who.From.String()
	}
	return metadata.WithOrigin(ctx, origin)
}

package txn

import (
	"context"
	"strings"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// maxOriginField limits each string of an Origin, in bytes. The limit is small because the origin is written to
// the Raft log with every change.
const maxOriginField = 128

func (o *Origin) texts() [4]*string {
	return [...]*string{&o.User, &o.Address, &o.RequestID, &o.UserAgent}
}

func (o *Origin) Code(c *codec.Coder) {
	if codec.Uint(c, &o.Cause, CauseCopy); o.Cause == CauseCopy {
		Needs(c, Version9)
	}
	for _, text := range o.texts() {
		c.String(text, maxOriginField)
	}
}

type originKey struct{}

// WithOrigin returns a context that attaches o to the commands that are proposed with that context. Each string is
// truncated to 128 bytes. The registry ignores the origin when it detects duplicate commands, so a retry of a
// command may have a different origin.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	for _, text := range o.texts() {
		*text = TruncateText(*text, maxOriginField)
	}
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the origin that WithOrigin has set, or the zero value.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

// TruncateText shortens s to at most limit bytes without splitting a character.
func TruncateText(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "")
}

// Cause says what issued a command. The values are stored and must not change.
type Cause uint8

// The causes of a change.
const (
	CauseRequest   Cause = iota // a client's request, other than a form upload
	CauseForm                   // a browser form upload
	CauseLifecycle              // a lifecycle rule
	// CauseCopy is a server-side copy that writes new parts instead of sharing those of the source. Such a copy is
	// committed like a PUT, so only the cause identifies it as a copy. It requires cluster version 9.
	CauseCopy
)

// Origin describes the request that caused a change, for event notifications. Unknown fields are empty.
type Origin struct {
	Cause     Cause
	User      string // user ID
	Address   string // the client's IP address
	RequestID string
	UserAgent string
}

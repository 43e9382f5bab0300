package catalog

import (
	"context"
	"strings"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// maxOriginField limits each text of an Origin, in bytes. Every write carries its origin in the log.
const maxOriginField = 128

func (o *Origin) texts() [4]*string {
	return [...]*string{&o.User, &o.Address, &o.RequestID, &o.UserAgent}
}

func (o *Origin) code(c *codec.Coder) {
	codec.Uint(c, &o.Cause, CauseLifecycle)
	for _, text := range o.texts() {
		c.String(text, maxOriginField)
	}
}

type originKey struct{}

// WithOrigin returns a context whose commands report o as their origin. Each text is truncated to
// 128 bytes. The origin is not part of a command's identity, so a retry may have another one.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	for _, text := range o.texts() {
		*text = truncateText(*text, maxOriginField)
	}
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the origin that WithOrigin has set, or the zero value.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}

// truncateText shortens s to at most limit bytes without splitting a character.
func truncateText(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "")
}

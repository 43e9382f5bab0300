package qingstor

import (
	"context"
	"math"
	"net/http"
	"strconv"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

const nextPosition = "X-Qs-Next-Append-Position"

// appendObject extends an object at its end, or creates one. The request's headers apply only when it creates the
// object.
func (c *call) appendObject(ctx context.Context) error {
	position, ok := decimal[int64](c.query.get("position"), math.MaxInt64)
	if !ok || !c.query.has("append") {
		return object.Refuse(object.ErrInvalid, "Append needs the parameters append and position, which is a decimal number")
	}
	attributes, err := readAttributes(c.r.Header)
	if err != nil {
		return err
	}
	payload, err := c.payload()
	if err != nil {
		return err
	}
	o, err := c.Objects.Append(ctx, c.draft(c.addr.key, attributes), position, payload, c.authorizeAppend)
	if err != nil {
		return err
	}
	c.w.Header().Set("ETag", quoted(o.ETag))
	c.w.Header().Set(nextPosition, strconv.FormatInt(o.Size, 10))
	return c.empty(http.StatusOK)
}

// writeAppendable reports the position of an object's next append.
func writeAppendable(h http.Header, o metadata.Object) {
	if o.Appendable {
		h.Set("X-Qs-Object-Type", "appendable")
		h.Set(nextPosition, strconv.FormatInt(o.Size, 10))
	}
}

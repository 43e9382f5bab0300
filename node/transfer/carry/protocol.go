package carry

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/partstore/partstore/node/transfer/remote"
)

const (
	// pollWait is how long a carrier holds a Poll if it has no news. It is far below the timeout of a call.
	pollWait = 500 * time.Millisecond
	// lease is how long a carrier keeps a task, or its result, without a Poll.
	lease = 10 * time.Second
	// unlimited is the credit if the target has no bandwidth limit.
	unlimited = math.MaxInt64
)

// errDeclined means that a node has not done a task, although nothing is wrong with it.
var errDeclined = errors.New("the node has declined the transfer")

// errStoreBusy means that the other store is overloaded, so further carriers would only add to its load.
var errStoreBusy = fmt.Errorf("%w: the store is overloaded", errDeclined)

// Poll starts, continues or stops a task. It may be repeated.
type Poll struct {
	ID     string `json:"id"`
	Order  *Order `json:"order,omitempty"` // only in the first
	Credit int64  `json:"credit"`          // the bytes that the task may have moved in total
	Stop   bool   `json:"stop,omitempty"`
}

// Order describes a task. It has no credentials or plain keys; the carrier takes those from its own registry.
type Order struct {
	Kind    string `json:"kind"`
	Target  string `json:"target"`
	Bucket  string `json:"bucket"`
	Request []byte `json:"request"`
}

// Report is the response to a Poll. The task has ended if it has a Result or a Failure, or is Declined.
type Report struct {
	Moved     int64  `json:"moved"`
	Wanted    int64  `json:"wanted,omitempty"` // the task waits for credit, and can use this much more
	Result    []byte `json:"result,omitempty"`
	Failure   string `json:"failure,omitempty"`
	Declined  bool   `json:"declined,omitempty"`
	StoreBusy bool   `json:"store_busy,omitempty"` // it is declined because the other store is overloaded
}

// A Handler does one kind of task on a carrier.
type Handler func(ctx context.Context, store *remote.Client, request []byte) ([]byte, error)

// Handle returns the Handler for tasks with the given types.
func Handle[Request, Result any](do func(context.Context, *remote.Client, Request) (Result, error)) Handler {
	return func(ctx context.Context, store *remote.Client, b []byte) ([]byte, error) {
		request, err := decode[Request](b)
		if err != nil {
			return nil, err
		}
		result, err := do(ctx, store, request)
		if err != nil {
			return nil, err
		}
		return encode(result)
	}
}

// encode uses gob, because JSON would change a key or a header that is not valid UTF-8.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(v)
	return b.Bytes(), err
}

func decode[T any](b []byte) (v T, err error) {
	err = gob.NewDecoder(bytes.NewReader(b)).Decode(&v)
	return v, err
}

package load

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/partstore/partstore/cmd/partload/load/ledger"
	"github.com/partstore/partstore/cmd/partload/load/qsclient"
	"github.com/partstore/partstore/cmd/partload/load/report"
	"github.com/partstore/partstore/cmd/partload/load/store"
	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/tick"
)

var (
	// errGaveUp reports an operation whose outcome is unknown: every attempt ended in a 503 or a broken connection.
	errGaveUp = errors.New("gave up")
	// errMoot reports a retry that cannot succeed because an earlier attempt may have taken effect.
	errMoot = errors.New("an earlier try may have taken effect")
	// errSpent reports a request that would exceed a limit of the run.
	errSpent = errors.New("--max-bytes or --max-requests is reached")
)

// refusal is an error that ends the run: an unexpected 4xx response, for example to wrong credentials, or a failure to
// write the ledger.
type refusal struct {
	op  string
	err error
}

func (r *refusal) Error() string { return fmt.Sprintf("%s refused: %v", r.op, r.err) }
func (r *refusal) Unwrap() error { return r.err }

// breach is the error for a response that violates a guarantee of the store.
type breach struct{ report.Finding }

func (b *breach) Error() string { return b.Kind + ": " + b.Detail }

func broken(kind, format string, args ...any) *breach {
	return &breach{report.Finding{Kind: kind, Detail: fmt.Sprintf(format, args...)}}
}

// operation is one user action. It may take several requests.
type operation struct {
	name, key, upload string
	known             bool             // the target is known to exist, so a 404 is a finding
	writes            ledger.Intent    // without key and upload; zero for a read
	register          *ledger.Register // the key's history, if clients share the key
	send              func(ctx context.Context, to store.Store) (bytes int64, err error)

	opened    string     // set by send: the upload it opened
	note      store.Note // of the last response
	firstByte time.Time  // set by send: when the body began
	doubtful  bool       // an earlier attempt may still take effect
	cut       int        // the number of attempts with a truncated body
}

// sample begins to measure an operation.
func (c *client) sample(name string) report.Sample {
	now := time.Now()
	return report.Sample{Operation: name, Began: now, Due: now.Add(-c.waited), Arrival: c.arrival}
}

// quickTries is how many endpoints an operation tries without a pause.
const quickTries = 4

// recordWhole measures a multipart upload that ended with err. One that was only interrupted does not count.
func (c *client) recordWhole(s report.Sample, size int64, err error) {
	if errors.Is(err, errSpent) || errors.Is(err, context.Canceled) {
		return
	}
	if s.Size = size; err != nil {
		s.Error, s.GaveUp = "incomplete", true
	}
	c.meter.Record(s)
}

// do sends an operation to one endpoint after another until it succeeds, is refused, or violates a guarantee. Only
// success returns nil.
func (c *client) do(ctx context.Context, o *operation) error {
	s := c.sample(o.name)
	s.Writes = o.writes.Do != ""
	if c.meter == c.measured.Load() && !s.Began.Before(c.meter.Began()) {
		defer c.ops.Add(1)
	}
	var failed []int
	for try := 0; ctx.Err() == nil; try++ {
		s.Node, s.Sent = c.pickNode(failed), time.Now()
		size, err := c.try(ctx, s.Node, o)
		if err == nil {
			s.Operation, s.Bytes, s.Size, s.FirstByte, s.Error = o.name, size, size, o.firstByte, ""
			c.meter.Record(s)
			return nil
		}
		if c.noBucket && hasCode(err, "NoSuchBucket", "bucket_not_exists") {
			return &refusal{o.name, err}
		}
		if b := o.breach(err, try == c.cfg.Retries); b != nil {
			return c.report(b, o, s.Node)
		}
		if _, ours := errors.AsType[*refusal](err); ours || errors.Is(err, errSpent) {
			return err
		}
		if ctx.Err() != nil {
			break
		}
		s.Error, s.GaveUp = codeOf(err), errors.Is(err, errMoot) || passing(err) && try == c.cfg.Retries
		c.meter.Record(s)
		switch {
		case s.GaveUp:
			return fmt.Errorf("%s: %w: %w", o.name, errGaveUp, err)
		case !passing(err):
			return &refusal{o.name, err}
		}
		if failed = append(failed, s.Node); c.only > 0 || len(failed) >= min(len(c.stores), quickTries) {
			_ = tick.Sleep(ctx, tick.Backoff{First: 50 * time.Millisecond, Max: time.Second}.Pause(try))
		}
	}
	if errors.Is(context.Cause(ctx), errOverdue) {
		s.Error, s.GaveUp = errOverdue.Error(), true
		c.meter.Record(s)
	}
	return context.Cause(ctx)
}

// try sends an operation once. It records a write in the ledger and the model.
func (c *client) try(ctx context.Context, node int, o *operation) (int64, error) {
	if err := c.spend(o.writes); err != nil {
		return 0, err
	}
	end, err := c.beginWrite(o)
	if err != nil {
		return 0, &refusal{"ledger", err}
	}
	o.note = store.Note{}
	ctx, cancel := context.WithTimeout(store.WithNote(ctx, &o.note), c.cfg.Timeout)
	defer cancel()
	sent := time.Now()
	size, err := o.send(ctx, c.stores[node-1])
	if c.cfg.Observe != nil {
		endpoint := c.cfg.Endpoints[node-1]
		c.cfg.Observe(Request{Operation: o.name, Endpoint: endpoint, ID: o.note.RequestID, Sent: sent, Ended: time.Now(), Err: err})
	}
	outcome := ledger.Outcome{End: ledger.EndOf(err), Node: node, RequestID: o.note.RequestID, Opened: o.opened}
	outcome.Encrypted = o.note.Encrypted && (o.name == "initiate" || o.name == "put_part")
	o.doubtful = o.doubtful || outcome.End == ledger.Unknown
	if err := end(outcome); err != nil {
		return 0, &refusal{"ledger", err}
	}
	if err == nil && c.cfg.Encryption != "" && !o.note.Encrypted && (o.name == "put_object" || o.name == "get") {
		return 0, &refusal{o.name, errors.New("the store ignores --encrypt")}
	}
	return size, err
}

func (c *client) beginWrite(o *operation) (end func(ledger.Outcome) error, err error) {
	var n int64
	if c.ledger != nil && o.writes.Do != "" {
		o.writes.Key, o.writes.Upload = o.key, o.upload
		if n, err = c.ledger.Begin(o.writes); err != nil {
			return nil, err
		}
	}
	var w *ledger.Write
	if o.register != nil && o.writes.Do == ledger.Complete {
		w = c.model.BeginComplete(o.register, o.writes.Object())
	} else if o.register != nil {
		w = c.model.Begin(o.register, o.writes.Object())
	}
	return func(outcome ledger.Outcome) error {
		if w != nil {
			c.model.End(o.register, w, outcome.End)
		}
		if n == 0 {
			return nil
		}
		return c.ledger.End(n, outcome)
	}, nil
}

// spend counts a request against the limits of the run. A request that frees space is always sent.
func (l *Load) spend(i ledger.Intent) error {
	switch {
	case l.requests.Add(1) > l.cfg.MaxRequests:
		l.Stop("max-requests")
	case l.written.Add(i.Size) > l.cfg.MaxBytes:
		l.Stop("max-bytes")
	default:
		return nil
	}
	if i.Do == ledger.Delete || i.Do == ledger.Abort {
		return nil
	}
	return errSpent
}

// cutTries is the number of truncated bodies that one read tolerates.
const cutTries = 2

// breach returns the violation that the error of an attempt shows, or nil.
func (o *operation) breach(err error, last bool) *breach {
	if codeOf(err) == errCutBody.Error() {
		if o.cut++; last && o.cut > cutTries {
			return broken(report.CutBody, "%d tries: %v", o.cut, err)
		}
	}
	if o.known && isStatus(err, http.StatusNotFound) && !errors.Is(err, errMoot) {
		return broken(report.False404, "%v", err)
	}
	b, _ := errors.AsType[*breach](err)
	return b
}

// report adds the details of the request to a breach, and records it as a finding, unless the client leaves that to its caller.
func (c *client) report(b *breach, o *operation, node int) error {
	b.Time, b.Operation, b.Endpoint = time.Now(), o.name, c.cfg.Endpoints[node-1]
	b.RequestID, b.Key, b.UploadID = o.note.RequestID, o.key, o.upload
	if !c.quiet {
		c.note(b)
	}
	return b
}

func (l *Load) note(b *breach) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.found.Note(b.Finding)
}

// codeOf returns the code under which the report counts an error.
func codeOf(err error) string {
	switch e, answered := errors.AsType[*qsclient.Error](err); {
	case answered && e.Code != "":
		return strconv.Itoa(e.Status) + " " + terminal.Line(e.Code)
	case answered:
		return strconv.Itoa(e.Status)
	case errors.Is(err, context.DeadlineExceeded):
		return "timeout"
	case errors.Is(err, errCutBody):
		return errCutBody.Error()
	}
	return "connection"
}

// passing reports whether an error is transient, so that a retry may succeed.
func passing(err error) bool {
	e, answered := errors.AsType[*qsclient.Error](err)
	if answered && e.Status == http.StatusNotImplemented {
		return false
	}
	return !answered || e.Status >= 500 || e.Status == http.StatusTooManyRequests || e.Status == http.StatusRequestTimeout ||
		slices.Contains([]string{"RequestTimeout", "request_timeout", "OperationAborted"}, e.Code)
}

// isStatus reports whether err is a response with the given status.
func isStatus(err error, status int) bool { return qsclient.StatusOf(err) == status }

// hasCode reports whether err is a response with one of the given error codes.
func hasCode(err error, codes ...string) bool {
	e, answered := errors.AsType[*qsclient.Error](err)
	return answered && slices.Contains(codes, e.Code)
}

// denied reports whether a valid key lacks a permission.
func denied(err error) bool { return hasCode(err, "AccessDenied", "permission_denied") }

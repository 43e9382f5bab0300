package admin

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

const (
	verifyHeartbeat = time.Second
	// verifySilence is how long a client waits for the next line.
	verifySilence = time.Minute
	maxVerifyLine = 1 << 20
)

// verifyLine is one line of the response to a comparison. It has one field. The last line has a
// report or an error, so a response that was cut off is never taken for a result.
type verifyLine struct {
	Progress *VerifyProgress `json:"progress,omitempty"`
	Finding  *VerifyFinding  `json:"finding,omitempty"`
	Report   *VerifyReport   `json:"report,omitempty"`
	Error    *Error          `json:"error,omitempty"`
}

var verifyBucket = changes[VerifyRequest, *VerifyReport]("POST /v1/bucket/verify", NoEvent, "verify bucket") // the response is a stream of verifyLine

// VerifyBucket compares a bucket with the bucket of a target. It calls the observer from its own
// goroutine. The comparison ends with ctx.
func (c *Client) VerifyBucket(ctx context.Context, q VerifyRequest, o VerifyObserver) (VerifyReport, error) {
	if !utf8.ValidString(q.Prefix) {
		return VerifyReport{}, fmt.Errorf("%w: the prefix is not valid UTF-8", ErrInvalid)
	}
	request, cancel := context.WithCancel(ctx)
	defer cancel()
	resp, err := verifyBucket.route.send(request, c, q)
	if err != nil {
		return VerifyReport{}, err
	}
	defer resp.Body.Close()
	watchdog := time.AfterFunc(verifySilence, cancel)
	defer watchdog.Stop()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxVerifyLine)
	for ; lines.Scan(); watchdog.Reset(verifySilence) {
		watchdog.Stop() // the observer may wait for a pager
		var line verifyLine
		if json.Unmarshal(lines.Bytes(), &line) != nil {
			break
		}
		switch {
		case line.Error != nil:
			return VerifyReport{}, line.Error
		case line.Report != nil:
			return *line.Report, nil
		case line.Progress != nil && o.Progress != nil:
			o.Progress(*line.Progress)
		case line.Finding != nil && o.Found != nil:
			if line.Finding.RawKey != nil {
				line.Finding.Key = string(line.Finding.RawKey)
			}
			if err := o.Found(*line.Finding); err != nil {
				return VerifyReport{}, err
			}
		}
	}
	return VerifyReport{}, fmt.Errorf("the comparison was interrupted: %w", unreachable(ctx, cmp.Or(ctx.Err(), lines.Err(), io.ErrUnexpectedEOF)))
}

// verifyStream writes the lines of a response. It is safe for concurrent use.
type verifyStream struct {
	w        http.ResponseWriter
	progress atomic.Pointer[VerifyProgress]

	mu    sync.Mutex
	begun bool
}

func (s *verifyStream) write(line verifyLine) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.begun {
		s.begun = true
		s.w.Header().Set("Content-Type", "application/x-ndjson")
	}
	if err := json.NewEncoder(s.w).Encode(line); err != nil || line.Progress == nil {
		return err
	}
	return http.NewResponseController(s.w).Flush()
}

func (s *verifyStream) found(f VerifyFinding) error {
	if !utf8.ValidString(f.Key) {
		f.RawKey = []byte(f.Key)
	}
	return s.write(verifyLine{Finding: &f})
}

// beat sends the progress until stop is called, which also keeps proxies from closing the connection.
func (s *verifyStream) beat() (stop func()) {
	done := make(chan struct{})
	var beating sync.WaitGroup
	beating.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(verifyHeartbeat):
				_ = s.write(verifyLine{Progress: cmp.Or(s.progress.Load(), &VerifyProgress{})}) // a lost client cancels the request
			}
		}
	})
	return func() {
		close(done)
		beating.Wait()
	}
}

// HandleVerify is Endpoint.Handle for the route of Client.VerifyBucket.
func HandleVerify(verify func(context.Context, VerifyRequest, VerifyObserver) (VerifyReport, error)) Binding {
	return Binding{Route: verifyBucket.route, Answer: func(w http.ResponseWriter, r *http.Request) (any, error) {
		s := &verifyStream{w: w}
		answer, err := verifyBucket.Handle(func(ctx context.Context, q VerifyRequest) (*VerifyReport, error) {
			if err := q.validate(); err != nil {
				return nil, err
			}
			AuditDetail(ctx, "bucket", q.Bucket)
			AuditDetail(ctx, "target", q.Target)
			stop := s.beat()
			defer stop()
			report, err := verify(ctx, q, VerifyObserver{Found: s.found, Progress: func(p VerifyProgress) { s.progress.Store(&p) }})
			return &report, err
		}).Answer(w, r)
		if err != nil && !s.begun {
			return nil, err
		}
		var last verifyLine
		if last.Report, _ = answer.(*VerifyReport); err != nil {
			_, code := StatusOf(err)
			last.Error = &Error{Code: code, Message: err.Error()}
		}
		_ = s.write(last) // a client that does not get it reports an interruption
		return Written{}, err
	}}
}

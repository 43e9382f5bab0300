package nodebackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/partstore/partstore/internal/backup/backuppart"
	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

const (
	defaultTimeout = 30 * time.Second
	// outageTimeouts is how many timeouts a backup waits for a node of a cluster to return.
	outageTimeouts = 4
	// maxAttempts limits the consecutive requests to a running node that fail without progress.
	maxAttempts = 8
)

var errStalled = fmt.Errorf("%w: the node has stopped sending", admin.ErrUnavailable)

// source is the node that serves a backup.
type source struct {
	admin.BackupStart
	client  *admin.Client
	timeout time.Duration
	watch   *watchdog
	renewal renewal
	endHold func() // may be called more than once
}

func isTransient(err error) bool {
	return errors.Is(err, admin.ErrUnavailable) || errors.Is(err, admin.ErrNotReady) ||
		errors.Is(err, backuppart.ErrCutOff) || errors.Is(err, backuppart.ErrMalformed)
}

// backOff waits before the next attempt.
func (s *source) backOff(ctx context.Context, failures int) error {
	s.watch.advance() // every wait for the node has a limit of its own
	return tick.Sleep(ctx, tick.Backoff{First: s.timeout / 128, Max: s.timeout / 4}.Pause(failures))
}

// repeat makes a short request again for as long as its error passes the test, but not beyond limit.
func (s *source) repeat(ctx context.Context, limit time.Duration, test func(error) bool, request func(context.Context) error) error {
	began := time.Now()
	for failures := 0; ; failures++ {
		limited, cancel := context.WithTimeout(ctx, limit)
		err := request(limited)
		cancel()
		if !test(err) || time.Since(began) >= limit || s.backOff(ctx, failures) != nil {
			return err
		}
	}
}

// start takes the hold. It waits for an election, but not for a node that is not running.
func (s *source) start(ctx context.Context) error {
	responded := func(err error) bool { return isTransient(err) && errors.As(err, new(*admin.Error)) }
	return s.repeat(ctx, 2*s.timeout, responded, func(ctx context.Context) (err error) {
		s.renewal.asked = time.Now()
		s.BackupStart, err = admin.StartBackup.Call(ctx, s.client, admin.None{})
		return err
	})
}

// resume returns nil if a download that has failed with err should be repeated now. Only the hold of a cluster
// survives a restart.
func (s *source) resume(ctx context.Context, err error, failures int) error {
	if !s.Cluster || !isTransient(err) || s.backOff(ctx, failures) != nil {
		return err
	}
	if failures < maxAttempts {
		err = s.repeat(ctx, outageTimeouts*s.timeout, isTransient, s.renew)
	}
	if isTransient(err) && !errors.Is(err, admin.ErrUnavailable) {
		err = fmt.Errorf("%w: %w", admin.ErrUnavailable, err)
	}
	if err != nil {
		return fmt.Errorf(`the node stopped serving the backup: %w. Check "partctl health"; the next run continues the copy`, err)
	}
	return nil
}

// snapshot writes the registry to w. A node sends nothing while it prepares the inventory of a large registry, so
// each attempt waits twice as long as the one before.
func (s *source) snapshot(ctx context.Context, w io.Writer, failures int) error {
	q := admin.BackupSnapshotRequest{Hold: s.currentHold(ctx), Reads: int(metadata.Known)}
	longest := s.timeout << maxAttempts
	s.watch.awaitNode(longest)
	defer s.watch.awaitNode(0)
	w = snapshotWriter{w, s.watch, longest}
	if !s.Cluster {
		return s.client.BackupSnapshot(ctx, q, w)
	}
	open := func(ctx context.Context) (io.ReadCloser, error) {
		return admin.ReadBackupSnapshot.Download(ctx, s.client, q)
	}
	return download(ctx, s.timeout<<failures, open, func(body io.Reader) error {
		_, err := io.Copy(w, body)
		return err
	})
}

// report tells the cluster of a complete backup.
func (s *source) report(ctx context.Context, r admin.BackupReport) error {
	return s.repeat(ctx, s.timeout, isTransient, func(ctx context.Context) error {
		_, err := admin.ReportBackup.Call(ctx, s.client, r)
		return err
	})
}

// opener makes a request, and returns the body of its response.
type opener func(context.Context) (io.ReadCloser, error)

// download passes a response to use, and fails if the node sends nothing for timeout.
func download(ctx context.Context, timeout time.Duration, open opener, use func(io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(timeout, func() { cancel(errStalled) })
	body, err := open(ctx)
	timer.Stop()
	if err == nil {
		defer body.Close()
		err = use(watchedReader{body, timer, timeout})
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// watchedReader runs a timer only during reads, so that a slow backup drive does not look like a stalled node.
type watchedReader struct {
	body    io.Reader
	timer   *time.Timer
	timeout time.Duration
}

func (r watchedReader) Read(p []byte) (int, error) {
	r.timer.Reset(r.timeout)
	defer r.timer.Stop()
	n, err := r.body.Read(p)
	if err != nil && err != io.EOF {
		err = cutOff(err)
	}
	return n, err
}

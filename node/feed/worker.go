package feed

import "context"

// Worker runs all consumers while its node is the leader.
type Worker struct {
	Notifier Notifier
	Syncer   Syncer
}

// Run works until ctx ends.
func (w *Worker) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

package migrate

import (
	"context"
	"sync"
	"time"

	"github.com/partstore/partstore/internal/tick"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/inflight"
)

// copiesPerTarget limits the versions that one command checks or copies at the same time.
const copiesPerTarget = inflight.Min

// indexesPerTarget limits the buckets of one target that are listed at the same time.
const indexesPerTarget = 8

// targetSlots are the semaphores that the jobs of one target share.
type targetSlots struct {
	copies  *inflight.Window
	indexes chan struct{}
}

// Run measures the progress of all migrations, and carries them out while this node leads. It is safe
// for two nodes to believe that they lead, because the registry accepts each step only once.
func (m *Migrator) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { m.forwardHints(ctx) })
	running.Go(func() { m.measure(ctx) })
	_ = tick.Sleep(ctx, tick.Left(m.Interval)) // the node is still starting; WhileLeading checks ctx
	tick.WhileLeading(ctx, m.Interval, m.Leads, func(ctx context.Context) { m.lead(ctx, &running) })
	return nil
}

// measure records the progress of all migrations until ctx ends.
func (m *Migrator) measure(ctx context.Context) {
	for tick.Sleep(ctx, tick.Left(m.Interval)) == nil {
		all, _ := m.Registry.Migrations() // none if this copy of the registry is out of service, which the node reports
		m.meter.record(time.Now(), all)
	}
}

// lead runs the jobs that are due during one period of leadership, and then stops them all.
func (m *Migrator) lead(ctx context.Context, running *sync.WaitGroup) {
	defer m.arrange(ctx, nil, running)
	for err := ctx.Err(); err == nil; err = tick.Sleep(ctx, tick.Left(m.Interval)) {
		all, _ := m.Registry.Migrations() // no job runs while the registry is out of service
		due := map[string]metadata.Migration{}
		for _, row := range all {
			if row.State != metadata.MigrationFinished && !row.Paused && m.Leads() {
				due[row.Bucket] = row
			}
		}
		for _, j := range m.arrange(ctx, due, running) {
			if err := m.publish(ctx, j, due[j.Bucket]); err != nil {
				m.Logger.DebugContext(ctx, "cannot record the state of a migration", "bucket", j.Bucket, "err", err)
			}
		}
	}
}

// arrange starts and stops jobs so that exactly the due ones run, and returns them.
func (m *Migrator) arrange(ctx context.Context, due map[string]metadata.Migration, running *sync.WaitGroup) (jobs []*job) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for bucket, j := range m.jobs {
		if due[bucket].ID != j.id || j.retired {
			j.stop()
			delete(m.jobs, bucket)
		}
	}
	for bucket, row := range due {
		if _, ok := m.slots[row.Target]; !ok {
			m.slots[row.Target] = targetSlots{inflight.New(m.Memory), make(chan struct{}, indexesPerTarget)}
		}
		if m.jobs[bucket] == nil {
			ctx, stop := context.WithCancel(ctx)
			j := &job{
				m: m, id: row.ID, MigrationRequest: row.MigrationRequest, stop: stop,
				slots: m.slots[row.Target], hints: make(chan place, maxHints), busy: map[place]bool{},
			}
			m.jobs[bucket] = j
			running.Go(func() { j.run(ctx) })
		}
		jobs = append(jobs, m.jobs[bucket])
	}
	return jobs
}

// publish stores why a job does not advance, so that every node can show it, and pauses a job that
// cannot continue.
func (m *Migrator) publish(ctx context.Context, j *job, row metadata.Migration) error {
	problem, final := j.trouble()
	if _, err := m.Registry.ReportMigration(ctx, row, problem); err != nil || !final {
		return err
	}
	_, err := m.Registry.PauseMigration(ctx, row, true)
	j.retired = err == nil
	return err
}

package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/words"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

const (
	kmsDeletionRows     = 100_000         // in one step, which writes a log entry
	kmsDeletionTime     = 2 * time.Second // after which a request starts no further step
	kmsDeletionAttempts = 5
)

// DeleteKMSKeyEndpoint serves admin.DeleteKMSKey.
func (o *Operator) DeleteKMSKeyEndpoint() admin.Binding {
	return admin.DeleteKMSKey.Handle(func(ctx context.Context, q admin.KMSKeyDeletion) (admin.KMSKeyDeletionProgress, error) {
		d := kmsDeleter{registry: o.Registry, use: o.kmsKeyUse, checkClock: o.CheckClock, now: o.retentionTime, period: kmsDeletionTime}
		progress, err := d.run(ctx, q)
		if err == nil && !progress.Deleted {
			admin.AuditDryRun(ctx)
		}
		if progress.Deleted && q.AllowDataLoss {
			o.KMS.NoteDataLoss()
		}
		return progress, err
	})
}

// retentionTime returns the earlier of the node's time and the cluster's, so that neither ends a retention alone.
func (o *Operator) retentionTime() time.Time {
	own, cluster := o.Now(), o.ClusterTime()
	if own.Before(cluster) {
		return own
	}
	return cluster
}

// kmsDeleter serves one request of a deletion. The registry holds the progress, so any node can serve the next.
type kmsDeleter struct {
	registry interface {
		KMSKey(ctx context.Context, name string, f metadata.Freshness) (*metadata.KMSKey, error)
		StepKMSKeyDeletion(ctx context.Context, s metadata.KMSKeyDeletionStep) (checked int, deleted bool, err error)
	}
	use        func(context.Context) (map[string][]string, error) // see Operator.kmsKeyUse
	checkClock func() error
	now        func() time.Time
	period     time.Duration
}

func (d kmsDeleter) run(ctx context.Context, q admin.KMSKeyDeletion) (admin.KMSKeyDeletionProgress, error) {
	p := admin.KMSKeyDeletionProgress{Name: q.Name, Attempts: max(q.Attempts, 0)}
	for began, interrupted := time.Now(), false; ; {
		key, err := d.registry.KMSKey(ctx, q.Name, metadata.ReadCurrent)
		if err != nil {
			return p, fromKMS(q.Name, err)
		}
		if err := d.check(ctx, q); err != nil {
			return p, err
		}
		if interrupted || key.Deletion.Cursor == "" || key.Deletion.AllowDataLoss != q.AllowDataLoss {
			if p.Attempts >= kmsDeletionAttempts {
				return p, fmt.Errorf("%w: KMS key %q was used or changed during each of %d attempts to delete it. Stop its clients, or run \"partctl kms disable %s\", and try again",
					admin.ErrRefused, q.Name, p.Attempts, q.Name)
			}
			p.Attempts++
		}
		checked, deleted, err := d.registry.StepKMSKeyDeletion(ctx, metadata.KMSKeyDeletionStep{Name: q.Name, AllowDataLoss: q.AllowDataLoss, Now: d.now(), Rows: kmsDeletionRows})
		p.Checked, p.Deleted = p.Checked+checked, deleted
		if interrupted = errors.Is(err, metadata.ErrAccessChanged); !interrupted && (err != nil || deleted || time.Since(began) >= d.period) {
			return p, fromKMSDeletion(q.Name, err)
		}
	}
}

// check makes the checks that the registry does not make.
func (d kmsDeleter) check(ctx context.Context, q admin.KMSKeyDeletion) error {
	if q.AllowDataLoss { // without it, every version prevents the deletion, whatever the time
		if err := d.checkClock(); err != nil {
			return fmt.Errorf("%w: cannot tell which retentions have ended, because %w; correct the clock, or use another node", admin.ErrRefused, err)
		}
		return nil
	}
	usedBy, err := d.use(ctx)
	buckets := usedBy[q.Name]
	if err != nil || len(buckets) == 0 {
		return err
	}
	list := words.First(buckets, 10, ", ")
	return fmt.Errorf("%w: %q is the default encryption of these buckets: %s. Change their default encryption first. "+
		"To delete the key anyway, add --override allow-data-loss", admin.ErrKMSKeyInUse, q.Name, list)
}

func fromKMSDeletion(name string, err error) error {
	inUse, found := errors.AsType[*metadata.KMSKeyInUseError](err)
	const override = "To delete the key anyway and make that data permanently unreadable, add --override allow-data-loss"
	switch {
	case found && inUse.Locked:
		return fmt.Errorf("%w: %w. No override allows this. Wait until the retention ends, or remove the legal hold", admin.ErrKMSKeyLocked, inUse)
	case found && inUse.Upload:
		return fmt.Errorf("%w: %w. Abort the upload first; see \"partctl upload list\". %s", admin.ErrKMSKeyInUse, inUse, override)
	case found:
		return fmt.Errorf("%w: %w. Delete the versions that use the key; to keep an object, first copy it with another key. %s", admin.ErrKMSKeyInUse, inUse, override)
	case errors.Is(err, metadata.ErrRegistryHold):
		return fmt.Errorf("%w: the registry was restored from a backup, so versions may lack locks that they got later. "+
			"Check the locks and run \"partctl registry release\" before you delete KMS key %q with --override allow-data-loss", admin.ErrRefused, name)
	}
	return fromKMS(name, err)
}

package takeover

import (
	"context"
	"errors"
	"os"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// resumePhase brings the phase in the state in line with the volume, since either can come from a backup.
func (t *Takeover) resumePhase() error {
	s := t.snapshot()
	if s.Phase == phaseFreed {
		return nil
	}
	retired, err := readRetired(t.cfg.Dir)
	if ignoreMissing(err) != nil {
		return err
	}
	_, errSettings := os.Stat(systemPath(t.cfg.Dir, "buckets"))
	if ignoreMissing(errSettings) != nil {
		return errSettings
	}
	if s.Phase == phaseDeleting && s.Cluster == "" && retired && errSettings == nil {
		// Release 0.5 was interrupted while it deleted objects, and its list proves nothing.
		if err := reopenRetired(t.cfg.Dir, s.FS); err != nil {
			return err
		}
		retired = false
	}
	switch {
	case s.Phase == "" && retired:
		return t.update(func(s *state) { s.Phase, s.request = phaseFreed, request{} })
	case s.Phase == phaseDeleting && !retired:
		return t.update(func(s *state) { s.Phase, s.request = "", request{Request: requestFree} })
	}
	return nil
}

// noteRestore forgets what the state says about the registry, if that has been restored from a backup. The inventories
// name their registry themselves.
func (t *Takeover) noteRestore(ctx context.Context) error {
	s, cluster := t.snapshot(), t.cfg.Manager.Cluster.String()
	switch s.Cluster {
	case cluster:
		return nil
	case "":
		return t.update(func(s *state) { s.Cluster = cluster })
	}
	// A backup without the target is from before the first bucket. In any other, a client may have deleted the buckets
	// that it lacks, so they become findings.
	startOver := false
	if s.Phase == "" {
		_, err := t.registry.Target(ctx, admin.TakeoverTarget)
		if startOver = errors.Is(err, metadata.ErrTargetNotFound); err != nil && !startOver {
			return err
		}
	}
	if s.Phase != "" || miniovolume.IsPartlyFreed(t.cfg.Dir) {
		err := t.warn("the registry was restored after MinIO's files were deleted. Objects that were copied after its backup, " +
			"and then freed, are missing; if you have a newer backup, restore that")
		if err != nil {
			return err
		}
	}
	return t.update(func(s *state) {
		s.Cluster, s.Activity = cluster, "" // which makes the start catch up
		s.request, s.Refusal, s.ReportUnseen = request{}, "", false
		if startOver {
			clear(s.Buckets)
		}
	})
}

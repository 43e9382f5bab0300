package node

import (
	"context"
	"fmt"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/node/minio/takeover"
)

func (c Config) takeoverConfig() takeover.Config {
	return takeover.Config{
		Dir: c.MinIOVolume, DataDir: c.DataDir, Logger: c.Logger, Drives: c.chunkDirs,
		Keys: miniovolume.Keys{KMSSecretKey: c.MinIOKMSSecretKey, RootUser: c.MinIORootUser, RootPassword: c.MinIORootPassword},
	}
}

// chunkDirs returns an existing directory on the file system of each drive.
func (c Config) chunkDirs() []string {
	var drives []string
	for _, dir := range c.driveDirs() {
		drives = append(drives, nearestExistingDir(dir))
	}
	if !c.NoChunksInDataDir {
		drives = append(drives, nearestExistingDir(c.DataDir))
	}
	return drives
}

// CheckMinIOVolume returns an error if the node must not start on MinIOVolume, for example because the volume cannot
// be read or has too little free space. It writes nothing, so call it before Open. environ has MinIO's variables.
func (c Config) CheckMinIOVolume(environ []string) (warnings []string, err error) {
	if c.MinIOVolume == "" {
		return nil, nil
	}
	if warnings, err = takeover.Check(c.takeoverConfig(), environ); err != nil {
		return nil, fmt.Errorf("cannot start on the MinIO volume %s, which is unchanged: %w", c.MinIOVolume, err)
	}
	return warnings, nil
}

// createTakeover connects a node on a MinIO volume to the component that copies the volume.
func (c *core) createTakeover() {
	if c.cfg.MinIOVolume == "" {
		return
	}
	cfg := c.cfg.takeoverConfig()
	cfg.Manager, cfg.Notifications, cfg.Logger = c.manager, c.notifications, c.log
	cfg.RaiseVersion = func(ctx context.Context) { c.upgrade.RaiseNow(ctx) }
	if c.backups != nil {
		cfg.BackUp = c.backups.BackUpNow
	}
	c.takeover = takeover.New(cfg)
	c.migrator.Local = c.takeover.Source()
	c.manager.Takeover = c.takeover
	c.manager.ServesClients = func() bool { return true } // the takeover starts its migrations before clients are served
}

// runTakeover creates the users and buckets of the MinIO volume. Only then does it create the configured buckets and
// serve clients, so that no bucket of the volume is missing or created empty.
func (c *core) runTakeover(ctx context.Context, w *workers) error {
	if err := c.takeover.Start(ctx); err != nil {
		return err
	}
	w.spawn("migration", c.migrator.Run)
	return c.configured.Run(ctx, func() {
		_ = c.takeover.CopySettings(ctx) // Run tries again, and reports the error
		c.serveClients()
		w.spawn("MinIO volume", c.takeover.Run)
	})
}

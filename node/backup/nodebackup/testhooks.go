package nodebackup

import "context"

// Only package clustertest uses these. If its tests were beside this package, the go command would compile much of the
// node a second time.

// SetRecordsInMemory replaces extractMemory.
func (c *Contents) SetRecordsInMemory(records int) { c.inMemory = records }

// WithoutTimeToCatchUp makes a small directory behave like one that takes hours to read.
func (o CreateOptions) WithoutTimeToCatchUp() CreateOptions {
	o.catchUp = -1
	return o
}

// DamagedAfterDiscard returns how many damaged chunks are known after an attempt to discard unread files.
func (d *Dir) DamagedAfterDiscard(ctx context.Context) (int, error) {
	all, err := d.survey(ctx)
	if err != nil {
		return 0, err
	}
	d.loadRecord()
	(&creation{Dir: d}).discardUnread(ctx, all.usable)
	return len(d.corrupt), nil
}

// RegistryReads returns how often the registry of a backup has been read.
func (d *Dir) RegistryReads() int64 { return d.registryReads.Load() }

package chunkstore

// SaveIndex writes the index file now, whether that is due or not.
func (d *Disk) SaveIndex() error {
	done := make(chan error)
	d.saver.add(func() { done <- d.saveIndex() })
	return <-done
}

// AwaitBackground waits for seals, holes and the index file. It starts no compaction.
func (d *Disk) AwaitBackground() {
	d.keeper.wait()
	d.saver.wait()
}

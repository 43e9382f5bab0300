package chunkstore

// SaveIndex writes the index file now, even if no rewrite is due.
func (d *Disk) SaveIndex() error {
	done := make(chan error)
	d.saver.add(func() { done <- d.saveIndex() })
	return <-done
}

// AwaitBackground waits for the background tasks that write segment footers, punch holes and save the index file.
// Unlike Settle, it starts no compaction.
func (d *Disk) AwaitBackground() {
	d.taskQueue.wait()
	d.saver.wait()
}

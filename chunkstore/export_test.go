package chunkstore

// SaveIndex writes the index file now, whether that is due or not.
func (d *Disk) SaveIndex() error {
	done := make(chan error)
	d.saver.add(func() { done <- d.saveIndex() })
	return <-done
}

// AwaitIndexFile returns when no index file is being written.
func (d *Disk) AwaitIndexFile() { d.saver.wait() }

package journal

// chanMutex is a mutex for locks that are held during disk I/O. It is a channel so that tests with
// testing/synctest can simulate a slow disk. The virtual clock of synctest advances while a goroutine waits for a
// channel, but not while it waits for a sync.Mutex.
type chanMutex chan struct{}

func newChanMutex() chanMutex { return make(chanMutex, 1) }
func (m chanMutex) lock()     { m <- struct{}{} }
func (m chanMutex) unlock()   { <-m }

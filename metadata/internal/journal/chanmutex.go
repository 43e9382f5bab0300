package journal

// chanMutex is a mutex for locks that are held during disk I/O. It is a channel because of tests that use
// testing/synctest. Their virtual clock advances while a goroutine is blocked on a channel, but not while it is
// blocked on a sync.Mutex.
type chanMutex chan struct{}

func newChanMutex() chanMutex { return make(chanMutex, 1) }
func (m chanMutex) lock()     { m <- struct{}{} }
func (m chanMutex) unlock()   { <-m }

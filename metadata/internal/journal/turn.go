package journal

// chanMutex is a mutex for locks that are held during disk I/O. It is a channel because of tests that use
// testing/synctest. Their virtual clock advances while a goroutine is blocked on a channel, but not while it is
// blocked on a sync.Mutex.
type turn chan struct{}

func newTurn() turn    { return make(turn, 1) }
func (t turn) take()   { t <- struct{}{} }
func (t turn) giveUp() { <-t }

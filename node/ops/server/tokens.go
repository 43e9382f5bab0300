package server

import (
	"log/slog"
	"sync"
	"time"

	"github.com/partstore/partstore/node/admin"
)

// tokensAge is how long a token stays valid after it is removed from the file.
const tokensAge = time.Second

// listedTokens holds the current tokens of a file. An invalid line grants no access, and does not affect the other
// lines.
type listedTokens struct {
	path string // "": there are none
	log  *slog.Logger

	mu     sync.Mutex
	read   time.Time
	tokens []admin.Token
}

func (l *listedTokens) now() []admin.Token {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.path != "" && time.Since(l.read) >= tokensAge {
		var err error
		if l.tokens, err = admin.ReadTokens(l.path); err != nil {
			l.log.Warn("cannot read the admin tokens file", "usable", len(l.tokens), "err", err)
		}
		l.read = time.Now()
	}
	return l.tokens
}

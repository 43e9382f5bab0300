package miniocompat

import (
	"fmt"
	"time"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/datadir"
)

const (
	defaultExpiry = "24h"
	// expiryNote has the default expiry of a data directory. Those of releases before 0.5 have none:
	// their open uploads were accepted to be kept for ever.
	expiryNote = datadir.ExpiryNote
)

func (s *Server) applyUploadExpiry() error {
	const variable = "MINIO_API_STALE_UPLOADS_EXPIRY"
	if text := s.env.take(variable); text != "" {
		d, err := units.ParseDuration(text)
		if err != nil || d != 0 && d < time.Second {
			return fmt.Errorf("%s must be a duration of at least 1s, such as 24h, not %.40q", variable, text)
		}
		if d != 0 { // zero selects the default
			s.set("max_upload_idle", text, variable)
		}
	}
	s.defaultExpiry = readNote(s.dir(), expiryNote)
	if datadir.LacksIdentity(s.dir()) && s.Alone && datadir.Unmounted(s.dir()) == "" {
		s.defaultExpiry = defaultExpiry
	}
	return nil
}

package health

import (
	"fmt"
	"time"

	"github.com/partstore/partstore/node/admin"
)

func clockJump(s *admin.Status) string {
	j := s.ClockJump
	if j == nil {
		return ""
	}
	return fmt.Sprintf("the date has jumped ahead to %s; lifecycle rules and governance locks go by %s, and catch up gradually",
		j.Date.UTC().Format(time.DateOnly), j.ExpiryDate.UTC().Format(time.DateOnly))
}

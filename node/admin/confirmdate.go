package admin

import (
	"time"

	"github.com/partstore/partstore/metadata"
)

// ClockJump says that the cluster's date has jumped ahead, and that expiry has not caught up with it.
type ClockJump struct {
	Date       time.Time `json:"date"`        // by the clocks of the nodes
	ExpiryDate time.Time `json:"expiry_date"` // by which objects expire and governance retentions end
}

// ConfirmDate takes today's date as YYYY-MM-DD, and ends a ClockJump if the cluster's clock shows that day.
var ConfirmDate = changes[string, None]("POST /v1/lifecycle/confirm-date", metadata.EventSettings,
	"confirm the date", "date").parameter("date,required")

package admin

import (
	"fmt"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/metadata"
)

// UnreadFiles describes the files that a drive failed to read when it was opened. The drive keeps them.
type UnreadFiles struct {
	Count int    `json:"count"`
	First string `json:"first"` // relative to the drive's directory
	Error string `json:"error"` // of the first file
}

// String returns a text such as "2 files, including segments/00000007.segment".
func (u UnreadFiles) String() string {
	if u.Count == 1 {
		return u.First
	}
	return fmt.Sprintf("%d files, including %s", u.Count, u.First)
}

// UnreadDiscard gives up the data that a drive cannot read.
type UnreadDiscard struct {
	Store         layout.DriveID `query:"store,required" json:"store"`
	AllowDataLoss bool           `query:"allow_data_loss" json:"allow_data_loss"`
}

// DiscardUnread permanently discards the data that a drive cannot read. It fails with ErrMargin unless AllowDataLoss
// is set, and with ErrRefused during a hold or if the data can be read again.
var DiscardUnread = changes[UnreadDiscard, None]("POST /v1/store/discard-unreadable", metadata.EventLayout,
	"discard unreadable data", "store", "allow_data_loss")

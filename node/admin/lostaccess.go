package admin

import (
	"crypto/sha256"
	"fmt"

	"github.com/partstore/partstore/metadata"
)

// Acknowledgement is the request of AcknowledgeLostAccess.
type Acknowledgement struct {
	Digest string `query:"digest,required"` // identifies the list that the operator has seen
}

// NewAcknowledgement returns the request that acknowledges a value of Takeover.LostAccess.
func NewAcknowledgement(lostAccess []string) Acknowledgement {
	sum := sha256.New()
	for _, item := range lostAccess {
		fmt.Fprintln(sum, item)
	}
	return Acknowledgement{Digest: fmt.Sprintf("%x", sum.Sum(nil))}
}

// AcknowledgeLostAccess clears Takeover.LostAccess, unless the list has changed. If the list was cut short, the
// response has its next items.
var AcknowledgeLostAccess = changes[Acknowledgement, Takeover]("POST /v1/migration/volume/acknowledge", metadata.EventMigration, "acknowledge lost access", "digest")

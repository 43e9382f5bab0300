package takeover

import (
	"context"
	"fmt"
)

// accessState is the part of the state that is about MinIO's identities and permissions.
type accessState struct {
	Identities string   `json:"identities,omitempty"`  // digest of MinIO's identities; "" until they are imported
	Imported   []string `json:"imported,omitempty"`    // each as KIND/NAME
	KeepConfig bool     `json:"keep_config,omitempty"` // some identities exist only in MinIO's files

	LostAccess []string `json:"lost_access,omitempty"` // see admin.Takeover
}

// catchUpAccess takes over the identities that MinIO has added.
func (t *Takeover) catchUpAccess(ctx context.Context) error {
	if err := t.importNewIdentities(ctx); err != nil {
		return fmt.Errorf("import MinIO's users: %w", err)
	}
	return nil
}

package main

import (
	"log/slog"
	"slices"
	"strings"
)

// warnOfMinIOKeys warns if the environment has MinIO's root key and the settings have none.
// Applications would be refused with the key that their operator believes to be in use.
func (c serveConfig) warnOfMinIOKeys(log *slog.Logger, environ []string) {
	if c.node.AccessKeyID != "" {
		return
	}
	for _, variable := range environ {
		if name, value, _ := strings.Cut(variable, "="); value != "" && slices.Contains([]string{"MINIO_ROOT_USER", "MINIO_ACCESS_KEY"}, name) {
			log.Warn(name + " is ignored, so this node uses a generated root key. To keep your key, set PARTSTORE_ACCESS_KEY_ID and " +
				"PARTSTORE_SECRET_ACCESS_KEY, and PARTSTORE_ALLOW_SHORT_SECRETS=true if the secret is shorter than 16 bytes")
			return
		}
	}
}

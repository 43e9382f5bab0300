package main

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/partstore/partstore/node/cluster/clustersettings"
	"github.com/partstore/partstore/node/datadir"
	"github.com/partstore/partstore/node/minio/miniocompat"
)

// warnOfMinIOKeys warns if the environment has MinIO's root key and the settings have none.
// Applications would be refused with the key that their operator believes to be in use.
func (c serveConfig) warnOfMinIOKeys(log *slog.Logger, environ []string) {
	if name := c.ignoredMinIOKey(environ); name != "" {
		log.Warn(name + " is ignored, so this node uses a generated root key. " + keepKeyAdvice)
	}
}

const keepKeyAdvice = "To keep your key, set PARTSTORE_ACCESS_KEY_ID and PARTSTORE_SECRET_ACCESS_KEY, " +
	"and PARTSTORE_ALLOW_SHORT_SECRETS=true if the secret is shorter than 16 bytes"

// ignoredMinIOKey returns the name of a variable with MinIO's root key, if the settings have no key.
func (c serveConfig) ignoredMinIOKey(environ []string) string {
	if c.node.AccessKeyID != "" {
		return ""
	}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if value != "" && slices.Contains([]string{"MINIO_ROOT_USER", "MINIO_ACCESS_KEY"}, strings.TrimSuffix(name, "_FILE")) {
			return name
		}
	}
	return ""
}

// explainMinIOKey adds advice to an error if only MinIO's variables have a root key.
func (c serveConfig) explainMinIOKey(err error, environ []string) error {
	name := c.ignoredMinIOKey(environ)
	if _, missing := c.rootKey(); name == "" || missing == nil {
		return err
	}
	return fmt.Errorf("%w\nOnly \"partd server\" takes its root key from %s. %s", err, name, keepKeyAdvice)
}

// rootKeyOfAnyMode is rootKey, but also finds the key of a directory that "partd server" runs.
func (c serveConfig) rootKeyOfAnyMode(environ []string) (datadir.Secrets, error) {
	keys, err := c.rootKey()
	if err != nil && keys.AccessKeyID+keys.SecretAccessKey == "" {
		if id, secret := miniocompat.RootKey(environ, c.node.DataDir, miniocompat.ThisContainer().SecretsDir()); secret != "" {
			return datadir.Secrets{AccessKeyID: id, SecretAccessKey: secret}, nil
		}
	}
	return keys, err
}

// takeMinIOEncryption turns default_encryption on if MinIO's variable does, and no setting says otherwise. A service that
// changes from "partd server" to another command keeps that variable.
func (v *value) takeMinIOEncryption() error {
	if v.key != "default_encryption" || v.text != "" && v.origin != clustersettings.SourceDefault {
		return nil
	}
	on, err := miniocompat.AutoEncryption(v.environ)
	if on {
		v.text, v.origin = "true", miniocompat.AutoEncryptionVariable
	}
	return err
}

// warnOfMinIOEncryption warns if the node lacks the key that "partd server" would take
// from MinIO's variables.
func (c serveConfig) warnOfMinIOEncryption(log *slog.Logger, environ []string) {
	const advice = "set PARTSTORE_PRIMARY_SEALING_KEY to the part of MINIO_KMS_SECRET_KEY after the colon"
	if id := miniocompat.LostKMSKey(c.node.DataDir, c.node.PrimarySealingKey, c.node.SealingKeys); id != "" {
		log.Warn("this data directory last ran with MINIO_KMS_SECRET_KEY; to read the objects and access keys that it encrypted, "+advice, "key_id", id)
	}
	for _, variable := range environ {
		switch name, value, _ := strings.Cut(variable, "="); {
		case value == "":
		case strings.TrimSuffix(name, "_FILE") == "MINIO_KMS_SECRET_KEY" && c.node.PrimarySealingKey == "":
			log.Warn(name + " is ignored; " + advice)
		}
	}
}

// warnOfMinIOConsole warns about each of MinIO's console variables whose counterpart is not set.
func (c serveConfig) warnOfMinIOConsole(log *slog.Logger, environ []string) {
	listenSet := c.node.WithDefaults().ConsoleListen != "auto"
	counterparts := map[string]struct {
		key string
		set bool
	}{
		"MINIO_BROWSER":              {"console_listen", listenSet},
		"MINIO_CONSOLE_ADDRESS":      {"console_listen", listenSet},
		"MINIO_BROWSER_REDIRECT_URL": {"console_url", c.node.ConsoleURL != ""},
		"MINIO_SERVER_URL":           {"s3_url", c.node.S3URL != ""},
	}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		ours, known := counterparts[name]
		// MinIO accepts several words for off, and an address in console_listen does not replace them.
		stillOn := name == "MINIO_BROWSER" && value != "on" && c.node.ConsoleListen != "off"
		if known && value != "" && (!ours.set || stillOn) {
			log.Warn(name + " is ignored; set " + envName(ours.key) + " instead")
		}
	}
}

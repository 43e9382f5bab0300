package revoked

import (
	"os"
	"regexp"
	"strings"

	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/node/datadir"
)

// Only partd can parse its settings, which may be YAML, variables or the flags of a unit. These patterns find the two
// secrets that matter here in any of those forms.
var (
	comment     = regexp.MustCompile(`(?m)^\s*#.*$`)
	secretFile  = regexp.MustCompile(`(?i)(?:key|keys|password)[-_]file["']?[\s:=]+["']?(/[^"'\s]+)`)
	rootSetting = regexp.MustCompile(`(?i)\b(?:partstore_)?secret[-_]access[-_]key|\bMINIO_ROOT_PASSWORD|\bMINIO_SECRET_KEY`)
	sealingKey  = regexp.MustCompile(`[A-Za-z0-9+/]{43}=`)
)

// readSettings returns the text of those files that are readable, and of the files with secrets that they name.
func readSettings(paths []string) string {
	var text strings.Builder
	for _, path := range paths {
		text.WriteString(comment.ReplaceAllString(readText(path), ""))
	}
	return withSecretFiles(text.String())
}

func withSecretFiles(settings string) string {
	for _, m := range secretFile.FindAllStringSubmatch(settings, -1) {
		settings += "\n" + readText(m[1])
	}
	return settings
}

func readText(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	text, _ := textfile.Read(path)
	return text + "\n"
}

// ring returns every key-encryption key at hand. One too many does no harm, because an encrypted secret names its key.
func (r Restore) ring(settings string) (ring sealing.Ring) {
	texts := []string{r.SealingKeys, settings}
	for _, registry := range r.Copies {
		texts = append(texts, registry.Secrets().SealingKeys)
	}
	for _, variable := range os.Environ() {
		if strings.HasPrefix(variable, "PARTSTORE_") || strings.HasPrefix(variable, "MINIO_KMS_") {
			texts = append(texts, withSecretFiles(variable))
		}
	}
	for _, text := range sealingKey.FindAllString(strings.Join(texts, "\n"), -1) {
		key, _ := sealing.ParseRing(text)
		ring = append(ring, key...)
	}
	return ring
}

// rootKeyReplaced reports whether the node of a registry has another root secret than the restore brings back.
func (r Restore) rootKeyReplaced(settings string, registry datadir.RegistryCopy) bool {
	if r.RootSecret == "" {
		return false
	}
	if rootSetting.MatchString(settings) {
		return !strings.Contains(settings, r.RootSecret)
	}
	secrets := registry.Secrets()
	return secrets.SecretAccessKey != "" && (secrets.SecretAccessKey != r.RootSecret || secrets.AccessKeyID != r.RootKeyID)
}

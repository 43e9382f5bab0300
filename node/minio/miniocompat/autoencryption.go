package miniocompat

import "strings"

// AutoEncryptionVariable is MinIO's name for default_encryption.
const AutoEncryptionVariable = "MINIO_KMS_AUTO_ENCRYPTION"

// AutoEncryption reports whether the environment turns AutoEncryptionVariable on.
func AutoEncryption(environ []string) (bool, error) {
	s := Server{env: map[string]string{}}
	for _, variable := range environ {
		if name, value, _ := strings.Cut(variable, "="); name == AutoEncryptionVariable {
			s.env[name] = value
		}
	}
	return s.takeSwitch(AutoEncryptionVariable)
}

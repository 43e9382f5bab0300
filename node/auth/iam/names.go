package iam

import (
	"fmt"
	"net"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/partstore/partstore/metadata"
)

// The limits are listed in docs/reference/limits.md.
const (
	maxNameSize        = 64
	minKeyIDSize       = 3
	maxKeyIDSize       = 128
	minSecretSize      = 16
	maxSecretSize      = 256
	maxDescriptionSize = 256
	maxPrefixSize      = 1024
)

func invalid(format string, args ...any) error { return InvalidError(fmt.Sprintf(format, args...)) }
func refused(format string, args ...any) error { return RefusedError(fmt.Sprintf(format, args...)) }

// CheckName validates the name of a policy, group, restricted user or similar item. The error
// calls the item kind.
func CheckName(kind, name string) error {
	if len(name) > maxNameSize || !isWord(name, "+=,.@_-") {
		return invalid("invalid %s name %.100q: use 1 to %d ASCII letters, digits and +=,.@_-, starting with a letter or digit", kind, name, maxNameSize)
	}
	return nil
}

// checkNames validates the policies or groups of one user or group.
func checkNames(kind string, names metadata.Names) error {
	list := names.List()
	if len(list) > metadata.MaxNames {
		return invalid("at most %d %s names can be attached, and this would make %d", metadata.MaxNames, kind, len(list))
	}
	for _, name := range list {
		if err := CheckName(kind, name); err != nil {
			return err
		}
	}
	return nil
}

// isWord reports whether s is an ASCII letter or digit, followed by letters, digits and punctuation.
func isWord(s, punctuation string) bool {
	for i, r := range s {
		alphanumeric := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9'
		if !alphanumeric && (i == 0 || !strings.ContainsRune(punctuation, r)) {
			return false
		}
	}
	return s != ""
}

// checkKeyID validates an imported ID. It must not contain the separators of an Authorization
// header, or a character that clients encode differently in a URL. The error does not quote the
// ID, in case it was swapped with the secret.
func checkKeyID(id string) error {
	switch {
	case len(id) < minKeyIDSize || len(id) > maxKeyIDSize || !isWord(id, "._-@"):
		return invalid("invalid access key ID: use %d to %d ASCII letters, digits and ._-@, starting with a letter or digit", minKeyIDSize, maxKeyIDSize)
	case strings.HasPrefix(id, SessionKeyPrefix):
		return invalid("invalid access key ID: IDs that start with %s are reserved for temporary credentials", SessionKeyPrefix)
	}
	return nil
}

// checkSecret validates an imported secret. Clients trim spaces when they read their configuration.
func checkSecret(secret string, allowShort bool) error {
	switch {
	case len(secret) > maxSecretSize:
		return invalid("the secret has %d bytes; at most %d are allowed", len(secret), maxSecretSize)
	case !isText(secret) || strings.TrimSpace(secret) != secret:
		return invalid("the secret must be one line of UTF-8 text, without control characters and without spaces at either end")
	case len(secret) < minSecretSize && !allowShort:
		return invalid("the secret has %d bytes; at least %d are required. Use a longer one, or for development set allow_short_secrets (PARTSTORE_ALLOW_SHORT_SECRETS=true)", len(secret), minSecretSize)
	}
	return nil
}

// isText reports whether s is valid UTF-8 without control characters or a byte order mark.
func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return unicode.IsControl(r) || r == '\uFEFF' })
}

// IsBucketName reports whether name is valid in the S3 or the QingStor API. No bucket can exist under any other
// name. A valid name has 3 to 63 characters, consists of dot-separated host name labels in lower case, and is not
// an IP address.
func IsBucketName(name string) bool {
	if len(name) < 3 || len(name) > 63 || net.ParseIP(name) != nil {
		return false
	}
	for label := range strings.SplitSeq(name, ".") {
		if label == "" || label[0] == '-' || label[len(label)-1] == '-' || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	return true
}

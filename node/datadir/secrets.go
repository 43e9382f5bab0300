package datadir

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Secrets is the content of secrets.json. A node uses each of these values only if the corresponding setting is
// not configured. The node either generated them when it bootstrapped its cluster, or received them from the
// cluster that it joined.
type Secrets struct {
	AccessKeyID     string `json:"access_key_id,omitempty"`
	SecretAccessKey string `json:"secret_access_key,omitempty"`
	ClusterSecret   string `json:"cluster_secret,omitempty"`
	SealingKeys     string `json:"sealing_keys,omitempty"`

	// Seeds are gossip addresses of the cluster that the node joined. A node that has seeds never bootstraps a
	// cluster.
	Seeds []string `json:"seeds,omitempty"`

	// Host is the address at which other nodes reach this node, if that differs from the address that the node
	// would detect automatically. It is used only while a network interface of the machine has that address.
	Host string `json:"host,omitempty"`

	// Told is true once the node has printed its access keys for the operator.
	Told bool `json:"told,omitempty"`
}

// SecretsFile is the name of the file in a data directory that holds the Secrets.
const SecretsFile = "secrets.json"

// LoadSecrets returns the secrets that SaveSecrets wrote, or the zero value if the file does not exist.
func LoadSecrets(dir string) (s Secrets, err error) {
	path := filepath.Join(dir, SecretsFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		if err = decodeChecked(b, &s); err != nil {
			s, err = Secrets{}, fmt.Errorf("%s %w: %w; %s", path, errDamaged, err, RestoreAdvice(dir, SecretsFile))
		}
	}
	return s, explainPermission(dir, err)
}

// SaveSecrets durably writes s to dir. Only the file's owner can read the file.
func SaveSecrets(dir string, s Secrets) error {
	path := filepath.Join(dir, SecretsFile)
	write := func() error { return writeChecked(dir, SecretsFile, s) }
	save := write
	if old, _ := LoadSecrets(dir); old.SealingKeys != s.SealingKeys { // not always, because a concurrent reader could get zeros
		save = func() error {
			return overwriteAfter(path, func() error { return overwriteAfter(path+copySuffix, write) })
		}
	}
	if err := save(); err != nil {
		return fmt.Errorf("save secrets: %w", err)
	}
	return nil
}

// Or returns a copy of s in which each empty key, secret or list of seeds is replaced by the corresponding field
// of the argument.
func (s Secrets) Or(others Secrets) Secrets {
	s.AccessKeyID = cmp.Or(s.AccessKeyID, others.AccessKeyID)
	s.SecretAccessKey = cmp.Or(s.SecretAccessKey, others.SecretAccessKey)
	s.ClusterSecret = cmp.Or(s.ClusterSecret, others.ClusterSecret)
	s.SealingKeys = cmp.Or(s.SealingKeys, others.SealingKeys)
	if len(s.Seeds) == 0 {
		s.Seeds = others.Seeds
	}
	return s
}

// Without returns a copy of s in which each key or secret is cleared if the corresponding field of the argument is
// set.
//
// Callers pass the configured secrets as the argument, so that they do not save a generated value for a setting
// that is configured. If such a value were saved and an operator later removed the setting accidentally, the node
// would silently fall back to the saved value. That value cannot decrypt or authenticate anything that used the
// configured value.
func (s Secrets) Without(others Secrets) Secrets {
	for _, f := range []struct{ mine, given *string }{
		{&s.AccessKeyID, &others.AccessKeyID}, {&s.SecretAccessKey, &others.SecretAccessKey},
		{&s.ClusterSecret, &others.ClusterSecret}, {&s.SealingKeys, &others.SealingKeys},
	} {
		if *f.given != "" {
			*f.mine = ""
		}
	}
	return s
}

// NewSecrets generates all the secrets that a new cluster needs.
func NewSecrets() Secrets {
	var sealing [32]byte
	_, _ = rand.Read(sealing[:]) // never fails
	return Secrets{
		AccessKeyID:     rand.Text()[:20], // the length that S3 clients expect
		SecretAccessKey: rand.Text() + rand.Text()[:14],
		ClusterSecret:   rand.Text() + rand.Text(),
		SealingKeys:     base64.StdEncoding.EncodeToString(sealing[:]),
	}
}

// TokenName is the name of the file in a data directory that holds the bearer token of the node's admin API, if no
// token is configured.
const TokenName = "admin-token"

// TokensName is the name of the file in which a restore saves the admin tokens from the old cluster's settings.
const TokensName = "admin-tokens"

// Token returns the admin token stored in the data directory dir. Call it only once the node's identity has been
// saved in dir. If there is no valid token, Token generates a new token and saves it in a file that only the
// file's owner can read.
func Token(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, TokenName))
	if token := strings.TrimSpace(string(b)); IsToken(token) {
		return token, nil
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	token := tokenPrefix + rand.Text()
	if err := writeFile(dir, TokenName, []byte(token+"\n")); err != nil {
		return "", err
	}
	return token, nil
}

const tokenPrefix = "partstore-"

// IsToken reports whether text has the format of the tokens that Token generates. An admin client that is told to
// read its token from a file checks the contents with IsToken before it sends them. The client therefore cannot be
// tricked into sending a file that holds some other secret.
func IsToken(text string) bool {
	secret, ok := strings.CutPrefix(text, tokenPrefix)
	return ok && len(secret) == len(rand.Text()) && strings.Trim(secret, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// RootKeyDigests returns the Digest of each half of the root key, by setting.
func (s Secrets) RootKeyDigests() map[string]string {
	return map[string]string{
		"access_key_id":     s.Digest("access_key_id", s.AccessKeyID),
		"secret_access_key": s.Digest("secret_access_key", s.SecretAccessKey),
	}
}

// Digest lets two nodes with the same cluster secret compare the value of a setting without sending it.
func (s Secrets) Digest(setting, value string) string {
	mac := hmac.New(sha256.New, []byte(s.ClusterSecret))
	mac.Write([]byte("partstore setting " + setting + "=" + value))
	return hex.EncodeToString(mac.Sum(nil))
}

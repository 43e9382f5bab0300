package datadir

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Secrets are what a node counts on where its settings say nothing: made when it founded
// a cluster of its own, or handed to it by the cluster that it joined.
type Secrets struct {
	AccessKeyID     string `json:"access_key_id,omitempty"`
	SecretAccessKey string `json:"secret_access_key,omitempty"`
	ClusterSecret   string `json:"cluster_secret,omitempty"`
	SealingKeys     string `json:"sealing_keys,omitempty"`

	// Seeds are gossip addresses of the cluster that the node was let into. With some, it
	// never founds one.
	Seeds []string `json:"seeds,omitempty"`

	// Host is the address at which others reach the node, if it did not find that out by
	// itself. It counts while the machine has it.
	Host string `json:"host,omitempty"`

	// Told is true once somebody was told of all this.
	Told bool `json:"told,omitempty"`
}

// SecretsFile is the file in a data directory with the Secrets of its node.
const SecretsFile = "secrets.json"

// LoadSecrets returns what SaveSecrets kept, or nothing.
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
	return s, explain(dir, err)
}

// SaveSecrets returns when the secrets would survive power loss. Only the owner of the
// directory can read them.
func SaveSecrets(dir string, s Secrets) error {
	if err := writeChecked(dir, SecretsFile, s); err != nil {
		return fmt.Errorf("save secrets: %w", err)
	}
	return nil
}

// Or returns s with what it lacks from others.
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

// Without returns s without what others have. It may be missing there one day, and then
// another in its place would open nothing.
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

// NewSecrets makes all that a cluster needs.
func NewSecrets() Secrets {
	var sealing [32]byte
	_, _ = rand.Read(sealing[:]) // never fails
	return Secrets{
		AccessKeyID:     rand.Text()[:20], // as long as clients of S3 know them
		SecretAccessKey: rand.Text() + rand.Text()[:14],
		ClusterSecret:   rand.Text() + rand.Text(),
		SealingKeys:     base64.StdEncoding.EncodeToString(sealing[:]),
	}
}

// TokenName is the file in a data directory with the bearer token of the node's
// operator API, where the operator chose none.
const TokenName = "admin-token"

// Token returns the token in a data directory that has an identity. It makes one if
// there is none yet, which only the owner of the directory can read.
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

// IsToken reports whether text is a token as Token makes them. So a program that was
// told to read a file tells no secret of another kind.
func IsToken(text string) bool {
	secret, ok := strings.CutPrefix(text, tokenPrefix)
	return ok && len(secret) == len(rand.Text()) && strings.Trim(secret, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

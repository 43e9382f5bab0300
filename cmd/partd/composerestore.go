package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// restore writes the secrets of the backup that has just been restored into dataDir. It renames the files that it replaces.
func (s secretFiles) restore(dataDir string) error {
	saved, err := datadir.LoadSecrets(dataDir)
	if err != nil {
		return err
	}
	secrets, err := restoredComposeTokens(dataDir)
	if err != nil {
		return err
	}
	secrets["secret_access_key"] = saved.SecretAccessKey
	secrets["cluster_secret"] = saved.ClusterSecret
	secrets["sealing_keys"] = saved.SealingKeys
	suffix := "." + datadir.ReplacedPrefix + time.Now().UTC().Format("20060102T150405.000Z")
	for name, value := range secrets {
		if err := s.replace(name, value, suffix); err != nil {
			return err
		}
	}
	return nil
}

// replace writes a secret unless it is empty. A file with another value gets the suffix.
func (s secretFiles) replace(name, value, suffix string) error {
	if value == "" {
		return nil
	}
	kept, err := s.keep(name, value)
	if err != nil || strings.TrimSpace(kept) == strings.TrimSpace(value) {
		return err
	}
	path := composeSecretsDir + "/" + name
	if err := s.root.Rename(path, path+suffix); err != nil {
		return err
	}
	_, err = s.keep(name, value)
	return err
}

// restoredComposeTokens returns the token files by name, or none if the backup is not that of a Compose cluster.
func restoredComposeTokens(dataDir string) (map[string]string, error) {
	path := filepath.Join(dataDir, datadir.TokensName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return map[string]string{}, nil
	} else if err != nil {
		return nil, err
	}
	tokens, err := admin.ReadTokens(path)
	if err != nil {
		return nil, err
	}
	fileOf := map[string]string{"operator": "admin_token", "status-page": "read_token", "prometheus": "metrics_token"}
	files := map[string]string{}
	for _, t := range tokens {
		if name, ok := fileOf[t.Name]; ok {
			files[name] = t.Secret
		}
	}
	if len(files) < len(fileOf) {
		return map[string]string{}, nil
	}
	files["admin_tokens"] = string(text)
	return files, nil
}

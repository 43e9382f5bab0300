package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/partstore/partstore/internal/layout"
	"github.com/partstore/partstore/internal/textfile"
	"github.com/partstore/partstore/internal/vfs"
	"github.com/partstore/partstore/node/datadir"
)

// devState is what a dev cluster must remember besides its data to come back
// the same. It holds secrets: the file is readable by its owner alone.
type devState struct {
	Nodes           int           `json:"nodes"`
	Scheme          layout.Scheme `json:"scheme"`
	AccessKeyID     string        `json:"access_key_id"`
	SecretAccessKey string        `json:"secret_access_key"`
	ClusterSecret   string        `json:"cluster_secret"`
	SealingKeys     string        `json:"sealing_keys"`
}

const devStateFile = "dev.json"

// openDevState reads the state kept in dir, or makes and keeps a fresh one.
func openDevState(dir string, opts devOptions) (devState, error) {
	scheme, err := parseDevScheme(opts.scheme)
	if err != nil {
		return devState{}, err
	}
	if opts.nodes < scheme.Total() {
		return devState{}, fmt.Errorf("%w: scheme %s needs at least %d nodes, not %d", errUsage, scheme, scheme.Total(), opts.nodes)
	}
	path := filepath.Join(dir, devStateFile)
	b, err := textfile.ReadBytes(path, textfile.MaxMiB)
	if errors.Is(err, fs.ErrNotExist) {
		return createDevState(path, opts.nodes, scheme)
	}
	if err != nil {
		return devState{}, err
	}
	var s devState
	if err := json.Unmarshal(b, &s); err != nil {
		return devState{}, fmt.Errorf("%s: %w", path, err)
	}
	if (opts.nodesGiven && opts.nodes != s.Nodes) || (opts.schemeGiven && scheme != s.Scheme) {
		return devState{}, fmt.Errorf("the cluster in %s has %d nodes and scheme %s; use the same --nodes and --scheme, or use another directory",
			dir, s.Nodes, s.Scheme)
	}
	return s, nil
}

func createDevState(path string, nodes int, scheme layout.Scheme) (devState, error) {
	made := datadir.NewSecrets()
	s := devState{
		Nodes:           nodes,
		Scheme:          scheme,
		AccessKeyID:     made.AccessKeyID,
		SecretAccessKey: made.SecretAccessKey,
		ClusterSecret:   made.ClusterSecret,
		SealingKeys:     made.SealingKeys,
	}
	b, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return s, err
	}
	return s, vfs.ReplaceFile(vfs.OS{}, path, append(b, '\n'))
}

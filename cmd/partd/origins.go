package main

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/settingtype"
)

// recordOrigin notes what a backup of the node needs to reproduce a value, and whether it overrides the cluster's.
func (c *serveConfig) recordOrigin(v value) {
	if v.cluster && (v.text != "" || strings.HasPrefix(v.kind, "list")) { // only a list can be empty on purpose
		c.node.SettingSources[v.key] = v.origin
	}
	if v.settingsFile != "" {
		c.node.SettingsFile = fullPath(v.settingsFile)
	}
	for _, u := range v.usedPaths() {
		// A backup with Vault credentials would give its reader the keys that are meant to stay outside it.
		if !u.write && !isVaultCredential(v.key) {
			c.recordFile(u.path)
		}
	}
	if v.origin == "default" || strings.HasPrefix(v.origin, "file") || v.key == "data_dir" || v.key == "store_dirs" {
		return
	}
	if name, text := v.assignment(); text != "" {
		c.node.OtherSettings[envName(name)] = text
	}
}

func (c *serveConfig) recordFile(path string) {
	if path = fullPath(path); !slices.Contains(c.node.SettingFiles, path) {
		c.node.SettingFiles = append(c.node.SettingFiles, path)
	}
}

// assignment returns the key and text that give this value in any working directory.
func (v value) assignment() (name, text string) {
	switch {
	case v.file != "":
		return v.key + fileSuffix, fullPath(v.file)
	case len(v.usedPaths()) == 0:
		return v.key, v.text
	case v.kind != "list of paths":
		return v.key, fullPath(v.text)
	}
	paths := settingtype.Items(v.text)
	for i, path := range paths {
		paths[i] = fullPath(path)
	}
	return v.key, strings.Join(paths, ",")
}

// fullPath leaves a path relative only if the working directory is gone.
func fullPath(path string) string {
	if full, err := filepath.Abs(path); err == nil {
		return full
	}
	return path
}

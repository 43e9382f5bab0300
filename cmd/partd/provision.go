package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/partstore/partstore/node/ops/provision/manifest"
)

// provisionKey is the setting with the provisioning document. It is hidden like a secret, in case
// it contains one by mistake.
const provisionKey = "provision"

// provisionSource is where the provisioning document comes from.
type provisionSource struct {
	text    string // the document, or its path if isPath is set
	isPath  bool
	environ []string
}

// provisionFile resolves provision_file to its path. The file is read only by the commands that
// need it, so a broken one does not get in the way of a repair.
func (s setting) provisionFile(src source, home string) (v value, err error) {
	v = value{setting: s, fromFile: true}
	switch path := src.values[s.key+fileSuffix]; {
	case src.values[s.key] != "":
		return v, fmt.Errorf("%s: both %s and %[2]s%s are set; set only one", src.name, s.key, fileSuffix)
	case strings.ContainsAny(path, "\n{") || strings.Contains(path, ": "):
		return v, fmt.Errorf("%s%s: expected a path; to give the document itself, set %[1]s", s.key, fileSuffix)
	default:
		v.text, err = v.expandHome(path, home)
		v.file, v.origin = v.text, src.name+", from "+v.text
		return v, err
	}
}

// loadProvision reads the document, if there is one, and what it refers to.
func (c *serveConfig) loadProvision() (err error) {
	p := c.provision
	name, text, src := provisionKey, p.text, recordedSource{manifest.Local{Getenv: p.getenv}, c}
	switch {
	case p.text == "":
		return nil
	case p.isPath:
		name, src.Dir = provisionKey+fileSuffix+" "+p.text, filepath.Dir(p.text)
		text, err = manifest.ReadFile(p.text, manifest.MaxSize)
	case !strings.Contains(text, ":"):
		err = fmt.Errorf("expected a YAML document; to give a path, set %s%s", provisionKey, fileSuffix)
	}
	if err == nil {
		c.node.Provision, err = manifest.Parse(text, src)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// recordedSource adds the files that a document reads to the configuration.
type recordedSource struct {
	manifest.Local
	config *serveConfig
}

func (s recordedSource) File(path string) (string, error) {
	if filepath.IsAbs(path) {
		s.config.recordFile(path)
	} else {
		s.config.recordFile(filepath.Join(s.Dir, path))
	}
	return s.Local.File(path)
}

func (p provisionSource) getenv(name string) string { return getenv(p.environ, name) }

package nodebackup

import (
	"bytes"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/datadir"
)

// listableToken matches the tokens that admin.ReadTokens accepts.
var listableToken = regexp.MustCompile(`^[^#\pZ\pC][^\pZ\pC]{15,}$`)

// restoreTokens gives the first node of a new cluster the admin tokens from the settings of the node that served
// the backup. Those settings must have been saved. It returns notes for the operator.
func (r *Restore) restoreTokens() (notes []string, _ error) {
	var tokens []admin.Token
	for _, f := range r.manifest.Node.Files {
		// A backup does not say which setting named a file, but only admin_tokens_file has this format.
		if listed, err := admin.ReadTokens(r.savedPath(r.manifest.NodeName, f.Path)); err == nil {
			tokens = append(tokens, listed...)
		}
	}
	if secret := r.manifest.Node.TokenSetting; listableToken.MatchString(secret) {
		tokens = slices.Insert(tokens, 0, admin.Token{Name: "admin_token", Right: admin.RightAdmin, Secret: secret})
	} else if secret != "" {
		notes = append(notes, "the old admin_token is too short or not one word, so it works only after you set it again")
	}
	if len(tokens) == 0 {
		return notes, nil
	}
	var text bytes.Buffer
	written := map[string]bool{}
	for _, t := range tokens {
		if !written[t.Secret] {
			fmt.Fprintln(&text, t.Name, t.Right, t.Secret)
		}
		written[t.Secret] = true
	}
	path := filepath.Join(r.DataDir, datadir.TokensName)
	notes = append(notes, fmt.Sprintf("the old admin tokens are in %s, which this node uses unless its settings have tokens. "+
		"For the other nodes, copy the file and set admin_tokens_file", path))
	return notes, writeBytes(path, text.Bytes())
}

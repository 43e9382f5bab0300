package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/partstore/partstore/node/auth/transit"
)

// isVaultCredential reports whether a setting names a file with which the node signs in to Vault.
func isVaultCredential(key string) bool {
	return key == "vault_token_file" || key == "vault_approle_secret_file" || key == "vault_kubernetes_token_file"
}

// vaultSecret matches a Vault token, an AppRole secret ID and a JWT.
var vaultSecret = regexp.MustCompile(`^((hv[sb]|[sb])\.[\w.-]{20,}|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|eyJ[\w.-]{20,})$`)

// misplacesVaultSecret reports whether a value is a credential in place of a path, or an address with a password.
func (v value) misplacesVaultSecret() bool {
	return isVaultCredential(v.key) && vaultSecret.MatchString(v.text) || v.key == "vault_address" && strings.Contains(v.text, "@")
}

// checkVault reads the files of the Vault client without contacting the server. A missing credential is only a
// warning, because the node starts without it, and an agent may write it later.
func checkVault(c transit.Config) (warnings []string, err error) {
	if c.Address == "" || c.Validate() != nil { // node.Config.Validate reports that
		return nil, nil
	}
	for _, s := range []struct{ key, path string }{
		{"vault_token_file", c.TokenFile}, {"vault_approle_secret_file", c.AppRoleSecretFile}, {"vault_kubernetes_token_file", c.KubernetesTokenFile},
	} {
		if _, err := os.Stat(s.path); s.path != "" && err != nil {
			warnings = append(warnings, fmt.Sprintf("%s does not name a file that this account can find; the node cannot use keys in Vault without it", s.key))
		}
	}
	client, err := transit.New(c)
	if err == nil {
		client.Close()
	}
	return warnings, err
}

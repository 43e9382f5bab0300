package transit

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Config says where the service is and how to sign in. The zero value means that there is no service.
// Otherwise set exactly one of TokenFile, AppRoleID and KubernetesRole.
type Config struct {
	Address   string // such as https://vault.example.com:8200
	Namespace string
	CAFile    string // replaces the system's CA certificates; New reads it once
	AllowHTTP bool   // permits http:// to a host that is not loopback

	TokenFile string

	AppRoleID         string
	AppRoleSecretFile string

	KubernetesRole      string
	KubernetesTokenFile string // defaults to the token of the pod's service account

	AuthMount string // defaults to "approle" or "kubernetes"
}

// CredentialFiles returns the configured files with which a client signs in.
func (c Config) CredentialFiles() []string {
	return slices.DeleteFunc([]string{c.TokenFile, c.AppRoleSecretFile, c.KubernetesTokenFile}, func(path string) bool { return path == "" })
}

// Validate checks the settings without reading a file or contacting the service. It refuses a setting
// that would have no effect. Its errors use the names of the node settings.
func (c Config) Validate() error {
	if c.Address == "" {
		return c.validateUnused()
	}
	if err := c.validateAddress(); err != nil {
		return err
	}
	if c.Namespace != "" && !isPath(strings.Trim(c.Namespace, "/")) {
		return errors.New("invalid vault_namespace: " + pathRule)
	}
	return c.validateLogin()
}

func (c Config) validateUnused() error {
	for _, setting := range []struct {
		name string
		set  bool
	}{
		{"vault_namespace", c.Namespace != ""},
		{"vault_ca_file", c.CAFile != ""},
		{"vault_allow_http", c.AllowHTTP},
		{"vault_token_file", c.TokenFile != ""},
		{"vault_approle_id", c.AppRoleID != ""},
		{"vault_approle_secret_file", c.AppRoleSecretFile != ""},
		{"vault_kubernetes_role", c.KubernetesRole != ""},
		{"vault_kubernetes_token_file", c.KubernetesTokenFile != ""},
		{"vault_auth_mount", c.AuthMount != ""},
	} {
		if setting.set {
			return fmt.Errorf("%s has no effect without vault_address", setting.name)
		}
	}
	return nil
}

// validateAddress does not repeat the address in an error, because it could contain a password.
func (c Config) validateAddress() error {
	u, err := url.Parse(c.Address)
	switch {
	case err != nil || !isServer(u) || (u.Path != "" && u.Path != "/") || strings.ContainsAny(c.Address, "?#"):
		return errors.New("invalid vault_address: give only the scheme, host and port, such as https://vault.example.com:8200")
	case u.Scheme == "http" && !c.AllowHTTP && !isLoopback(u):
		return errors.New("vault_address uses http://, which sends keys unencrypted: use https://, or set vault_allow_http")
	case u.Scheme == "http" && c.CAFile != "":
		return errors.New("vault_ca_file has no effect, because vault_address uses http://")
	case u.Scheme == "https" && c.AllowHTTP:
		return errors.New("vault_allow_http has no effect, because vault_address uses https://")
	}
	return nil
}

func (c Config) validateLogin() error {
	methods := 0
	for _, setting := range []string{c.TokenFile, c.AppRoleID, c.KubernetesRole} {
		if setting != "" {
			methods++
		}
	}
	switch {
	case methods > 1:
		return errors.New("set only one of vault_token_file, vault_approle_id and vault_kubernetes_role")
	case c.AppRoleSecretFile != "" && c.AppRoleID == "":
		return errors.New("vault_approle_secret_file has no effect without vault_approle_id")
	case c.KubernetesTokenFile != "" && c.KubernetesRole == "":
		return errors.New("vault_kubernetes_token_file has no effect without vault_kubernetes_role")
	case methods == 0:
		return errors.New("vault_address needs one of vault_token_file, vault_approle_id and vault_kubernetes_role")
	case c.AppRoleID != "" && c.AppRoleSecretFile == "":
		return errors.New("vault_approle_id needs vault_approle_secret_file")
	case c.AuthMount != "" && c.TokenFile != "":
		return errors.New("vault_auth_mount has no effect with vault_token_file")
	case c.AuthMount != "" && !isPath(strings.Trim(c.AuthMount, "/")):
		return errors.New("invalid vault_auth_mount: " + pathRule)
	}
	return nil
}

func isServer(u *url.URL) bool {
	if port := u.Port(); port != "" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return false
		}
	}
	return (u.Scheme == "https" || u.Scheme == "http") && u.Hostname() != "" && u.User == nil
}

func isLoopback(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	return strings.EqualFold(u.Hostname(), "localhost") || (err == nil && ip.IsLoopback())
}

const pathRule = `use letters, digits, "_", "-" and ".", and start and end each name with a letter, digit or "_"`

// pathSegment is the service's rule for key names. It leaves out everything that has a meaning in a URL.
var pathSegment = regexp.MustCompile(`^\w([\w.-]*\w)?$`)

func isPath(s string) bool {
	for segment := range strings.SplitSeq(s, "/") {
		if !pathSegment.MatchString(segment) {
			return false
		}
	}
	return !strings.Contains(s, "..")
}

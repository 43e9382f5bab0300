package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

// presentProvider returns the settings of a provider, or the zero value if it does not exist.
func presentProvider(ctx context.Context, c *admin.Client, name string) (admin.ProviderSettings, error) {
	p, err := c.Provider(ctx, name)
	if errors.Is(err, admin.ErrNotFound) {
		return admin.ProviderSettings{}, nil
	}
	return p.ProviderSettings, err
}

// mergeProvider returns s with the values of old for the flags that were omitted.
func mergeProvider(s, old admin.ProviderSettings, flags *pflag.FlagSet) (admin.ProviderSettings, error) {
	if old.Issuer != "" && old.Issuer != s.Issuer { // the nodes would send the old issuer's secrets to the new one
		return s, fmt.Errorf("provider %q has the issuer %q; choose another name, or omit --merge to replace it", s.Name, old.Issuer)
	}
	s.InternalURL = cmp.Or(s.InternalURL, old.InternalURL)
	s.CAFile = cmp.Or(s.CAFile, old.CAFile)
	s.TokenFile = cmp.Or(s.TokenFile, old.TokenFile)
	s.ClientID = cmp.Or(s.ClientID, old.ClientID)
	s.ClientSecretFile = cmp.Or(s.ClientSecretFile, old.ClientSecretFile)
	if !flags.Changed("audience") {
		s.Audiences = old.Audiences
	}
	if !flags.Changed("claim") {
		s.Claims = old.Claims
	}
	if !flags.Changed("scope") {
		s.Scopes = old.Scopes
	}
	if !flags.Changed("allow-http") {
		s.AllowHTTP = old.AllowHTTP
	}
	if !flags.Changed("jwks") && !flags.Changed("jwks-url") {
		s.JWKS, s.JWKSURL = old.JWKS, old.JWKSURL
	}
	return s, nil
}

// endedUse says which use of a provider ends if s replaces old. It returns "" if none does.
func endedUse(s, old admin.ProviderSettings) string {
	var ends, had string
	switch {
	case old.ClientID != "" && s.ClientID == "":
		ends = "the console's sign-in"
		had = flagsText("--client-id", old.ClientID) + flagsText("--client-secret-file", old.ClientSecretFile) +
			flagsText("--scope", old.Scopes...)
	case len(old.Audiences) > 0 && len(s.Audiences) == 0:
		ends = "the access of applications (STS)"
		had = flagsText("--audience", old.Audiences...)
	default:
		return ""
	}
	return fmt.Sprintf("This ends %s through provider %q. To keep it, repeat the command with%s", ends, s.Name, had)
}

// flagsText repeats a flag for each value that is not empty. Each begins with a space.
func flagsText(flag string, values ...string) (text string) {
	for _, value := range values {
		if value != "" {
			text += " " + terminal.Command([]string{flag, value})
		}
	}
	return text
}

// putProvider stores s in place of old. If that ends a use of the provider, it asks a person first, and warns a script.
func (e *env) putProvider(ctx context.Context, c *admin.Client, s, old admin.ProviderSettings, yes bool) error {
	ends := endedUse(s, old)
	if ends != "" {
		if err := e.askFirst(ctx, yes, ends); err != nil {
			return err
		}
	}
	result, err := c.PutProvider(ctx, s)
	if err != nil {
		return err
	}
	if ends != "" && !e.willAsk(yes) {
		fmt.Fprintln(terminal.NewWriter(e.err), "Warning:", ends)
	}
	if s.ClientID != "" && result.RedirectURI == "" {
		fmt.Fprintln(e.err, "The console will not offer this provider until you set console_url on the nodes.")
	}
	return e.printPutResult("provider", result)
}

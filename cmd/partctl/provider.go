package main

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/node/admin"
)

func newProvider(e *env) *cobra.Command {
	return group("provider", "Manage the OIDC providers that roles can trust", newProviderPut(e), newProviderShow(e), newProviderList(e), newProviderDelete(e))
}

func newProviderPut(e *env) *cobra.Command {
	var (
		settings   admin.ProviderSettings
		jwksFile   string
		merge, yes bool
	)
	cmd := &cobra.Command{
		Use:   "put NAME",
		Short: "Create or replace an OIDC provider",
		Long: `Create an OpenID Connect (OIDC) provider, or replace all its settings. Omitted
flags return to their defaults, unless you add --merge. If that ends the console's
sign-in or the access of applications, the command asks on a terminal, and warns
elsewhere. Any change revokes the sessions of all roles that trust the provider.
Run "partctl role put" next.

Each node fetches the provider's signing keys when it first receives a token, and
logs a warning if it cannot. The files of --issuer-ca-file, --issuer-token-file
and --client-secret-file must exist on every node.

With --client-id, users can sign in to the console through the provider. Set
console_url on the nodes, and register the redirect URI that this command prints.`,
		Example: "  partctl provider put sso --issuer https://login.example.com/realms/staff --audience partstore\n" +
			"  partctl provider put sso --issuer https://login.example.com/realms/staff --client-id partstore-console --merge",
		Args: exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) (err error) {
		if settings.Issuer == "" || len(settings.Audiences) == 0 && settings.ClientID == "" && !merge {
			return fmt.Errorf("%w: --issuer is required, with --audience, --client-id or both", errUsage)
		}
		if err := refuseEmpty(cmd, "internal-url", "issuer-ca-file", "issuer-token-file", "jwks-url", "jwks", "client-id", "client-secret-file"); err != nil {
			return err
		}
		if jwksFile != "" {
			if settings.JWKS, err = readJSONInput(cmd, jwksFile); err != nil {
				return err
			}
		}
		settings.Name = args[0]
		old, err := presentProvider(ctx, c, settings.Name)
		if err == nil && merge {
			settings, err = mergeProvider(settings, old, cmd.Flags())
		}
		if err != nil {
			return err
		}
		return e.putProvider(ctx, c, settings, old, yes)
	})
	flags := cmd.Flags()
	flags.StringVar(&settings.Issuer, "issuer", "", "issuer `URL`, exactly as in the iss claim of the tokens (required)")
	flags.StringVar(&settings.InternalURL, "internal-url", "", "`URL` at which the nodes reach the issuer, including its path (default: the issuer)")
	flags.StringArrayVar(&settings.Audiences, "audience", nil, "`value` that the aud or azp claim must contain for STS (required without --client-id; repeat to accept any of several)")
	flags.StringArrayVar(&settings.Claims, "claim", nil, "`name` of a claim to make available as ${jwt:NAME} in policies; list only claims that users cannot edit (repeatable)")
	flags.BoolVar(&settings.AllowHTTP, "allow-http", false, "allow plain HTTP; anyone who can intercept it can then forge tokens")
	flags.StringVar(&settings.CAFile, "issuer-ca-file", "", "`path` on the nodes of a PEM file with the provider's CA certificates")
	flags.StringVar(&settings.TokenFile, "issuer-token-file", "", "`path` on the nodes of a JWT to send to the provider when fetching its keys")
	flags.StringVar(&settings.JWKSURL, "jwks-url", "", "`URL` of the signing keys (default: found by OIDC discovery)")
	flags.StringVar(&jwksFile, "jwks", "", "local `file` with the signing keys as a JSON Web Key Set, or - for standard input; nothing is fetched")
	flags.StringVar(&settings.ClientID, "client-id", "", "client `ID` of the console at the provider; enables single sign-on")
	flags.StringVar(&settings.ClientSecretFile, "client-secret-file", "", "`path` on the nodes of a file with the client secret; its name must end in client-secret")
	flags.StringArrayVar(&settings.Scopes, "scope", nil, "`name` of a scope that the console requests besides openid, profile and email (repeatable)")
	flags.BoolVar(&merge, "merge", false, "if the provider exists, keep its settings for the flags that you omit")
	flags.BoolVar(&yes, "yes", false, yesSkipsQuestion)
	refuseRepeats(cmd, "issuer", "internal-url", "issuer-ca-file", "issuer-token-file", "jwks-url", "jwks", "client-id", "client-secret-file")
	return cmd
}

func (e *env) printPutResult(kind string, r admin.PutResult) error {
	return e.print(r, func(w io.Writer) {
		switch {
		case r.Created:
			fmt.Fprintf(w, "Created %s %s.\n", kind, r.Name)
		case r.SessionsRevoked:
			fmt.Fprintf(w, "Updated %s %s and revoked its sessions.\n", kind, r.Name)
		case r.Changed:
			fmt.Fprintf(w, "Updated %s %s.\n", kind, r.Name)
		default:
			fmt.Fprintf(w, "The %s %s already has these settings.\n", kind, r.Name)
		}
		if r.ARN != "" {
			fmt.Fprintf(w, "AWS_ROLE_ARN=%s\n", r.ARN)
		}
		if r.RedirectURI != "" {
			fmt.Fprintf(w, "Redirect URI: %s\n", r.RedirectURI)
		}
	})
}

func newProviderShow(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show the settings of an OIDC provider",
		Example: "  partctl provider show sso",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			p, err := c.Provider(ctx, args[0])
			if err != nil {
				return err
			}
			return e.print(p, func(w io.Writer) {
				t := newTable(w)
				t.AppendRow(row("name", p.Name))
				t.AppendRow(row("issuer", p.Issuer))
				if p.InternalURL != "" {
					t.AppendRow(row("internal_url", p.InternalURL))
				}
				t.AppendRow(row("audiences", wordList(p.Audiences)))
				t.AppendRow(row("claims", wordList(p.Claims)))
				t.AppendRow(row("keys", keySource(p)))
				t.AppendRow(row("allow_http", yesNo(p.AllowHTTP)))
				t.AppendRow(row("ca_file", or(p.CAFile)))
				t.AppendRow(row("token_file", or(p.TokenFile)))
				if p.ClientID != "" {
					t.AppendRow(row("client_id", p.ClientID))
					t.AppendRow(row("client_secret_file", or(p.ClientSecretFile)))
					t.AppendRow(row("scopes", wordList(p.Scopes)))
					t.AppendRow(row("redirect_uri", cmp.Or(p.RedirectURI, "none: set console_url on the nodes")))
				}
				t.AppendRow(row("roles", wordList(p.Roles)))
				t.Render()
			})
		}),
	}
}

func keySource(p admin.Provider) string {
	switch {
	case len(p.JWKS) > 0:
		return "static"
	case p.JWKSURL != "":
		return p.JWKSURL
	}
	return "discovery"
}

func newProviderList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List OIDC providers",
		Example: "  partctl provider list",
		Args:    exactly(),
		RunE: shows(e, (*admin.Client).Providers, func(w io.Writer, l admin.ProviderList) {
			t := newTable(w, "NAME", "ISSUER", optional("AUDIENCES"), optional("KEYS"), "ROLES")
			for _, p := range l.Providers {
				t.AppendRow(row(p.Name, p.Issuer, wordList(p.Audiences), keySource(p), len(p.Roles)))
			}
			t.Render()
		}),
	}
}

func newProviderDelete(e *env) *cobra.Command {
	find := func(ctx context.Context, c *admin.Client, name string) (string, error) {
		p, err := c.Provider(ctx, name)
		return p.Name, err
	}
	return e.newDelete("NAME", "partctl provider delete sso --yes", "Delete an OIDC provider that no role trusts",
		`Delete an OIDC provider. Delete the roles that trust it first, which revokes their
sessions.`, find, (*admin.Client).DeleteProvider)
}

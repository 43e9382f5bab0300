package main

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/node/admin"
)

const keyCreateHelp = `Create an access key and print its secret. Save the secret: it is stored
encrypted and cannot be shown again. The key works on every node immediately.

With --bucket, the key can list, download, upload and delete objects in that
bucket. It cannot change the bucket's settings or use other buckets. It cannot
delete versions either, so that a versioned bucket survives a stolen key. It
belongs to the bucket's owner, unless you name a USER. Repeat --bucket for several
buckets. For other limits, write a policy and pass it with --scope. A scope never
adds to the permissions of the user.

Without a scope, the key has all the permissions of USER, which is a name or an
ID. Use usr-root to create another root key.

To import an existing key, give its ID and a file with its secret.

-o env prints AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, in a form that works
in a shell and in an env file for Docker, Compose or systemd.`

// keyFlags are the flags of "key create".
type keyFlags struct {
	request               admin.KeyRequest
	buckets               []string
	readOnly, writeOnly   bool
	replication           bool
	expires               string
	scopeFile, secretFile string
}

func newKeyCreate(e *env) *cobra.Command {
	var f keyFlags
	cmd := &cobra.Command{
		Use:   "create [USER]",
		Short: "Create an access key for a bucket or a user",
		Long:  keyCreateHelp,
		Example: `  partctl key create --bucket photos -o env
  partctl key create --bucket photos --prefix thumbnails/ --read-only --expires 30d
  partctl key create --bucket photos --bucket videos
  partctl key create --bucket photos --replication
  partctl key create alice
  partctl key create alice --scope scope.json
  partctl key create alice --id ACCESS_KEY_ID --secret-file secret.txt`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && cmd.Flags().Changed("bucket") {
				return nil
			}
			return exactly("USER or --bucket")(cmd, args)
		},
	}
	cmd.RunE = e.runsWithEnv(func(ctx context.Context, c *admin.Client, args []string) error {
		if err := f.check(cmd); err != nil {
			return err
		}
		request, err := f.read(cmd)
		if err != nil {
			return err
		}
		if e.output == formEnv && !fitsEnv.MatchString(request.ID+request.Secret) {
			return fmt.Errorf("%w: this ID or secret needs quotes in a shell, but not in every env file, so -o env cannot print it", errUsage)
		}
		if len(args) > 0 {
			if request.User, err = findUser(ctx, c, args[0]); err != nil {
				return err
			}
		}
		k, err := c.AddKey(ctx, request)
		if err != nil {
			return err
		}
		if e.output == formEnv && request.Secret != "" {
			k.Secret = request.Secret
		}
		return e.printNewKey(k)
	})
	flags := cmd.Flags()
	flags.StringArrayVar(&f.buckets, "bucket", nil, "limit the key to this `bucket`; can be repeated")
	flags.StringVar(&f.request.Prefix, "prefix", "", "limit the key to objects whose names start with this `text`; end a folder with /")
	flags.BoolVar(&f.readOnly, "read-only", false, "allow only listing and downloading")
	flags.BoolVar(&f.writeOnly, "write-only", false, "allow only uploading, which can overwrite objects")
	flags.BoolVar(&f.replication, "replication", false, "allow only what another cluster needs to replicate into this replica")
	flags.StringVar(&f.scopeFile, "scope", "", "limit the key to what the policy in this `file` allows (- for standard input)")
	flags.StringVar(&f.expires, "expires", "", expiresHelp+" (default: never)")
	flags.StringVar(&f.request.Description, "description", "", "`text` that says what the key is for")
	flags.StringVar(&f.request.ID, "id", "", "access key `ID` to import")
	flags.StringVar(&f.secretFile, "secret-file", "", "`file` with the secret to import (- for standard input)")
	refuseRepeats(cmd, "prefix", "scope")
	return cmd
}

// check refuses flags that contradict each other.
func (f *keyFlags) check(cmd *cobra.Command) error {
	if err := refuseEmpty(cmd, "bucket", "prefix", "scope", "expires", "id", "secret-file"); err != nil {
		return err
	}
	var problem string
	switch r := f.request; {
	case f.readOnly && f.writeOnly:
		problem = "use either --read-only or --write-only"
	case f.replication && (f.readOnly || f.writeOnly || r.Prefix != "" || len(f.buckets) == 0):
		problem = "--replication needs --bucket, and cannot be combined with --prefix, --read-only or --write-only"
	case len(f.buckets) > 0 && f.scopeFile != "":
		problem = "use either --bucket or --scope"
	case len(f.buckets) == 0 && (f.readOnly || f.writeOnly || r.Prefix != ""):
		problem = "--prefix, --read-only and --write-only need --bucket"
	case strings.Contains(strings.Join(f.buckets, ""), ","):
		problem = "give --bucket once for each bucket"
	case strings.Contains(strings.Join(f.buckets, ""), "/"):
		problem = "--bucket takes only the name of a bucket; give a folder with --prefix"
	case (r.ID == "") != (f.secretFile == ""):
		problem = "to import a key, give both --id and --secret-file"
	case f.scopeFile == stdinPath && f.secretFile == stdinPath:
		problem = "only one of --scope and --secret-file can read standard input"
	default:
		return refuseInvalidText(r.Prefix, r.Description, r.ID)
	}
	return fmt.Errorf("%w: %s", errUsage, problem)
}

// read returns the request, with the contents of the files that the flags name.
func (f *keyFlags) read(cmd *cobra.Command) (r admin.KeyRequest, err error) {
	r = f.request
	if buckets := slices.Compact(slices.Sorted(slices.Values(f.buckets))); len(buckets) > 0 {
		if r.Bucket = buckets[0]; len(buckets) > 1 {
			r.MoreBuckets = new(buckets[1:])
		}
	}
	if f.replication {
		r.Access = admin.ReplicationAccess
	}
	if f.readOnly {
		r.Access = admin.ReadOnly
	}
	if f.writeOnly {
		r.Access = admin.WriteOnly
	}
	if f.expires != "" {
		if r.Expires, err = parseExpiry(f.expires, time.Now()); err != nil {
			return r, err
		}
	}
	if f.scopeFile != "" {
		if r.Scope, err = readPolicy(cmd, f.scopeFile); err != nil {
			return r, err
		}
	}
	if f.secretFile != "" {
		r.Secret, err = readSecret(cmd, f.secretFile)
	}
	return r, err
}

// maxSecretFile limits the file of an imported secret, in bytes.
const maxSecretFile = 4 << 10

func readSecret(cmd *cobra.Command, path string) (string, error) {
	text, err := readInput(cmd, path, maxSecretFile)
	if text = strings.TrimSpace(text); strings.ContainsAny(text, "\r\n") {
		return "", fmt.Errorf("%s: expected only the secret, but found several lines", inputName(path))
	}
	return text, err
}

const expiresHelp = "`time` until the key expires, such as 12h or 30d, or a date such as 2030-01-31 (00:00 UTC) or 2030-01-31T18:00:00+01:00"

// parseExpiry reads a duration from now, a date or an RFC 3339 time.
func parseExpiry(text string, now time.Time) (time.Time, error) {
	at, err := units.ParseDateOrTime(text)
	if err != nil {
		d, err := units.ParseDuration(text)
		if err != nil {
			return at, fmt.Errorf("%w: invalid --expires %q; use a duration such as 30d, a date such as 2030-01-31, or a time such as 2030-01-31T18:00:00Z", errUsage, text)
		}
		at = now.Add(d)
	}
	if !at.After(now) {
		return at, fmt.Errorf("%w: --expires %s is not in the future", errUsage, text)
	}
	return at.UTC(), nil
}

// formEnv is the output format of the commands that print a new key as environment variables.
const formEnv = "env"

// runsWithEnv is runs for a command that also accepts -o env.
func (e *env) runsWithEnv(f func(ctx context.Context, c *admin.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if e.output != formEnv && e.checkOutput() != nil {
			return fmt.Errorf("%w: invalid --output %q; use table, json or env", errUsage, e.output)
		}
		client, err := e.client(cmd.Context())
		if err != nil {
			return err
		}
		return f(cmd.Context(), client, args)
	}
}

// fitsEnv matches values that need no quotes. Quoting is no option: "docker run --env-file" and
// "export $(cat FILE)" keep the quotes as part of the value.
var fitsEnv = regexp.MustCompile(`^[A-Za-z0-9_+/=.,:@%-]*$`)

// printNewKey prints a key with its secret, or an imported key without one.
func (e *env) printNewKey(k admin.NewKey) error {
	var text strings.Builder
	switch e.output {
	case formJSON:
		return e.print(k, nil)
	case formEnv:
		if !fitsEnv.MatchString(k.ID + k.Secret) {
			return fmt.Errorf("the node created the key %q, but -o env cannot print its ID and secret without quotes", k.ID)
		}
		fmt.Fprintf(&text, "AWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", k.ID, k.Secret)
	default:
		describeNewKey(&text, k)
	}
	if _, err := io.WriteString(e.out, text.String()); err != nil {
		return fmt.Errorf("created the key %s, but could not print its secret: %w", k.ID, err)
	}
	if k.Warnings != nil {
		e.warn(*k.Warnings)
	}
	return nil
}

func describeNewKey(w io.Writer, k admin.NewKey) {
	field := func(name, value string) { fmt.Fprintf(w, "%-18s %s\n", name, value) }
	field("access_key_id", terminal.Line(k.ID))
	if k.Secret != "" {
		field("secret_access_key", k.Secret)
	}
	if k.Scope != "" {
		field("scope", scopeSummary(k.Key))
	}
	if !k.Expires.IsZero() {
		field("expires", timestamp(k.Expires))
	}
	if k.Secret == "" {
		fmt.Fprintln(w, "\nImported the key.")
	} else {
		fmt.Fprintln(w, "\nSave the secret now. It is not shown again.")
	}
}

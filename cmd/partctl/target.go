package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/terminal"
	"github.com/partstore/partstore/node/admin"
)

func newTarget(e *env) *cobra.Command {
	return group("target", "Manage the servers for notifications, replication and migration",
		newTargetAdd(e), newTargetUpdate(e), newTargetList(e), newTargetTest(e), newTargetRemove(e))
}

func newTargetAdd(e *env) *cobra.Command {
	var f targetFlags
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Add a webhook, NATS, Kafka or S3 target",
		Long: `Add a server that nodes may contact. Bucket settings refer to it by name. Only
the buckets of the root user and of the users in --users can use it.

  webhook  --url https://HOST/PATH
  nats     --url nats://HOST:4222 --subject SUBJECT [--jetstream]
  kafka    --url kafka://HOST:9092,HOST:9092 --topic TOPIC
  s3       --url https://HOST:9000 --bucket BUCKET --access-key-id ID --secret-file FILE

Use tls:// for NATS or Kafka over TLS. List every Kafka broker as it advertises
itself: nodes connect to no other address.

Without --bucket, an S3 target stands for the whole store, which
"partctl migrate start --all" needs. Replication cannot use it.

On a cluster of one node, an S3 target with --url file:///PATH and no credentials
is the volume of a stopped MinIO on that node. Only migrations can use it. For
several nodes, see "partctl migrate serve-volume".

For an S3 store that needs the bucket in the host name, add --virtual-host and
leave the bucket out of --url. Temporary credentials need --session-token-file.

The secret is a token, or with --username a password. It is stored encrypted
and never shown again, and so are the user, password, path and query in a
webhook's URL.

This command does not contact the server. Run "partctl target test" next.`,
		Example: `  partctl target add hook --type webhook --url https://app.example.com/events --users alice,bob
  partctl target add bus --type nats --url nats://nats1:4222 --subject storage.events --jetstream
  partctl target add log --type kafka --url tls://k1:9093,k2:9093 --topic events --username partstore --secret-file password.txt
  partctl target add site2 --type s3 --url https://s3.example.com --bucket photos --access-key-id ID --secret-file secret.txt`,
		Args: exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		if f.kind == "" {
			return fmt.Errorf("%w: --type is required: webhook, nats, kafka or s3", errUsage)
		}
		request, err := f.request(cmd, c, args[0])
		if err != nil {
			return err
		}
		t, err := c.AddTarget(ctx, request)
		if err != nil {
			return err
		}
		return e.print(t, func(w io.Writer) {
			if isWholeStore(t) {
				fmt.Fprintf(w, "Added target %s. It has no --bucket, so it stands for the whole store, and only migrations can use it.\n", t.Name)
				return
			}
			fmt.Fprintf(w, "Added target %s.\nARN: %s\n", t.Name, t.ARN)
			if len(t.Users) == 0 {
				fmt.Fprintf(w, "Only the root user's buckets can use it. To allow others, run: partctl target update %s --users USER\n", t.Name)
			}
		})
	})
	cmd.Flags().StringVar(&f.kind, "type", "", "`type` of the target: webhook, nats, kafka or s3 (required)")
	refuseRepeats(cmd, "type")
	f.register(cmd)
	return cmd
}

func newTargetUpdate(e *env) *cobra.Command {
	var f targetFlags
	cmd := &cobra.Command{
		Use:   "update NAME",
		Short: "Change the address, credentials or users of a target",
		Long: `Change the given settings of a target, and keep the others. Buckets keep their
backlog, and deliver it with the new settings.

--users replaces the whole list; --users "" leaves only the root user. A new --url
keeps the secret. The type and the bucket cannot change.`,
		Example: "  partctl target update hook --secret-file token.txt\n  partctl target update hook --users alice,bob,carol --on-full block",
		Args:    exactly("NAME"),
	}
	cmd.RunE = e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
		request, err := f.request(cmd, c, args[0])
		if err != nil {
			return err
		}
		if request == (admin.TargetRequest{Name: args[0]}) {
			return fmt.Errorf("%w: give a setting to change; see %q", errUsage, cmd.CommandPath()+" --help")
		}
		t, err := c.UpdateTarget(ctx, request)
		if err != nil {
			return err
		}
		return e.print(t, func(w io.Writer) { fmt.Fprintf(w, "Updated target %s.\n", t.Name) })
	})
	f.register(cmd)
	cmd.Flags().BoolVar(&f.noSecret, "no-secret", false, "remove the user name and the secret")
	cmd.Flags().BoolVar(&f.noCA, "no-ca", false, "trust the public CAs again")
	cmd.Flags().BoolVar(&f.noSessionToken, "no-session-token", false, "remove the session token")
	return cmd
}

func newTargetList(e *env) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List targets, without their credentials",
		Example: "  partctl target list",
		Args:    exactly(),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, _ []string) error {
			l, err := c.Targets(ctx)
			if err != nil {
				return err
			}
			return e.print(l, func(w io.Writer) {
				names := userNames{client: c}
				table := newTable(w, "NAME", "TYPE", "URL", optional("SETTINGS"), optional("USERS"), "USED BY")
				for _, t := range l.Targets {
					var users []string
					for _, id := range t.Users {
						users = append(users, userLabel(id, names.of(ctx, id)))
					}
					table.AppendRow(row(t.Name, t.Type, t.URL, strings.Join(targetDetails(t), " "), or(strings.Join(users, " ")), wordList(t.UsedBy)))
				}
				table.Render()
			})
		}),
	}
}

func isWholeStore(t admin.Target) bool { return t.Type == "s3" && t.Bucket == "" }

func targetDetails(t admin.Target) (details []string) {
	add := func(set bool, text string) {
		if set {
			details = append(details, text)
		}
	}
	add(t.Subject != "", "subject="+t.Subject)
	add(t.JetStream, "jetstream")
	add(t.Topic != "", "topic="+t.Topic)
	add(t.SASL != "", "sasl="+t.SASL)
	add(t.Bucket != "", "bucket="+t.Bucket)
	add(isWholeStore(t), "all-buckets")
	add(t.VirtualHost, "virtual-host")
	add(t.Bandwidth != 0, "bandwidth="+strings.ReplaceAll(size(t.Bandwidth), " ", "")+"/s")
	add(t.OnFull != "", "on-full="+t.OnFull)
	add(t.CA != "", "own-ca")
	add(t.HasCredentials, "credentials")
	add(t.HasSessionToken, "session-token")
	add(t.Stale, "needs-reseal")
	return details
}

func newTargetTest(e *env) *cobra.Command {
	return &cobra.Command{
		Use:   "test NAME",
		Short: "Check that a node can reach and use a target",
		Long: `Contact a target from the node that --admin names. A webhook, NATS or Kafka
target receives one message with "Event":"s3:TestEvent". An S3 target is asked
to list its bucket; nothing is written to it.

The exit status is 1 if the test fails.`,
		Example: "  partctl target test hook",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			result, err := c.TestTarget(ctx, args[0])
			if err != nil {
				return err
			}
			if hasLoopbackURL(ctx, c, result.Name) && countNodes(ctx, c) > 1 {
				fmt.Fprintf(e.err, "warning: the target has a loopback address, which nodes on other machines cannot reach. "+
					"Give it an address that every node can reach: partctl target update %s --url URL\n", terminal.Word(result.Name))
			}
			return e.print(result, func(w io.Writer) {
				did := "delivered a test message to"
				if result.Type == "s3" {
					did = "listed the bucket of"
				}
				fmt.Fprintf(w, "ok: node %s %s target %s in %.0f ms.\n", result.Node.Name, did, result.Name, 1000*result.Seconds)
			})
		}),
	}
}

// hasLoopbackURL is false if the target cannot be looked up.
func hasLoopbackURL(ctx context.Context, c *admin.Client, name string) bool {
	l, err := c.Targets(ctx)
	return err == nil && slices.ContainsFunc(l.Targets, func(t admin.Target) bool { return t.Name == name && namesLoopback(t.URL) })
}

// namesLoopback reports whether a target's URL, which may list several servers, names the local machine.
func namesLoopback(address string) bool {
	_, rest, _ := strings.Cut(address, "://")
	servers, _, _ := strings.Cut(rest, "/")
	return slices.ContainsFunc(strings.Split(servers, ","), func(server string) bool {
		host := strings.ToLower(strings.TrimSuffix((&url.URL{Host: server}).Hostname(), "."))
		ip := net.ParseIP(host)
		return ip.IsLoopback() || ip.IsUnspecified() || strings.HasSuffix("."+host, ".localhost")
	})
}

func newTargetRemove(e *env) *cobra.Command {
	var force, yes bool
	cmd := &cobra.Command{
		Use:     "remove NAME",
		Aliases: []string{"delete"},
		Short:   "Remove a target that no bucket uses",
		Long: `Remove a target and its credentials. This is refused while a bucket uses it for
notifications, replication or a migration.

With --force, those buckets keep their settings and their backlog, but their
deliveries fail until you add a target with the same name. Objects that a
migration has not copied yet cannot be read.`,
		Example: "  partctl target remove hook",
		Args:    exactly("NAME"),
		RunE: e.runs(func(ctx context.Context, c *admin.Client, args []string) error {
			will := fmt.Sprintf("This will remove target %s and its credentials. Buckets that use it can then no longer deliver events, replicate or migrate.", terminal.Word(args[0]))
			if err := e.askFirst(ctx, yes || !force, will); err != nil {
				return err
			}
			t, err := c.RemoveTarget(ctx, args[0], force)
			if err != nil {
				return err
			}
			return e.print(t, func(w io.Writer) {
				fmt.Fprintf(w, "Removed target %s.\n", t.Name)
				if len(t.UsedBy) > 0 {
					fmt.Fprintf(w, "These buckets still refer to it, and can no longer reach it: %s\n", wordList(t.UsedBy))
				}
			})
		}),
	}
	cmd.Flags().BoolVar(&force, "force", false, "remove the target even if buckets use it")
	cmd.Flags().BoolVar(&yes, "yes", false, "with --force, "+yesSkipsQuestion)
	return cmd
}

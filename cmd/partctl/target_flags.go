package main

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/partstore/partstore/internal/units"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
)

// targetFlags are the flags of "target add" and "target update".
type targetFlags struct {
	kind                          string
	texts                         admin.TargetRequest // the values of targetTexts
	users                         []string
	secretFile, caFile, bandwidth string
	jetStream, noSecret, noCA     bool
	sessionTokenFile              string
	virtualHost, noSessionToken   bool
}

// targetTexts are the flags whose values go into the request unchanged.
var targetTexts = []struct {
	name, usage string
	field       func(*admin.TargetRequest) **string
}{
	{"url", "`URL` of the server; for NATS and Kafka, a comma-separated list", func(r *admin.TargetRequest) **string { return &r.URL }},
	{"on-full", "`action` when the backlog of notifications is full: drop the oldest (default), or block writes", func(r *admin.TargetRequest) **string { return &r.OnFull }},
	{"username", "user `name` for a webhook, NATS or Kafka", func(r *admin.TargetRequest) **string { return &r.Username }},
	{"subject", "NATS `subject` to publish to", func(r *admin.TargetRequest) **string { return &r.Subject }},
	{"topic", "Kafka `topic` to publish to", func(r *admin.TargetRequest) **string { return &r.Topic }},
	{"sasl", "Kafka SASL `mechanism`: plain (default with --username), scram-sha-256 or scram-sha-512", func(r *admin.TargetRequest) **string { return &r.SASL }},
	{"bucket", "`name` of the bucket in the S3 store", func(r *admin.TargetRequest) **string { return &r.Bucket }},
	{"region", "`region` of the S3 store (default us-east-1)", func(r *admin.TargetRequest) **string { return &r.Region }},
	{"access-key-id", "access key `ID` for the S3 store", func(r *admin.TargetRequest) **string { return &r.AccessKeyID }},
}

func (f *targetFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	for _, text := range targetTexts {
		*text.field(&f.texts) = flags.String(text.name, "", text.usage)
	}
	flags.StringSliceVar(&f.users, "users", nil, "comma-separated `names` or IDs of the users whose buckets can use the target")
	flags.StringVar(&f.secretFile, "secret-file", "", "`file` with the token, password or secret access key (- for standard input)")
	flags.StringVar(&f.caFile, "target-ca-file", "", "local PEM `file` with the CA certificates to trust for the target")
	flags.BoolVar(&f.jetStream, "jetstream", false, "wait until a NATS JetStream stream has stored each message")
	flags.StringVar(&f.bandwidth, "bandwidth", "", "`limit` for copying to or from an S3 store, such as 50MiB/s; 0 for none")
	flags.BoolVar(&f.virtualHost, "virtual-host", false, "address the S3 bucket as BUCKET.HOST instead of HOST/BUCKET")
	flags.StringVar(&f.sessionTokenFile, "session-token-file", "", "`file` with the session token of temporary S3 credentials (- for standard input)")
	// Not url: the error would quote its value, which may contain a password.
	refuseRepeats(cmd, "subject", "topic", "bucket")
}

// request returns the settings that were given, with the contents of the files that they name.
func (f *targetFlags) request(cmd *cobra.Command, c *admin.Client, name string) (r admin.TargetRequest, err error) {
	r = admin.TargetRequest{Name: name, Type: f.kind}
	given := cmd.Flags().Changed
	if err := f.check(cmd); err != nil {
		return r, err
	}
	for _, text := range targetTexts {
		if given(text.name) {
			*text.field(&r) = *text.field(&f.texts)
		}
	}
	if given("jetstream") {
		r.JetStream = &f.jetStream
	}
	if given("virtual-host") {
		r.VirtualHost = &f.virtualHost
	}
	if r.SessionToken, err = f.sessionToken(cmd); err != nil {
		return r, err
	}
	if given("bandwidth") {
		limit, err := units.ParseBandwidth(f.bandwidth)
		if err != nil {
			return r, fmt.Errorf("%w: --bandwidth: %w", errUsage, err)
		}
		r.Bandwidth = &limit
	}
	if given("users") {
		ids := make([]string, len(f.users))
		for i, user := range f.users {
			if ids[i], err = findUser(cmd.Context(), c, strings.TrimSpace(user)); err != nil {
				return r, err
			}
		}
		r.Users = &ids
	}
	if f.noSecret {
		r.Username, r.Secret = new(""), new("")
	}
	if f.secretFile != "" {
		r.Secret = new("")
		if *r.Secret, err = readSecret(cmd, f.secretFile); err != nil {
			return r, err
		}
	}
	if f.noCA || f.caFile != "" {
		r.CA = new("")
	}
	if f.caFile != "" {
		*r.CA, err = readInput(cmd, f.caFile, metadata.MaxTargetCA)
	}
	return r, err
}

// maxSessionTokenFile is larger than the node's limit for a token, to allow for white space.
const maxSessionTokenFile = 32 << 10

// sessionToken returns nil if the token is to stay as it is.
func (f *targetFlags) sessionToken(cmd *cobra.Command) (*string, error) {
	switch {
	case f.noSessionToken:
		return new(""), nil
	case f.sessionTokenFile == "":
		return nil, nil
	}
	text, err := readInput(cmd, f.sessionTokenFile, maxSessionTokenFile)
	text = strings.TrimSpace(text)
	return &text, err
}

// check refuses flags that are empty or contradict each other.
func (f *targetFlags) check(cmd *cobra.Command) error {
	for _, text := range targetTexts {
		if !utf8.ValidString(**text.field(&f.texts)) {
			return fmt.Errorf("%w: --%s is not valid UTF-8", errUsage, text.name)
		}
	}
	var problem string
	switch {
	case f.noSecret && (f.secretFile != "" || cmd.Flags().Changed("username")):
		problem = "use either --no-secret or new credentials"
	case f.noCA && f.caFile != "":
		problem = "use either --no-ca or --target-ca-file"
	case f.secretFile == stdinPath && f.caFile == stdinPath:
		problem = "only one of --secret-file and --target-ca-file can read standard input"
	case f.noSessionToken && f.sessionTokenFile != "":
		problem = "use either --no-session-token or --session-token-file"
	case f.sessionTokenFile == stdinPath && (f.secretFile == stdinPath || f.caFile == stdinPath):
		problem = "only one of the files can be standard input"
	default:
		return refuseEmpty(cmd, "session-token-file", "url", "on-full", "region", "secret-file", "target-ca-file", "bandwidth")
	}
	return fmt.Errorf("%w: %s", errUsage, problem)
}

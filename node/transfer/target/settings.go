package target

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/transfer/remote"
)

// Settings are what the operator sets. A nil field keeps its value, and a zero value clears it.
type Settings struct {
	URL      *string // may contain a user and a password
	Users    *[]string
	OnFull   *string
	CA       *string
	Username *string
	Secret   *string

	Subject   *string
	JetStream *bool

	Topic *string
	SASL  *string

	Bucket      *string
	Region      *string
	AccessKeyID *string
	Bandwidth   *int64

	VirtualHost  *bool
	SessionToken *string
}

// The SASL mechanisms of Kafka targets.
const (
	saslPlain    = "plain"
	saslSCRAM256 = "scram-sha-256"
	saslSCRAM512 = "scram-sha-512"
)

const (
	defaultRegion   = "us-east-1"
	maxSecretSize   = 4096
	maxSessionToken = 16 << 10
)

var (
	// A name is part of an ARN, so it has no colon.
	validName    = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$`) // MinIO's default target is "_"
	validTopic   = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)
	validSubject = regexp.MustCompile(`^[^\s.*>]+(\.[^\s.*>]+)*$`)
	validBucket  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$`)
	validKeyPart = regexp.MustCompile(`^[^\s/,]{1,128}$`) // of the Credential in an Authorization header
)

func isText(s string) bool { return utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl) }

func checkIdentity(name string, kind metadata.TargetType) error {
	if !validName.MatchString(name) {
		return invalid("invalid target name: use 1 to 64 ASCII letters, digits, dots, underscores and hyphens, not starting with a dot or hyphen")
	}
	switch kind {
	case metadata.TargetWebhook, metadata.TargetNATS, metadata.TargetKafka, metadata.TargetS3:
		return nil
	case "amqp", "redis":
		return invalid("%s targets are not supported; use webhook, nats, kafka or s3", kind)
	}
	return invalid("unknown target type %.20q; use webhook, nats, kafka or s3", kind)
}

// checkFits refuses settings that a type would ignore.
func (s Settings) checkFits(kind metadata.TargetType) error {
	nats, kafka, s3 := kind == metadata.TargetNATS, kind == metadata.TargetKafka, kind == metadata.TargetS3
	misplaced := map[string]bool{
		"on-full": s.OnFull != nil && s3, "username": s.Username != nil && s3,
		"subject": s.Subject != nil && !nats, "jetstream": s.JetStream != nil && !nats,
		"topic": s.Topic != nil && !kafka, "sasl": s.SASL != nil && !kafka,
		"bucket": s.Bucket != nil && !s3, "region": s.Region != nil && !s3,
		"access-key-id": s.AccessKeyID != nil && !s3, "bandwidth": s.Bandwidth != nil && !s3,
		"virtual-host": s.VirtualHost != nil && !s3, "session-token": s.SessionToken != nil && !s3,
	}
	for _, name := range slices.Sorted(maps.Keys(misplaced)) {
		if misplaced[name] {
			return invalid("the setting %s does not apply to targets of type %s", name, kind)
		}
	}
	return nil
}

func set[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// apply changes a target and its credentials, fills in defaults, and checks the result.
func (s Settings) apply(t *metadata.Target, c *credentials) error {
	if err := s.checkFits(t.Type); err != nil {
		return err
	}
	if t.URL != "" && s.Bucket != nil && *s.Bucket != t.Bucket {
		return invalid("the bucket of a target cannot change, because replication and migration track their progress in it; add another target")
	}
	if t.HasSessionToken && s.SessionToken == nil && (c.Token == "" || s.AccessKeyID != nil && *s.AccessKeyID != t.AccessKeyID) {
		return invalid("the target has a session token, which belongs to its old credentials; give a new token too, or remove it")
	}
	if s.Users != nil {
		t.Users = slices.Compact(slices.Sorted(slices.Values(*s.Users)))
	}
	set((*string)(&t.OnFull), s.OnFull)
	set(&t.CA, s.CA)
	set(&c.User, s.Username)
	set(&c.Secret, s.Secret)
	set(&t.Topic, cmp.Or(s.Topic, s.Subject))
	set(&t.JetStream, s.JetStream)
	set(&t.SASL, s.SASL)
	set(&t.Bucket, s.Bucket)
	set(&t.Region, s.Region)
	set(&t.AccessKeyID, s.AccessKeyID)
	set(&t.Bandwidth, s.Bandwidth)
	set(&t.VirtualHost, s.VirtualHost)
	set(&c.Token, s.SessionToken)
	t.HasSessionToken = c.Token != ""
	if s.URL != nil {
		if err := s.applyURL(t, c); err != nil {
			return err
		}
	}
	if t.Type == metadata.TargetS3 {
		t.Region = cmp.Or(t.Region, defaultRegion)
	} else {
		t.OnFull = cmp.Or(t.OnFull, metadata.OnFullDrop)
	}
	if t.SASL = strings.ToLower(t.SASL); t.Type == metadata.TargetKafka && c.User != "" {
		t.SASL = cmp.Or(t.SASL, saslPlain)
	} else if s.SASL == nil {
		t.SASL = "" // the credentials were removed
	}
	return cmp.Or(checkCommon(t, c), checkForType(t, c))
}

// applyURL moves the credentials in the URL to c.
func (s Settings) applyURL(t *metadata.Target, c *credentials) (err error) {
	var in credentials
	switch t.Type {
	case metadata.TargetWebhook:
		t.URL, in, err = splitWebhookURL(*s.URL)
		c.Path, c.Query = in.Path, in.Query
	case metadata.TargetS3:
		if isVolume(*s.URL) {
			t.URL, err = cleanVolumeURL(*s.URL)
			break
		}
		t.URL, in, err = splitWebhookURL(*s.URL)
		if err == nil && in != (credentials{}) {
			err = invalid("the URL of an s3 target must have the form https://HOST[:PORT]; set the bucket and the access key separately")
		}
	default:
		var b brokers
		b, in, err = parseBrokers(t.Type, *s.URL)
		t.URL = b.String()
		if t.Type == metadata.TargetNATS && in.Secret == "" { // nats://TOKEN@HOST
			in.User, in.Secret = "", in.User
		}
	}
	if err != nil || in.User == "" && in.Secret == "" {
		return err
	}
	if s.Username != nil && *s.Username != "" || s.Secret != nil && *s.Secret != "" {
		return invalid("give the credentials either in the URL or separately, not both")
	}
	c.User, c.Secret = in.User, in.Secret
	return nil
}

func checkCommon(t *metadata.Target, c *credentials) error {
	secure := strings.HasPrefix(t.URL, "https:") || strings.HasPrefix(t.URL, tlsScheme+":")
	switch {
	case t.URL == "":
		return invalid("a target needs a URL")
	case t.Type != metadata.TargetS3 && t.OnFull != metadata.OnFullDrop && t.OnFull != metadata.OnFullBlock:
		return invalid("on-full must be drop or block")
	case max(len(c.User), len(c.Secret)) > maxSecretSize || !isText(c.User) || !isText(c.Secret):
		return invalid("a user name or secret must be one line of UTF-8 text with at most %d bytes", maxSecretSize)
	case t.CA != "" && !secure:
		return invalid("a CA needs a URL that uses TLS: https:// or tls://")
	}
	_, err := rootCAs(t.CA)
	return err
}

func checkForType(t *metadata.Target, c *credentials) error {
	switch t.Type {
	case metadata.TargetWebhook:
		if strings.Contains(c.User, ":") {
			return invalid("the user name of a webhook cannot contain a colon")
		}
	case metadata.TargetNATS:
		switch {
		case len(t.Topic) > 255 || !isText(t.Topic) || !validSubject.MatchString(t.Topic):
			return invalid("a nats target needs a subject such as storage.events, with at most 255 bytes and no spaces or wildcards")
		case c.User != "" && c.Secret == "":
			return invalid("a user name needs a secret")
		}
	case metadata.TargetKafka:
		switch {
		case !validTopic.MatchString(t.Topic) || t.Topic == "." || t.Topic == "..":
			return invalid("a kafka target needs a topic of 1 to 249 ASCII letters, digits, dots, underscores and hyphens")
		case !slices.Contains([]string{"", saslPlain, saslSCRAM256, saslSCRAM512}, t.SASL):
			return invalid("sasl must be %s, %s or %s", saslPlain, saslSCRAM256, saslSCRAM512)
		case (t.SASL != "" || c.Secret != "") && (c.User == "" || c.Secret == ""):
			return invalid("SASL needs a user name and a secret")
		}
	case metadata.TargetS3:
		switch {
		case isVolume(t.URL):
			return checkVolume(t, c)
		case t.Bucket != "" && !validBucket.MatchString(t.Bucket):
			return invalid("an s3 target needs a bucket name of ASCII letters, digits, dots, underscores and hyphens")
		case t.AccessKeyID == "" || c.Secret == "":
			return invalid("an s3 target needs an access key ID and a secret")
		case !isText(t.AccessKeyID+t.Region) || !validKeyPart.MatchString(t.AccessKeyID) || !validKeyPart.MatchString(t.Region):
			return invalid("an access key ID or region can have at most 128 characters, and no spaces, slashes or commas")
		case len(c.Token) > maxSessionToken || strings.ContainsFunc(c.Token, func(r rune) bool { return r <= ' ' || r > '~' }):
			return invalid("a session token must be printable ASCII without spaces, with at most %d bytes", maxSessionToken)
		case t.VirtualHost:
			if err := remote.CheckVirtualHost(t.URL, t.Bucket); err != nil {
				return invalid("%v", err)
			}
		}
	}
	return nil
}

package miniocompat

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/partstore/partstore/internal/units"
)

// variables are the environment variables that have a value.
type variables map[string]string

func readVariables(environ []string) variables {
	env := variables{}
	for _, pair := range environ {
		if name, value, _ := strings.Cut(pair, "="); value != "" && !IsServiceVariable(pair) {
			env[name] = value
		}
	}
	return env
}

// take returns a value and removes it, so that the remaining variables are the unsupported ones.
func (v variables) take(name string) string {
	defer delete(v, name)
	return v[name]
}

var serviceVariable = regexp.MustCompile(`^\w+_(SERVICE_HOST=.+|SERVICE_PORT(_\w+)?=\d+|PORT=(tcp|udp|sctp)://.+|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?=.+)$`)

// IsServiceVariable reports whether NAME=VALUE has a form that Kubernetes injects for a Service.
func IsServiceVariable(pair string) bool { return serviceVariable.MatchString(pair) }

// takeSwitch reads a variable that is off by default.
func (s *Server) takeSwitch(name string) (bool, error) {
	text := cmp.Or(s.env.take(name), "off")
	on, err := units.ParseSwitch(text)
	if err != nil {
		return false, fmt.Errorf("%s must be on or off, not %.40q", name, text)
	}
	return on, nil
}

func (s *Server) applyVariables() error {
	for _, v := range []struct{ name, key string }{
		{"MINIO_ADDRESS", "s3_listen"}, {"MINIO_CONSOLE_ADDRESS", "console_listen"},
		{"MINIO_DOMAIN", "base_domains"}, {"MINIO_SERVER_URL", "s3_url"}, {"MINIO_API_CORS_ALLOW_ORIGIN", "cors_origins"},
		{"MINIO_SITE_REGION", "s3_region"}, {"MINIO_REGION_NAME", "s3_region"}, {"MINIO_REGION", "s3_region"},
	} {
		s.set(v.key, s.env.take(v.name), v.name)
	}
	const redirect = "MINIO_BROWSER_REDIRECT_URL"
	if text := strings.TrimSuffix(s.env.take(redirect), "/"); text != "" {
		s.setConsoleURL(text, redirect)
	}
	if text := s.env.take("MINIO_BROWSER"); text != "" {
		on, err := units.ParseSwitch(text)
		if err != nil {
			return fmt.Errorf("MINIO_BROWSER must be on or off, not %q", text)
		}
		if !on {
			s.Settings["console_listen"] = "off"
		}
	}
	return nil
}

func (s *Server) applyDefaultBuckets() error {
	const variable = "MINIO_DEFAULT_BUCKETS"
	for _, item := range splitList(s.env.take(variable)) {
		name, policy, _ := strings.Cut(item, ":")
		switch policy {
		case "", "none", "private", "upload":
			s.addBucket(name, "")
		case "download", "public":
			s.addBucket(name, ":download")
		default:
			return fmt.Errorf("%s: unknown policy %q for bucket %q: use none or download", variable, policy, name)
		}
		if policy == "upload" || policy == "public" {
			s.warn("%s: %q does not allow anonymous uploads or listings here; set a bucket policy for those", variable, item)
		}
	}
	return nil
}

func isOff(text string) bool {
	on, err := units.ParseSwitch(text)
	return err == nil && !on
}

func isOn(text string) bool {
	on, err := units.ParseSwitch(text)
	return err == nil && on
}

func noParity(text string) bool { return text == "EC:0" }

func always(string) bool { return true }

func never(string) bool { return false }

const addDrives = "list more drives in PARTSTORE_STORE_DIRS, and set the parity with PARTSTORE_SCHEME"

// unsupported says, by prefix, which values of a variable can be ignored. The first match applies.
var unsupported = []struct {
	prefix    string
	ignorable func(value string) bool
	advice    string
}{
	{"MINIO_KMS_", isOff, "KES is not supported; use MINIO_KMS_SECRET_KEY or \"partctl kms create\", and PARTSTORE_VAULT_ADDRESS for keys in Vault or OpenBao; see docs/guides/kms.md"},
	{"MINIO_SSE_", isOff, "use SSE-S3 or SSE-KMS; see docs/guides/encryption.md"},
	{"MINIO_AUDIT_", isOff, "set PARTSTORE_ACCESS_LOG=all"},
	{"MINIO_WORM", isOff, `use "partctl bucket create --object-lock"`},
	{"MINIO_POLICY_", isOff, `use "partctl policy"`},
	{"MINIO_IAM_OPA_", isOff, `use "partctl policy"`},
	{"MINIO_API_ROOT_ACCESS", isOn, `use "partctl key disable"`},
	{"MINIO_CERT_PASSWD", never, "decrypt private.key"},
	{"MINIO_INTERFACE", never, "give an IP address in --address"},
	{"MINIO_CONFIG", never, "pass the settings that it refers to as environment variables"},
	{"MINIO_STORAGE_CLASS_STANDARD", noParity, addDrives},
	{"MINIO_STORAGE_CLASS_RRS", noParity, addDrives},
	{"MINIO_ERASURE_", never, addDrives},
	{"MINIO_ENDPOINTS", never, addDrives},
	{"MINIO_ARGS", never, addDrives},
	{"MINIO_DISTRIBUTED_", isOff, "see docs/guides/deploy-a-cluster.md"},
	{"MINIO_SCHEME", func(scheme string) bool { return scheme == "http" }, "use --certs-dir for TLS"},
	{webhookPrefix + "QUEUE_", always, "undelivered events always wait in the registry; see docs/guides/notifications.md"},
	{webhookPrefix + "CLIENT_", always, "webhooks send no client certificate, so use " + webhookPrefix + "AUTH_TOKEN"},
	{webhookPrefix, always, "only ENABLE, ENDPOINT and AUTH_TOKEN apply to a webhook"},
	{"MINIO_API_STALE_UPLOADS_CLEANUP_INTERVAL", always, "uploads are checked four times per expiry period, and at least hourly"},
	{"MINIO_NOTIFY_", always, `use "partctl target add"`},
	{"MINIO_IDENTITY_", always, "see docs/reference/sts.md"},
	{"MINIO_PROMETHEUS_", always, "scrape /metrics on the admin port"},
	{"MINIO_", always, "see docs/reference/minio-server.md"},
}

// reviewUnread warns about or refuses the remaining variables. It shows no value, which may be secret.
func (s *Server) reviewUnread() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.env)) {
		for _, u := range unsupported {
			if !strings.HasPrefix(name, u.prefix) {
				continue
			}
			if u.ignorable(s.env[name]) {
				s.warn("%s is not supported and is ignored; %s", name, u.advice)
			} else {
				errs = append(errs, fmt.Errorf("%s is not supported, and ignoring it could weaken security or redundancy. Remove it, and %s", name, u.advice))
			}
			break
		}
	}
	return errors.Join(errs...)
}

// setConsoleURL keeps the console out of the origin of the S3 API, where MinIO's is often put under a path.
func (s *Server) setConsoleURL(text, variable string) {
	origin, path := splitURL(text)
	switch s3Origin, _ := splitURL(s.Settings["s3_url"]); {
	case origin == s3Origin:
		s.warn("%s is ignored because the console needs another host name or port than the S3 API", variable)
		return
	case path != "" && s3Origin == "":
		s.warn("%s has a path: do not serve the S3 API at the same host name and port, or uploaded pages can steal console sessions", variable)
	}
	s.set("console_url", text, variable)
}

// splitURL returns the normalized origin and the path of a URL. The node reports a malformed one.
func splitURL(text string) (origin, path string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return text, ""
	}
	defaultPort := map[string]string{"http": ":80", "https": ":443"}[u.Scheme]
	return u.Scheme + "://" + strings.TrimSuffix(strings.ToLower(u.Host), defaultPort), u.Path
}

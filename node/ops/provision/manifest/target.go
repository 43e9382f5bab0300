package manifest

import (
	"regexp"
	"strings"
)

// Target is a server that receives notifications or copies of objects.
type Target struct {
	Item
	Type  string
	Users *[]string

	// These can come from a file or an environment variable.
	URL, Username, AccessKeyID, Secret, SessionToken *Secret

	CA                     *string // PEM
	OnFull                 *string
	Subject, Topic, SASL   *string
	Bucket, Region         *string
	JetStream, VirtualHost *bool
	Bandwidth              *int64
}

func readTarget(item Item, v value) Target {
	t := Target{Item: item}
	known := fields{
		"type":         func(v value) { t.Type = strings.ToLower(v.text()) },
		"users":        into(&t.Users, value.list),
		"ca_file":      optional(&t.CA, value.file),
		"on_full":      optional(&t.OnFull, value.text),
		"subject":      optional(&t.Subject, value.text),
		"jetstream":    optional(&t.JetStream, value.boolean),
		"topic":        optional(&t.Topic, value.text),
		"sasl":         optional(&t.SASL, value.text),
		"bucket":       optional(&t.Bucket, value.text),
		"region":       optional(&t.Region, value.text),
		"virtual_host": optional(&t.VirtualHost, value.boolean),
		"bandwidth":    optional(&t.Bandwidth, limit(parseBandwidth, "a rate above zero, such as 50MiB/s")),
	}
	known.credential("url", &t.URL, value.publicURL)
	known.credential("username", &t.Username, value.text)
	known.credential("access_key_id", &t.AccessKeyID, value.text)
	known.credential("secret", &t.Secret, nil)
	known.credential("session_token", &t.SessionToken, nil)
	if v.require(v.read(known), "type"); t.URL == nil {
		v.fail("url, url_env or url_file is required")
	}
	return t
}

// credential adds the fields NAME_env and NAME_file, and also NAME unless inline is nil.
func (f fields) credential(name string, to **Secret, inline func(value) string) {
	from := func(read func(value) string) func(value) {
		return func(v value) {
			if *to != nil {
				v.fail("another field already gives the %s; remove one", name)
			}
			*to = new(Secret(strings.TrimSpace(read(v))))
		}
	}
	f[name+"_env"], f[name+"_file"] = from(value.env), from(value.file)
	if inline != nil {
		f[name] = from(inline)
	}
}

var urlWithUser = regexp.MustCompile(`(^|://)[^/?]*@`)

func (v value) publicURL() string {
	text := v.text()
	if urlWithUser.MatchString(text) {
		v.fail("%s, or give the whole URL with url_env or url_file", noSecrets)
	}
	return text
}

func parseBandwidth(text string) (int64, error) {
	return parseByteLimit(strings.TrimSuffix(text, "/s"))
}

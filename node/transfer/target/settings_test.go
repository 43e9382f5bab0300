package target

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/testcert"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/metadata/metadatatest"
)

func TestCredentialsAreSeparatedFromURLs(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	for i, c := range []struct {
		kind        metadata.TargetType
		url, public string
		want        credentials
	}{
		{"webhook", "https://u:" + secret + "@App.test/a%2Fb?t=" + secret, "https://app.test/a%2Fb", credentials{User: "u", Secret: secret, Query: "t=" + secret}},
		{"webhook", "http://" + secret + "@[::1]:80/", "http://[::1]:80", credentials{User: secret}},
		{"nats", "nats://" + secret + "@n1, n2:1", "nats://n1:4222,n2:1", credentials{Secret: secret}},
		{"nats", "tls://u:p%2C@n1,tls://u:p%2C@n2", "tls://n1:4222,n2:4222", credentials{User: "u", Secret: "p,"}},
		{"kafka", "u:" + secret + "@k1,[::1]:9", "kafka://k1:9092,[::1]:9", credentials{User: "u", Secret: secret}},
	} {
		s := Settings{URL: &c.url}
		if c.kind == "nats" {
			s.Subject = new("events")
		} else if c.kind == "kafka" {
			s.Topic = new("events")
		}
		stored := add(t, d, fmt.Sprint("t", i), c.kind, s)
		got, err := d.open(stored)
		if err != nil || stored.URL != c.public || got != c.want || strings.Contains(fmt.Sprintf("%v %s", stored, stored.Sealed), secret) {
			t.Errorf("%s: stored %+v with %+v, %v", c.url, stored, got, err)
		}
		stored.Name = "other"
		if _, err := d.open(stored); err == nil {
			t.Errorf("%s: the credentials also open for another target", c.url)
		}
	}
}

func TestInvalidSettings(t *testing.T) {
	t.Parallel()
	d, registry := newDirectory(t)
	pair := testcert.New(t, testcert.Life)
	cert, key := string(pair.Cert), string(pair.Key)
	withKey := cert + key
	web, tls, host := new("http://h"), new("https://h"), new("h")
	for _, c := range []struct {
		kind metadata.TargetType
		Settings
		want string
	}{
		{"amqp", Settings{URL: new("amqp://h")}, "amqp targets are not supported"},
		{"redis", Settings{URL: new("redis://h")}, "redis targets are not supported"},
		{"mqtt", Settings{}, "unknown target type"},
		{"webhook", Settings{}, "needs a URL"},
		{"webhook", Settings{URL: new("h/" + secret)}, "invalid URL"},
		{"webhook", Settings{URL: new("http://u:" + secret + "/x@h")}, "invalid URL"},
		{"webhook", Settings{URL: new("http://u:123/" + secret + "@h")}, "%40"},
		{"webhook", Settings{URL: new("http://h?a=b c")}, "invalid URL"},
		{"webhook", Settings{URL: new("ftp://u:" + secret + "@h")}, "must start with http://"},
		{"webhook", Settings{URL: new("http://h#" + secret)}, "fragment"},
		{"webhook", Settings{URL: new("http://h:65536")}, "port"},
		{"webhook", Settings{URL: new("http://h/" + strings.Repeat("x", 4096))}, "at most 4096"},
		{"webhook", Settings{URL: new("http://u:p@h"), Secret: new(secret)}, "not both"},
		{"webhook", Settings{URL: web, Secret: new(secret + "\r\nX: y")}, "one line"},
		{"webhook", Settings{URL: web, Username: new("a:b")}, "colon"},
		{"webhook", Settings{URL: web, OnFull: new("wait")}, "drop or block"},
		{"webhook", Settings{URL: web, Topic: new("t")}, "topic does not apply"},
		{"webhook", Settings{URL: web, Bandwidth: new(int64(1))}, "bandwidth does not apply"},
		{"webhook", Settings{URL: web, CA: &cert}, "uses TLS"},
		{"webhook", Settings{URL: tls, CA: new("text")}, "PEM certificates"},
		{"webhook", Settings{URL: tls, CA: &withKey}, "no private key"},
		{"nats", Settings{URL: host}, "needs a subject"},
		{"nats", Settings{URL: host, Subject: new("a.*")}, "wildcards"},
		{"nats", Settings{URL: host, Subject: new("a b")}, "spaces"},
		{"nats", Settings{URL: host, Subject: new("a"), Username: new("u")}, "needs a secret"},
		{"nats", Settings{URL: new("ws://h")}, "must start with nats://"},
		{"nats", Settings{URL: new("tls://a,nats://b")}, "the scheme"},
		{"nats", Settings{URL: new("nats://" + secret + ",x@h")}, "credentials of the first"},
		{"nats", Settings{URL: new("h/subject")}, "path"},
		{"kafka", Settings{URL: new("h,")}, "invalid URL"},
		{"kafka", Settings{URL: new(strings.Repeat("h,", 64) + "h")}, "at most 64"},
		{"kafka", Settings{URL: host, Topic: new("a/b")}, "needs a topic"},
		{"kafka", Settings{URL: host, Topic: new("t"), SASL: new("gssapi")}, "sasl must be"},
		{"kafka", Settings{URL: host, Topic: new("t"), SASL: new("PLAIN")}, "SASL needs"},
		{"kafka", Settings{URL: host, Topic: new("t"), Secret: new(secret)}, "SASL needs"},
		{"s3", Settings{URL: new("https://h/bucket")}, "separately"},
		{"s3", Settings{URL: new("https://id:" + secret + "@h")}, "separately"},
		{"s3", Settings{URL: tls, OnFull: new("drop")}, "on-full does not apply"},
		{"s3", Settings{URL: tls, Bucket: new("a/b")}, "needs a bucket"},
		{"s3", Settings{URL: tls, Bucket: new("b"), AccessKeyID: new("id")}, "and a secret"},
		{"s3", Settings{URL: tls, Bucket: new("b"), AccessKeyID: new("id"), Secret: new(secret), Region: new("a/b")}, "slashes"},
	} {
		_, err := d.Add(t.Context(), "name", c.kind, c.Settings)
		if failsWith(t, err, c.want); !errors.As(err, new(InvalidError)) {
			t.Errorf("%v is not an InvalidError", err)
		}
	}
	for _, name := range []string{"", "a:b", "-a", "a\n", strings.Repeat("a", 65)} {
		_, err := d.Add(t.Context(), name, "webhook", Settings{URL: web})
		failsWith(t, err, "invalid target name")
	}
	if targets, err := registry.Targets(t.Context()); len(targets) > 0 || err != nil {
		t.Errorf("stored %v, %v", targets, err)
	}

	old := Directory{Registry: metadatatest.New(t, metadata.Version6)}
	if _, err := old.Add(t.Context(), "name", "webhook", Settings{URL: web}); !errors.Is(err, metadata.ErrNotYet) {
		t.Errorf("before version 7: %v", err)
	}
}

func TestUpdateKeepsOtherSettings(t *testing.T) {
	t.Parallel()
	d, _ := newDirectory(t)
	add(t, d, "k", "kafka", Settings{URL: new("k1"), Topic: new("t"), Users: &[]string{alice, alice}, Username: new("u"), Secret: new(secret), SASL: new("SCRAM-SHA-512")})
	if _, err := d.Add(t.Context(), "k", "webhook", Settings{URL: new("http://h")}); !errors.Is(err, metadata.ErrTargetExists) {
		t.Errorf("adding twice: %v", err)
	}
	k := update(t, d, "k", Settings{URL: new("k1,k2"), OnFull: new("block")})
	c, _ := d.open(k)
	if got := fmt.Sprintln(k.URL, k.Topic, k.Users, k.OnFull, k.SASL, c.User, c.Secret); got != "kafka://k1:9092,k2:9092 t [usr-alice] block scram-sha-512 u "+secret+"\n" {
		t.Error(got)
	}
	if k = update(t, d, "k", Settings{Username: new(""), Secret: new("")}); k.SASL != "" || len(k.Sealed) > 0 {
		t.Errorf("without credentials: %+v", k)
	}

	add(t, d, "s", "s3", Settings{URL: new("http://h"), Bucket: new("b"), AccessKeyID: new("id"), Secret: new(secret)})
	_, err := d.Update(t.Context(), "s", Settings{Bucket: new("other")})
	failsWith(t, err, "cannot change")
}

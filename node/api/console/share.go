package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/sealing"
	"github.com/partstore/partstore/internal/signature"
	"github.com/partstore/partstore/node/api/sts"
)

// maxShareSeconds is the limit of a presigned URL.
const maxShareSeconds = 7 * 24 * 60 * 60

// share returns a presigned GET for the S3 API, signed with temporary credentials for that one object.
func (h *handler) share(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	var sent struct {
		objectName
		Seconds int64 `json:"seconds"`
	}
	if err := readJSON(w, r, &sent); err != nil {
		return err
	}
	endpoint := h.s3URL(r)
	switch {
	case sent.Seconds < 1 || sent.Seconds > maxShareSeconds:
		return invalid("A link can last from 1 second to 7 days (%d seconds).", maxShareSeconds)
	case sent.Key == "." || sent.Key == "..":
		return invalid("Browsers cannot open a link to an object whose key is %q.", sent.Key)
	case endpoint == "":
		return refuse(http.StatusConflict, "NotConfigured", "Links need the S3 API, which is off on this node. Set s3_listen or s3_url.")
	}
	if _, err := h.checkReadable(w, r, s, sent.objectName); err != nil {
		return err
	}
	temporary, err := h.Sessions.Delegate(s, "console-link", readPolicy(sent.objectName), time.Duration(sent.Seconds)*time.Second)
	if errors.Is(err, sealing.ErrNoKey) {
		return refuse(http.StatusConflict, "NotConfigured", "Links need a key-encryption key. Set sealing_keys on every node.")
	}
	if err != nil {
		return err
	}
	get, err := http.NewRequestWithContext(r.Context(), http.MethodGet, endpoint+sent.target().RequestURI(), nil)
	if err != nil {
		return invalid("Cannot build a link from the address %q. Set s3_url.", endpoint)
	}
	query := get.URL.Query()
	query.Set(signature.TokenHeader, temporary.Token)
	get.URL.RawQuery = query.Encode()
	signer := signature.Signer{AccessKeyID: temporary.AccessKeyID, Secret: temporary.Secret, Region: h.Region}
	signer.Presign(get, temporary.Expires.Sub(temporary.Issued), temporary.Issued)
	return writeJSON(w, http.StatusOK, link{get.URL.String(), temporary.Expires.UTC()})
}

// literal escapes the characters that have a meaning in the resource of a policy.
var literal = strings.NewReplacer("*", "${*}", "?", "${?}", "$", "${$}")

// readPolicy returns a session policy that allows only reading one object.
func readPolicy(o objectName) []byte {
	statement := map[string]any{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::" + literal.Replace(o.Bucket+"/"+o.Key)}
	if o.VersionID != "" {
		statement["Action"] = []string{"s3:GetObject", "s3:GetObjectVersion"}
		statement["Condition"] = map[string]any{"StringEquals": map[string]string{"s3:VersionId": o.VersionID}}
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // keeps the token short
	encoder.Encode(map[string]any{"Version": "2012-10-17", "Statement": []any{statement}})
	return text.Bytes()
}

// s3URL returns the endpoint of the S3 API for the browser that sent a request, or "" if there is none.
func (h *handler) s3URL(r *http.Request) string {
	if h.S3URL != "" || h.S3Port == 0 {
		return h.S3URL
	}
	host := front.NormalHost(r.Host)
	if _, base := front.NewDomains(h.BaseDomains).For(host).Split(host); base != "" {
		host = base // the labels before it would name a bucket
	}
	scheme, defaultPort := "http://", ":80"
	if h.TLS {
		scheme, defaultPort = "https://", ":443"
	}
	// Browsers leave the default port out of the Host header, which is signed.
	return scheme + strings.TrimSuffix(net.JoinHostPort(host, strconv.Itoa(int(h.S3Port))), defaultPort)
}

package miniovolume

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"errors"
	"hash"
	"strings"
	"time"
)

// tokenClaims are the claims of a service account's session token. Letter case matters in their names.
type tokenClaims map[string]json.RawMessage

var errMalformedToken = errors.New("its session token, which holds its limits, cannot be read")

// verifyToken returns the claims of a JSON Web Token that is signed with one of the secrets.
// Newer releases of MinIO sign with the account's own secret, and older ones with the root password.
func verifyToken(token string, secrets ...string) (tokenClaims, error) {
	parts := strings.SplitN(token, ".", 4)
	if len(parts) != 3 {
		return nil, errMalformedToken
	}
	var header, claims tokenClaims
	for i, to := range []*tokenClaims{&header, &claims} {
		if text, err := base64.RawURLEncoding.DecodeString(parts[i]); err != nil || json.Unmarshal(text, to) != nil {
			return nil, errMalformedToken
		}
	}
	newHash := map[string]func() hash.Hash{"HS256": sha256.New, "HS384": sha512.New384, "HS512": sha512.New}[header.text("alg")]
	signature, err := base64.RawURLEncoding.DecodeString(parts[2])
	if newHash == nil || err != nil {
		return nil, errMalformedToken
	}
	for _, secret := range secrets {
		mac := hmac.New(newHash, []byte(secret))
		mac.Write([]byte(parts[0] + "." + parts[1]))
		if secret != "" && hmac.Equal(mac.Sum(nil), signature) {
			return claims, nil
		}
	}
	return nil, errors.New("its session token, which holds its limits, is damaged or was signed with another MINIO_ROOT_PASSWORD")
}

// text returns a claim, or "" if that is not a string.
func (c tokenClaims) text(name string) (value string) {
	if json.Unmarshal(c[name], &value) != nil {
		return ""
	}
	return value
}

// sessionPolicy returns the policy that limits the account. It returns nil only if the token states
// that the account has all permissions of its parent. The importer decides what a blank policy means.
func (c tokenClaims) sessionPolicy() (json.RawMessage, error) {
	switch kind := c.text("sa-policy"); {
	case kind == "inherited-policy" && c["sessionPolicy"] == nil:
		return nil, nil
	case kind != "inherited-policy" && kind != "embedded-policy":
		return nil, errors.New("its session token does not say which policy applies")
	}
	text, err := base64.StdEncoding.DecodeString(c.text("sessionPolicy"))
	if strings.TrimSpace(string(text)) == "null" {
		text = []byte("{}") // in the archive, null stands for a missing policy
	}
	if err != nil || decodeIdentity(text, &struct{}{}) != nil {
		return nil, errors.New("the policy in its session token cannot be read")
	}
	return text, nil
}

// expiry returns the earlier of the stored expiry and the token's. The start of 1970 means never.
func (c tokenClaims) expiry(stored time.Time) (time.Time, error) {
	const latest = 253402300799 // the end of the year 9999, after which JSON has no times
	seconds := max(stored.Unix(), 0)
	if c["exp"] != nil {
		var number json.Number
		if json.Unmarshal(c["exp"], &number) != nil {
			return time.Time{}, errMalformedToken
		}
		exp, err := number.Float64()
		if err != nil {
			return time.Time{}, errMalformedToken
		}
		if exp >= 1 && (seconds == 0 || exp < float64(seconds)) {
			seconds = int64(min(exp, latest))
		}
	}
	return time.Unix(min(seconds, latest), 0).UTC(), nil
}

package s3

import (
	"strings"

	"github.com/partstore/partstore/node/object"
)

// signing is how a request is signed, in the words of policy conditions.
type signing struct{ version, authType string }

func newSigning(version2 bool, authType string) signing {
	if version2 {
		return signing{"AWS", authType}
	}
	return signing{"AWS4-HMAC-SHA256", authType}
}

// requestSigning is how a request is signed in its header or its URL.
func (c *call) requestSigning() signing {
	if authorization := c.r.Header.Get("Authorization"); authorization != "" {
		return newSigning(strings.HasPrefix(authorization, "AWS "), "REST-HEADER")
	}
	return newSigning(!c.query.has("X-Amz-Signature"), "REST-QUERY-STRING")
}

// signingKeys are the condition keys about the signature, in lower case. They need cluster version 7.
var signingKeys = map[string]func(signing) string{
	"s3:signatureversion": func(s signing) string { return s.version },
	"s3:authtype":         func(s signing) string { return s.authType },
}

// asksSigning returns the values of such a key. Anonymous and QingStor requests have none.
func asksSigning(value func(signing) string) func(object.Subject) []string {
	return func(who object.Subject) []string {
		if c, ok := who.Words.(*call); ok && c.caller != nil {
			return []string{value(c.signing)}
		}
		return nil
	}
}

package node

import (
	"github.com/partstore/partstore/node/api/qingstor"
	"github.com/partstore/partstore/node/api/s3"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// settingsParser implements object.Settings. It parses the documents that hold a bucket's settings: its policy,
// ACL, CORS rules and lifecycle rules. A document is stored in the format of the client API that wrote it, S3 or
// QingStor, so each method passes the document to the parser of that API.
type settingsParser struct{}

// parserFor returns the parser of the API that wrote document.
func parserFor(document []byte) object.Settings {
	if s3.Wrote(document) {
		return s3.Settings{}
	}
	return qingstor.Settings{}
}

func (settingsParser) Policy(d []byte) (policy.Policy, error) { return parserFor(d).Policy(d) }

func (settingsParser) ACL(d []byte) (object.ACL, error) { return parserFor(d).ACL(d) }

func (settingsParser) CORS(d []byte) (object.CORS, error) { return parserFor(d).CORS(d) }

func (settingsParser) Lifecycle(d []byte) ([]object.LifecycleRule, error) {
	return parserFor(d).Lifecycle(d)
}

package node

import (
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/qingstor"
	"github.com/partstore/partstore/node/s3"
)

// settingsParser implements object.Settings. It parses the documents that hold a bucket's settings: its policy,
// ACL, CORS rules and lifecycle rules. A document is stored in the format of the API that wrote it, S3 or
// QingStor, so each method passes it to the parser of that API.
type documents struct{}

// parserFor returns the parser of the API that wrote document.
func readerOf(document []byte) object.Settings {
	if s3.Wrote(document) {
		return s3.Settings{}
	}
	return qingstor.Settings{}
}

func (documents) Policy(d []byte) (object.Policy, error) { return readerOf(d).Policy(d) }

func (documents) ACL(d []byte) (object.ACL, error) { return readerOf(d).ACL(d) }

func (documents) CORS(d []byte) (object.CORS, error) { return readerOf(d).CORS(d) }

func (documents) Lifecycle(d []byte) ([]object.LifecycleRule, error) { return readerOf(d).Lifecycle(d) }

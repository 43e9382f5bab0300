package node

import (
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/qingstor"
	"github.com/partstore/partstore/node/s3"
)

// documents reads the settings of buckets, each as the dialect has it that wrote it.
type documents struct{}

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

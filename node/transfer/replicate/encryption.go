package replicate

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/partstore/partstore/internal/sse"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/auth/kms"
	"github.com/partstore/partstore/node/transfer/remote"
	"github.com/partstore/partstore/node/transfer/replica"
)

var errNotKMS = reject("the destination has stored the copy without SSE-KMS; enable SSE-KMS there, and delete that copy to have it sent again")

// skipsKMS reports whether the rule leaves out a version because it uses SSE-KMS.
func (r *Rule) skipsKMS(o *metadata.Object) bool {
	return r.KMSObjects.Off() && sse.Of(o.DataKey).IsKMS()
}

// encryption returns the encryption of a version's copy.
func (p *plan) encryption(o *metadata.Object) sse.Mode {
	m := sse.Of(o.DataKey)
	if !m.IsKMS() {
		return m
	}
	if r := p.matching(o); r != nil {
		m.KeyID = cmp.Or(r.KMSKeyID, m.KeyID)
	}
	return m
}

// ordinaryEncryption is encryption for any S3 store. Each store has its own name for its default key.
func (p *plan) ordinaryEncryption(o *metadata.Object) sse.Mode {
	m := p.encryption(o)
	if m.KeyID == sse.DefaultKey {
		m.KeyID = ""
	}
	return m
}

// CopyEncryption returns a function that tells which encryption a consumer gives the copy of a version, and whether
// it leaves out the version because of SseKmsEncryptedObjects.
func CopyEncryption(c metadata.Consumer) (func(*metadata.Object) (m sse.Mode, skipped bool), error) {
	p, err := new(planCache).get(c.Rules)
	if err != nil {
		return nil, err
	}
	return func(o *metadata.Object) (sse.Mode, bool) {
		r := p.matching(o)
		return p.encryption(o), r != nil && r.skipsKMS(o)
	}, nil
}

// mayRead returns an error unless the bucket's owner, and whoever has set the rules, can use the KMS key of a
// version. Otherwise replication would give them its plain text. Call it before any request that names the key.
func (l link) mayRead(ctx context.Context, o *metadata.Object) error {
	for _, user := range []string{l.consumer.Owner, l.plan.SetBy} {
		if user == "" {
			continue
		}
		if err := l.Objects.CheckKMSKey(kms.WithUser(ctx, user), o); err != nil {
			return fmt.Errorf("cannot read the source as user %s: %w", user, err)
		}
	}
	return nil
}

// actionForCopy decides about a copy that has the bytes and metadata of o. It is sent again if the destination has
// lost its KMS key, which only a download shows.
func (l link) actionForCopy(ctx context.Context, have *remoteObject, o *metadata.Object) (replica.Action, error) {
	if !sse.ReportsKMS(have.header) {
		return replica.ActionUpdate, checkEncrypted(have, o)
	}
	read := remote.Request{Method: http.MethodGet, Key: o.Key, Header: http.Header{}}
	if o.Size > 0 {
		read.Header.Set("Range", "bytes=0-0")
	}
	switch _, err := l.do(ctx, "read the copy", read); {
	case remote.KMSKeyLost(err):
		return replica.ActionOverwrite, nil
	case remote.AboutKMSKey(err), remote.Status(err) == http.StatusForbidden: // the copy may be intact, and an update needs no key
		return replica.ActionUpdate, nil
	default:
		return replica.ActionUpdate, err
	}
}

// checkEncrypted returns errNotKMS if the destination has ignored a request for SSE-KMS. have may be nil.
func checkEncrypted(have *remoteObject, o *metadata.Object) error {
	if have != nil && sse.Of(o.DataKey).IsKMS() && !sse.ReportsKMS(have.header) {
		return errNotKMS
	}
	return nil
}

// encryptsAs reports whether an object that replication did not write is encrypted at least as m asks.
func (have *remoteObject) encryptsAs(m sse.Mode) bool {
	if m.IsKMS() {
		return sse.ReportsKMS(have.header) && (m.KeyID == "" || sse.KeyName(have.header.Get(sse.KeyIDHeader)) == m.KeyName())
	}
	return !m.Encrypts() || have.header.Get(sse.AlgorithmHeader) != ""
}

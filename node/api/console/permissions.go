package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/api"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

const (
	maxFolderBytes   = 1024
	maxNamedPrefixes = 100
)

// folderPermissions tells the page what to offer in a folder. It authorizes nothing.
type folderPermissions struct {
	Write          bool `json:"write"`
	Delete         bool `json:"delete"` // objects or versions
	DeleteVersions bool `json:"delete_versions,omitempty"`
	Tag            bool `json:"tag,omitempty"`
	Abort          bool `json:"abort,omitempty"` // multipart uploads

	// Replica is set if the user could make changes here, but the bucket accepts none.
	Replica bool `json:"replica,omitempty"`

	// Prefixes are those below the folder that the user's own policies name.
	Prefixes []string `json:"prefixes"`
}

func (h *handler) getPermissions(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	bucket, folder := query.Get("bucket"), query.Get("prefix")
	if err != nil || len(query) != 2 || len(query["bucket"]) != 1 || len(query["prefix"]) != 1 || len(folder) > maxFolderBytes {
		return invalid("Give only the parameters bucket and prefix, once each. The prefix has at most %d bytes.", maxFolderBytes)
	}
	b, err := h.Objects.BucketPermissions(r.Context(), bucket)
	if errors.Is(err, metadata.ErrBucketNotFound) {
		return refuse(http.StatusNotFound, "NoSuchBucket", "The bucket does not exist.")
	} else if err != nil {
		return err
	}
	authorizer, who := h.Objects.NewJudge(r.Context()), h.subject(r, s)
	offer := func(who policy.Subject, need policy.Need) bool {
		return !errors.Is(authorizer.ProbePrefix(who, need, b, folder), object.ErrDenied)
	}
	uploader := h.subjectWith(r, s, func(op *api.Operation) {
		op.SetCreates(true)
		op.SetCondition(metadata.Condition{Kind: metadata.IfAbsent})
	})
	may := folderPermissions{
		Write:          offer(uploader, policy.CreateObject.Need()),
		DeleteVersions: offer(who, policy.Needs(policy.DeleteObject, policy.S3DeleteObjectVersion)),
		Tag:            offer(who, policy.WriteTags.Need()) || offer(who, policy.Needs(policy.WriteTags, policy.S3PutObjectVersionTagging)),
	}
	may.Delete = may.DeleteVersions || offer(who, policy.DeleteObject.Need())
	if b.Replica {
		may = folderPermissions{Replica: may.Write || may.Delete || may.Tag}
	}
	may.Abort = offer(who, policy.AbortUpload.Need())
	may.Prefixes = []string{}
	for _, prefix := range who.NamedPrefixes(bucket) {
		if prefix == folder || !strings.HasPrefix(prefix, folder) || len(may.Prefixes) == maxNamedPrefixes {
			continue
		}
		lister := h.subjectWith(r, s, func(op *api.Operation) {
			op.Set(policy.KeyPrefix, prefix)
			op.Set(policy.KeyDelimiter, "/")
		})
		if authorizer.May(lister, policy.ListObjects, b, prefix) == nil || authorizer.CheckPrefix(uploader, policy.CreateObject.Need(), b, prefix) == nil {
			may.Prefixes = append(may.Prefixes, prefix)
		}
	}
	return writeJSON(w, http.StatusOK, may)
}

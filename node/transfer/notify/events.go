package notify

import (
	"slices"
	"strings"

	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/object"
)

// The beginnings of the names of deletes.
const (
	removedGroup = "s3:ObjectRemoved:"
	expiredGroup = "s3:LifecycleExpiration:"
)

// s3Event returns the S3 name of a change, or "" if it has none.
func s3Event(e metadata.FeedEntry) string {
	removed := removedGroup
	if e.Origin.Cause == metadata.CauseLifecycle {
		removed = expiredGroup
	}
	switch e.Type {
	case metadata.ChangePut:
		if e.Origin.Cause == metadata.CauseForm {
			return "s3:ObjectCreated:Post"
		}
		if e.Origin.Cause == metadata.CauseCopy {
			return "s3:ObjectCreated:Copy"
		}
		return "s3:ObjectCreated:Put"
	case metadata.ChangeCopy:
		return "s3:ObjectCreated:Copy"
	case metadata.ChangeComplete:
		return "s3:ObjectCreated:CompleteMultipartUpload"
	case metadata.ChangeDelete:
		return removed + "Delete"
	case metadata.ChangeMarker:
		return removed + "DeleteMarkerCreated"
	case metadata.ChangeTagsPut:
		return "s3:ObjectTagging:Put"
	case metadata.ChangeTagsDelete:
		return "s3:ObjectTagging:Delete"
	}
	return ""
}

// s3Events are the event names of Amazon and MinIO, by group. Those that s3Event never returns are
// accepted because clients ask for them by default.
var s3Events = map[string]string{
	"ObjectCreated":       "* Put Post Copy CompleteMultipartUpload PutTagging DeleteTagging PutRetention PutLegalHold",
	"ObjectRemoved":       "* Delete DeleteMarkerCreated DeleteAllVersions NoOP",
	"LifecycleExpiration": "* Delete DeleteMarkerCreated",
	"ObjectTagging":       "* Put Delete",

	"BucketCreated":                "*",
	"BucketRemoved":                "*",
	"LifecycleDelMarkerExpiration": "Delete",
	"ObjectAccessed":               "* Get Head Attributes GetRetention GetLegalHold",
	"ObjectAcl":                    "Put",
	"ObjectRestore":                "* Post Completed Delete",
	"ObjectTransition":             "* Complete Failed",
	"Scanner":                      "* ManyVersions LargeVersions BigPrefix",
	"Replication": `* OperationCompletedReplication OperationFailedReplication OperationMissedThreshold
		OperationNotTracked OperationReplicatedAfterThreshold`,
}

// ungroupedEvents are the remaining names.
var ungroupedEvents = []string{"s3:IntelligentTiering", "s3:LifecycleTransition", "s3:ReducedRedundancyLostObject"}

func checkS3Event(event string) error {
	rest, ok := strings.CutPrefix(event, "s3:")
	group, name, _ := strings.Cut(rest, ":")
	if ok && slices.Contains(strings.Fields(s3Events[group]), name) || slices.Contains(ungroupedEvents, event) {
		return nil
	}
	return object.Refuse(ErrInvalid, "Unknown event %.100q. Use a name such as s3:ObjectCreated:* or s3:ObjectRemoved:Delete.", event)
}

// hasS3Event reports whether a list of names, which may end in a star, includes an event.
func hasS3Event(names []string, event string) bool {
	return event != "" && slices.ContainsFunc(names, func(name string) bool {
		group, all := strings.CutSuffix(name, "*")
		return name == event || all && strings.HasPrefix(event, group)
	})
}

// qingStorEvents has the names of a change in QingStor's rules and payloads, which differ.
var qingStorEvents = map[metadata.ChangeType]struct{ rule, payload string }{
	metadata.ChangePut:      {"create_object", "create_object"},
	metadata.ChangeCopy:     {"create_object", "create_object"},
	metadata.ChangeDelete:   {"delete_object", "delete_object"},
	metadata.ChangeMarker:   {"delete_object", "delete_object"},
	metadata.ChangeComplete: {"complete_multipart", "complete_upload"},
	metadata.ChangeAbort:    {"abort_multipart", "abort_upload"},
}

func checkQingStorEvent(event string) error {
	for _, names := range qingStorEvents {
		if names.rule == event {
			return nil
		}
	}
	return object.Refuse(ErrInvalid, "Unknown event type %.100q. Use create_object, delete_object, complete_multipart or abort_multipart.", event)
}

// creates reports whether a change wrote an object's data.
func creates(e metadata.FeedEntry) bool {
	return e.Type == metadata.ChangePut || e.Type == metadata.ChangeCopy || e.Type == metadata.ChangeComplete
}

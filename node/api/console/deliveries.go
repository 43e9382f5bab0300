package console

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/partstore/partstore/internal/front"
	"github.com/partstore/partstore/internal/shares"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/api/sts"
	"github.com/partstore/partstore/node/auth/policy"
	"github.com/partstore/partstore/node/object"
)

// usableTarget has only what a rule needs: no address, credentials or other users.
type usableTarget struct {
	Name string              `json:"name"`
	Type metadata.TargetType `json:"type"`
}

// deliverySetting is the notification or replication setting of a bucket, for a user who may read it.
type deliverySetting struct {
	bucket, kind string

	MayChange bool           `json:"may_change"`
	Targets   []usableTarget `json:"targets"` // empty unless MayChange
}

// getTargets lists the targets that the user may name in a bucket's notification or replication rules.
func (h *handler) getTargets(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	return h.serveDelivery(w, r, s, func(setting deliverySetting) (any, error) { return setting, nil })
}

// getDeliveries shows the state of a bucket's notifications or replication.
func (h *handler) getDeliveries(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession) error {
	actions, err := h.adminActions(r, s)
	if err != nil {
		return err
	}
	return h.serveDelivery(w, r, s, func(setting deliverySetting) (any, error) {
		consumers, err := h.Deliveries(r.Context(), setting.bucket, setting.kind)
		shown := []admin.FeedConsumer{}
		for _, c := range consumers {
			usable := slices.ContainsFunc(setting.Targets, func(t usableTarget) bool { return t.Name == c.Target })
			if !usable && !actions.HasAny(policy.ViewCluster) {
				c.LastError = "" // it can contain the target's address, or an object key
			}
			c.LastVerification = nil
			shown = append(shown, c)
		}
		return map[string][]admin.FeedConsumer{"consumers": shown}, err
	})
}

// serveDelivery responds with the result of describe if the user may read the setting that the query names.
func (h *handler) serveDelivery(w http.ResponseWriter, r *http.Request, s *sts.ConsoleSession, describe func(deliverySetting) (any, error)) error {
	query, err := bucketQuery(r, "kind")
	if err != nil {
		return err
	}
	if h.TableMemory != nil {
		ctx := front.NewBody(r, 0).Share(r.Context(), shares.Client{User: s.User.ID, Address: h.client(r)}, h.Memory, h.Logger)
		release, err := h.Memory.ReserveBulk(ctx, h.TableMemory(metadata.AllItems))
		if err != nil {
			return err
		}
		defer release()
	}
	var response any
	err = h.inOneBucket(r.Context(), query.Get("bucket"), func(b metadata.Bucket) error {
		setting, err := h.openDelivery(r.Context(), h.subject(r, s), b, query.Get("kind"))
		if err == nil {
			response, err = describe(setting)
		}
		return err
	})
	if errors.Is(err, object.ErrDenied) {
		return refuse(http.StatusForbidden, "AccessDenied", "Access denied.")
	} else if err != nil {
		return err
	}
	return writeJSON(w, http.StatusOK, response)
}

func (h *handler) openDelivery(ctx context.Context, who policy.Subject, b metadata.Bucket, kind string) (deliverySetting, error) {
	setting := deliverySetting{bucket: b.Name, kind: kind, Targets: []usableTarget{}}
	get, put, fits := policy.S3GetBucketNotification, policy.S3PutBucketNotification, receivesMessages
	if kind == admin.FeedReplication {
		get, put, fits = policy.S3GetReplicationConfiguration, policy.S3PutReplicationConfiguration, receivesObjects
	} else if kind != admin.FeedNotification {
		return setting, invalid("The parameter kind must be notification or replication.")
	}
	rights, err := h.Objects.BucketPermissions(ctx, b.Name)
	if err != nil {
		return setting, err
	}
	if !rights.Created.Equal(b.Created) { // they are cached
		return setting, metadata.ErrBucketNotFound
	}
	authorizer := h.Objects.NewJudge(ctx)
	if err := authorizer.Check(who, policy.Needs(policy.ManageBucket, get), rights, ""); err != nil {
		return setting, err
	}
	if err := authorizer.Check(who, policy.Needs(policy.ManageBucket, put), rights, ""); errors.Is(err, object.ErrDenied) {
		return setting, nil
	} else if err != nil {
		return setting, err
	}
	setting.MayChange = true
	targets, err := h.Targets(ctx)
	for _, t := range targets {
		if fits(t) && t.Grants(b.Owner) && t.Grants(who.Grantee()) {
			setting.Targets = append(setting.Targets, usableTarget{t.Name, t.Type})
		}
	}
	return setting, err
}

func receivesMessages(t metadata.Target) bool { return t.Type != metadata.TargetS3 }

func receivesObjects(t metadata.Target) bool { return t.Type == metadata.TargetS3 && t.Bucket != "" }

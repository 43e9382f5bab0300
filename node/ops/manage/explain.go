package manage

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/partstore/partstore/node/admin"
	"github.com/partstore/partstore/node/auth/iam"
	"github.com/partstore/partstore/node/object"
)

// Explain evaluates a request without running it.
func (o *Operator) Explain(ctx context.Context, q admin.Question) (admin.Explanation, error) {
	if !o.ServesClients() {
		return admin.Explanation{}, fmt.Errorf("%w: the node does not serve clients yet", admin.ErrNotReady)
	}
	caller, err := o.caller(ctx, q)
	if errors.Is(err, iam.ErrKeyDisabled) || errors.Is(err, iam.ErrKeyExpired) || errors.Is(err, iam.ErrUserDisabled) {
		return admin.Explanation{Reason: err.Error(), Decided: admin.Step{Layer: admin.LayerCredentials, Verdict: admin.VerdictDeny}}, nil
	}
	if err != nil {
		return admin.Explanation{}, FromIAM(err)
	}
	if q.SessionPolicy != "" {
		if caller, err = caller.WithSessionPolicy([]byte(q.SessionPolicy)); err != nil {
			return admin.Explanation{}, FromIAM(err)
		}
	}
	x, err := o.Objects.Explain(ctx, object.Question{
		User: caller.User.ID, Identity: caller.Identity, Action: q.Action, Bucket: q.Bucket, Key: q.Object, Context: q.Context,
	})
	if refusal := new(object.Refusal); errors.As(err, &refusal) && errors.Is(err, object.ErrInvalid) {
		err = fmt.Errorf("%w: %s", admin.ErrInvalid, refusal.Message)
	}
	result := admin.Explanation{Allowed: x.Allowed, Reason: x.Reason, Decided: describeStep(x.Decided), MissingKeys: x.Missing}
	for _, s := range x.Steps {
		result.Steps = append(result.Steps, describeStep(s))
	}
	return result, err
}

// caller returns who a question is about: the zero Principal for an anonymous request.
func (o *Operator) caller(ctx context.Context, q admin.Question) (iam.Principal, error) {
	switch {
	case q.Key != "":
		return o.IAM.KeyPrincipal(ctx, q.Key, iam.Linearizable)
	case q.User != "":
		return o.IAM.UserPrincipal(ctx, q.User, iam.Linearizable)
	}
	return iam.Principal{}, nil
}

func describeStep(s object.Step) admin.Step {
	verdict := admin.Verdict(strings.ReplaceAll(s.Verdict.String(), " ", "_"))
	return admin.Step{Layer: string(s.Layer), Name: s.Name, Verdict: verdict, Statement: s.Statement, Sid: s.Sid, Skipped: s.Skipped}
}

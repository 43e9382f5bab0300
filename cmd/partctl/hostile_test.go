package main

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/partstore/partstore/internal/test/hostile"
	"github.com/partstore/partstore/internal/traffic"
	"github.com/partstore/partstore/node/admin"
)

func (f *fakeCluster) CreateUser(_ context.Context, _, name string) (admin.User, error) {
	return admin.User{ID: "usr-1", Name: name}, nil
}

func (f *fakeCluster) Users(context.Context) ([]admin.User, error) {
	return []admin.User{{ID: "usr-1", Name: f.upload.Key}, {ID: "usr-2", Name: f.upload.Key}}, nil
}

func (f *fakeCluster) Watch(context.Context, traffic.Watch) (traffic.Seen, []admin.Silent, error) {
	key := f.upload.Key
	return traffic.Seen{
		Requests: []traffic.Request{{Bucket: key, Key: key, User: key, Agent: key}, {User: "usr-1"}},
		Sums:     traffic.Sums{key: {Times: traffic.Times{1}}, "usr-1": {Times: traffic.Times{1}}},
	}, nil, nil
}

// Whatever clients call their objects, no command passes it on to the terminal as it is.
func TestNoCommandObeysAKey(t *testing.T) {
	f := newFakeCluster()
	for aim, key := range hostile.Texts {
		f.upload.Key = key
		for _, command := range []string{
			"upload list", "upload show photos KEY " + f.upload.ID.String(), "upload abort photos KEY " + f.upload.ID.String(),
			"object inspect photos KEY", "object inspect photos none", "upload list --bucket KEY", "user create KEY", "KEY",
			"trace --for 1ms", "top buckets --for 1ms", "top --for 1ms", "key create KEY",
		} {
			for _, form := range []string{formTable, formJSON} {
				args := append(strings.Fields(command), "-o", form)
				for i := range args {
					args[i] = strings.Replace(args[i], "KEY", key, 1)
				}
				_, stdout, stderr := partctl(t, f, args...)
				if stdout+stderr == "" {
					t.Errorf("%s said nothing", command)
				}
				if err := errors.Join(hostile.Harm(stdout), hostile.Harm(stderr)); err != nil {
					t.Errorf("%s: %s -o %s: %v", aim, command, form, err)
				}
			}
		}
	}
}

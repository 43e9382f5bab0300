package main

import (
	"strings"
	"testing"

	"github.com/partstore/partstore/cmd/partload/load"
)

func TestAKeyComesFromOneFamilyOfVariables(t *testing.T) {
	const (
		ownID, ownSecret = " PARTSTORE_ACCESS_KEY_ID=own", " PARTSTORE_SECRET_ACCESS_KEY=own-secret"
		awsID, awsSecret = " AWS_ACCESS_KEY_ID=aws", " AWS_SECRET_ACCESS_KEY=aws-secret"
		own, aws         = ownID + ownSecret, awsID + awsSecret + " AWS_SESSION_TOKEN=token"
		withFile         = ownID + " PARTSTORE_SECRET_ACCESS_KEY= PARTSTORE_SECRET_ACCESS_KEY_FILE="
	)
	container := withFile + file(t, "file-secret\n")
	for name, c := range map[string]struct{ environ, id, secret, want string }{
		"both families":               {own + aws, "", "", "<own own-secret >"},
		"a stray ID":                  {ownID + aws, "", "", "<aws aws-secret token>"},
		"a stray secret":              {ownSecret + aws, "", "", "<aws aws-secret token>"},
		"a stray AWS ID":              {own + awsID, "", "", "<own own-secret >"},
		"two halves":                  {ownID + awsSecret, "", "", "only one of AWS_"},
		"the other two halves":        {ownSecret + awsID, "", "", "only one of AWS_"},
		"one half":                    {ownID, "", "", "only one of PARTSTORE_"},
		"a container":                 {container + " AWS_ACCESS_KEY_ID= AWS_SESSION_TOKEN=token", "", "", "<own file-secret >"},
		"a key for a container":       {container + aws, "", "", "<aws aws-secret token>"},
		"half a key for a container":  {container + awsID, "", "", "only one of AWS_"},
		"a missing file":              {withFile + "missing", "", "", "_FILE: open missing"},
		"an unused missing file":      {withFile + "missing" + aws, "", "", "<aws aws-secret token>"},
		"an empty file":               {withFile + file(t, "\n"), "", "", "is empty"},
		"both flags":                  {own + aws, "id", "secret", "<id secret >"},
		"an ID selects a family":      {own + aws, "aws", "", "<aws aws-secret token>"},
		"an ID selects the file":      {container + aws, "own", "", "<own file-secret >"},
		"an ID and a lone secret":     {own + awsSecret, "id", "", "<id aws-secret >"},
		"an ID overrides a variable":  {aws, "id", "", "<id aws-secret >"},
		"the ID of a third key":       {own + aws, "id", "", "no secret for the key"},
		"a secret selects a family":   {own + aws, "", "aws-secret", "<aws aws-secret token>"},
		"a secret and the only ID":    {container, "", "secret", "<own secret >"},
		"a secret for one of two IDs": {ownID + awsID, "", "secret", "add --access-key-id"},
	} {
		var cfg load.Config
		cfg.AccessKeyID, cfg.SecretAccessKey = c.id, c.secret
		_, err := env{getenv: variables(c.environ)}.credential(&cfg)
		got := "<" + cfg.AccessKeyID + " " + cfg.SecretAccessKey + " " + cfg.SessionToken + ">"
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

package iam_test

import (
	"testing"

	"github.com/partstore/partstore/node/auth/iam"
)

func TestADenyOfKMSActionsIsRefused(t *testing.T) {
	doc := []byte(`{"Statement":[{"Effect":"Deny","Action":"kms:Decrypt","Resource":"*"}]}`)
	if _, err := iam.CheckPolicy("p", doc); err == nil {
		t.Error("the policy was accepted")
	}
	if err := (iam.KeySpec{Scope: doc}).Validate(false); err == nil {
		t.Error("the scope was accepted")
	}
}

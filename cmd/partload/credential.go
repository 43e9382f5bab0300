package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/partstore/partstore/cmd/partload/load"
	"github.com/partstore/partstore/internal/textfile"
)

const secretFileVariable = "PARTSTORE_SECRET_ACCESS_KEY_FILE"

// accessKey is what one family of variables says about a key. Any field can be empty.
type accessKey struct {
	id, secret, secretFile, token string
	fromAWS                       bool
}

func (k accessKey) hasSecret() bool { return k.secret != "" || k.secretFile != "" }

// credential takes what the flags have not given from one family of variables, never from two. It reports whether those
// were the AWS variables.
func (e env) credential(c *load.Config) (fromAWS bool, err error) {
	var key accessKey
	switch keys := e.accessKeys(); {
	case c.AccessKeyID != "" && c.SecretAccessKey != "":
		return false, nil
	case c.AccessKeyID != "":
		key, err = keyForID(keys, c.AccessKeyID)
	case c.SecretAccessKey != "":
		key, err = keyForSecret(keys, c.SecretAccessKey)
	default:
		key, err = wholeKey(keys)
	}
	if err != nil {
		return false, err
	}
	c.AccessKeyID = cmp.Or(c.AccessKeyID, key.id)
	c.SecretAccessKey = cmp.Or(c.SecretAccessKey, key.secret)
	c.SessionToken = key.token
	if c.SecretAccessKey == "" && key.secretFile != "" {
		c.SecretAccessKey, err = readSecret(key.secretFile)
	}
	return key.fromAWS, err
}

// accessKeys returns the keys of the environment in order of precedence. The file comes last, because a node's container
// always has it, and a key that is passed into the container must win.
func (e env) accessKeys() []accessKey {
	id := e.getenv("PARTSTORE_ACCESS_KEY_ID")
	return []accessKey{
		{id: id, secret: e.getenv("PARTSTORE_SECRET_ACCESS_KEY")},
		{id: e.getenv("AWS_ACCESS_KEY_ID"), secret: e.getenv("AWS_SECRET_ACCESS_KEY"), token: e.getenv("AWS_SESSION_TOKEN"), fromAWS: true},
		{id: id, secretFile: e.getenv(secretFileVariable)},
	}
}

// wholeKey returns the first key that has both halves. It does not replace half an AWS key with the node's root key.
func wholeKey(keys []accessKey) (key accessKey, err error) {
	for _, k := range keys {
		switch {
		case k.id != "" && k.hasSecret():
			return k, nil
		case k.id == "" && !k.hasSecret():
		case k.fromAWS:
			return key, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both")
		default:
			err = errors.New("only one of PARTSTORE_ACCESS_KEY_ID and PARTSTORE_SECRET_ACCESS_KEY is set; set both")
		}
	}
	return key, err
}

// keyForID finds the secret for --access-key-id: one that is set with this ID, or else one that is set without an ID.
// Failing that, the flag overrides the ID of the only family that has a secret.
func keyForID(keys []accessKey, id string) (accessKey, error) {
	for _, wanted := range []string{id, ""} {
		for _, k := range keys {
			if k.id == wanted && k.hasSecret() {
				return k, nil
			}
		}
	}
	withSecret := slices.DeleteFunc(slices.Clone(keys), func(k accessKey) bool { return k.secret == "" })
	if len(withSecret) == 1 {
		return accessKey{secret: withSecret[0].secret, fromAWS: withSecret[0].fromAWS}, nil
	}
	return accessKey{}, errors.New("the environment has no secret for the key in --access-key-id; " +
		"set PARTSTORE_ACCESS_KEY_ID and PARTSTORE_SECRET_ACCESS_KEY to that key, or add --secret-access-key")
}

// keyForSecret finds the ID for --secret-access-key: one that is set with this secret, or else the only ID that is set.
func keyForSecret(keys []accessKey, secret string) (key accessKey, err error) {
	for _, k := range keys {
		switch {
		case k.id == "":
		case k.secret == secret:
			return k, nil
		case key.id == "":
			key = k
		case key.id != k.id:
			err = errors.New("PARTSTORE_ACCESS_KEY_ID and AWS_ACCESS_KEY_ID differ; add --access-key-id to --secret-access-key")
		}
	}
	return key, err
}

func readSecret(path string) (string, error) {
	secret, err := textfile.Read(path)
	if err != nil {
		return "", fmt.Errorf("%s: %w", secretFileVariable, err)
	}
	if secret == "" {
		return "", fmt.Errorf("%s: %s is empty", secretFileVariable, path)
	}
	return secret, nil
}

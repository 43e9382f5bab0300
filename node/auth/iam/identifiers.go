package iam

import "strings"

// This file defines the forms of user IDs and access key IDs that nodes and partctl share.

const (
	// UserPrefix starts every user ID.
	UserPrefix = "usr-"
	// RootID is the ID of the root user.
	RootID = UserPrefix + "root"
	// SessionKeyPrefix starts the ID of every temporary access key, as at AWS.
	SessionKeyPrefix = "ASIA"
)

// IsUserID reports whether text has the form of a user ID.
func IsUserID(text string) bool { return strings.HasPrefix(text, UserPrefix) }

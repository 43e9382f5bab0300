package policy

import (
	"slices"
	"strings"
)

// Key is a condition key.
type Key uint8

// The keys whose values come from Values.
const (
	KeyPrefix Key = iota
	KeyDelimiter
	KeyMaxKeys
	KeyVersionID
	KeyACL
	KeyStorageClass
	KeySSE
	KeyIfMatch
	KeyIfNoneMatch
	KeySSECustomerAlgorithm
	KeyCopySource // "bucket/key"
	KeyMetadataDirective
	KeyObjectCreationOperation // "true" or "false"
	KeyWebsiteRedirect
	KeyObjectOwnership
	KeyLocationConstraint
	KeySignatureVersion
	KeyAuthType
	KeySignatureAge // in milliseconds
	KeyContentSHA256
	KeyTLSVersion // such as "1.3"
	KeyRequestedRegion
	KeyGrantRead
	KeyGrantFullControl
	KeyLockMode
	KeyLockRetainUntil // in RFC 3339
	KeyLockRemainingDays
	KeyLockLegalHold
	KeySSEKMSKeyID // in any spelling; conditions compare the key's name

	// These come from the Subject.
	keyCurrentTime
	keyEpochTime
	keyPrincipalARN
	keyPrincipalType
	keyReferer
	keySecureTransport
	keySourceIP
	keyUserAgent
	keyUserID
	keyUsername
	keyGroups
	keyByService

	keyRequestTagKeys
	keyRequestTag
	keyExistingTag
	keyClaim

	keyAbsent       // no request has a value for it
	keyAbsentSource // the same, and a fixed value makes a statement non-public

)

// oldKeys are the keys that policies in the old format can have, in lower case. A name
// that ends in a slash is followed by the key of a tag.
var oldKeys = map[string]Key{
	"aws:currenttime":                 keyCurrentTime,
	"aws:epochtime":                   keyEpochTime,
	"aws:principalarn":                keyPrincipalARN,
	"aws:referer":                     keyReferer,
	"aws:securetransport":             keySecureTransport,
	"aws:sourceip":                    keySourceIP,
	"aws:useragent":                   keyUserAgent,
	"aws:userid":                      keyUserID,
	"aws:username":                    keyUsername,
	"s3:delimiter":                    KeyDelimiter,
	"s3:existingobjecttag/":           keyExistingTag,
	"s3:if-match":                     KeyIfMatch,
	"s3:if-none-match":                KeyIfNoneMatch,
	"s3:max-keys":                     KeyMaxKeys,
	"s3:prefix":                       KeyPrefix,
	"s3:requestobjecttag/":            keyRequestTag,
	"s3:requestobjecttagkeys":         keyRequestTagKeys,
	"s3:versionid":                    KeyVersionID,
	"s3:x-amz-acl":                    KeyACL,
	"s3:x-amz-server-side-encryption": KeySSE,
	"s3:x-amz-storage-class":          KeyStorageClass,
}

// newKeys need the current format.
var newKeys = map[string]Key{
	"aws:groups":                         keyGroups,
	"aws:principalisawsservice":          keyByService,
	"aws:principaltype":                  keyPrincipalType,
	"aws:requestedregion":                KeyRequestedRegion,
	"aws:viaawsservice":                  keyByService,
	"s3:authtype":                        KeyAuthType,
	"s3:locationconstraint":              KeyLocationConstraint,
	"s3:objectcreationoperation":         KeyObjectCreationOperation,
	"s3:signatureage":                    KeySignatureAge,
	"s3:signatureversion":                KeySignatureVersion,
	"s3:tlsversion":                      KeyTLSVersion,
	"s3:x-amz-content-sha256":            KeyContentSHA256,
	"s3:x-amz-copy-source":               KeyCopySource,
	"s3:x-amz-grant-full-control":        KeyGrantFullControl,
	"s3:x-amz-grant-read":                KeyGrantRead,
	"s3:x-amz-metadata-directive":        KeyMetadataDirective,
	"s3:x-amz-object-ownership":          KeyObjectOwnership,
	"s3:x-amz-website-redirect-location": KeyWebsiteRedirect,

	"s3:x-amz-server-side-encryption-customer-algorithm": KeySSECustomerAlgorithm,
	"s3:x-amz-server-side-encryption-aws-kms-key-id":     KeySSEKMSKeyID,

	"s3:object-lock-legal-hold":               KeyLockLegalHold,
	"s3:object-lock-mode":                     KeyLockMode,
	"s3:object-lock-remaining-retention-days": KeyLockRemainingDays,
	"s3:object-lock-retain-until-date":        KeyLockRetainUntil,
}

// These keys belong to AWS features that do not exist here.
var (
	absentSourceKeys = strings.Fields(`aws:principalaccount aws:principalorgid aws:principalorgpaths
		aws:sourceaccount aws:sourcearn aws:sourceorgid aws:sourceorgpaths aws:sourceowner aws:sourcevpc aws:sourcevpce
		s3:dataaccesspointaccount s3:dataaccesspointarn`)
	absentKeys = strings.Fields(`aws:calledvia aws:calledviafirst aws:calledvialast aws:federatedprovider
		aws:multifactorauthage aws:multifactorauthpresent aws:principalservicename aws:principalservicenameslist
		aws:principaltag/ aws:requesttag/ aws:resourceaccount aws:resourceorgid aws:resourceorgpaths aws:resourcetag/
		aws:sourceidentity aws:tagkeys aws:tokenissuetime aws:vpcsourceip
		s3:accessgrantsinstancearn s3:accesspointnetworkorigin s3:accesspointtag/ s3:buckettag/ s3:destinationregion
		s3:existingjoboperation s3:existingjobpriority s3:inventoryaccessibleoptionalfields s3:isreplicationpauserequest
		s3:jobsuspendedcause s3:requestjoboperation s3:requestjobpriority s3:resourceaccount
		s3:x-amz-bucket-namespace s3:x-amz-grant-read-acp
		s3:x-amz-grant-write s3:x-amz-grant-write-acp`)
)

// key finds a condition key by its name, in any letter case. The key of a tag keeps its case.
func (p *parser) key(name string) (key Key, tag string, err error) {
	if claim, ok := claimName(name); ok && p.identity {
		return keyClaim, claim, nil
	}
	kind, tag, _ := strings.Cut(name, "/")
	if kind = strings.ToLower(kind); tag != "" {
		kind += "/"
	}
	key, old := oldKeys[kind]
	known := old
	switch {
	case old:
	case slices.Contains(absentKeys, kind):
		key, known = keyAbsent, true
	case slices.Contains(absentSourceKeys, kind):
		key, known = keyAbsentSource, true
	default:
		key, known = newKeys[kind]
	}
	switch {
	case !known || tag == "" && strings.Contains(name, "/"):
		return 0, "", malformed("Policy has an invalid condition key: %.100q is not known", name)
	case !old && p.format == oldFormat:
		return 0, "", malformed("The condition key %.100q needs a finished upgrade; see partctl upgrade status", name)
	}
	return key, tag, nil
}

package policy

import "strings"

// S3Action is an action as AWS policies name it. The numbers are never stored.
type S3Action uint8

// The S3 actions, in four groups. S3GetBucketStats and S3ManageBucket are our own, for QingStor operations.
// S3ListenBucketNotification and S3ListenNotification are MinIO's.
//
//nolint:revive // spelled as in policies
const (
	// On objects.
	S3AbortMultipartUpload S3Action = iota
	S3BypassGovernanceRetention
	S3DeleteObject
	S3DeleteObjectTagging
	S3DeleteObjectVersion
	S3DeleteObjectVersionTagging
	S3GetObject
	S3GetObjectAcl
	S3GetObjectAttributes
	S3GetObjectLegalHold
	S3GetObjectRetention
	S3GetObjectTagging
	S3GetObjectTorrent
	S3GetObjectVersion
	S3GetObjectVersionAcl
	S3GetObjectVersionAttributes
	S3GetObjectVersionForReplication
	S3GetObjectVersionTagging
	S3GetObjectVersionTorrent
	S3InitiateReplication
	S3ListMultipartUploadParts
	S3ObjectOwnerOverrideToBucketOwner
	S3PutObject
	S3PutObjectAcl
	S3PutObjectLegalHold
	S3PutObjectRetention
	S3PutObjectTagging
	S3PutObjectVersionAcl
	S3PutObjectVersionTagging
	S3ReplicateDelete
	S3ReplicateObject
	S3ReplicateTags
	S3RestoreObject
	S3UpdateObjectEncryption

	// On the contents of a bucket.
	S3GetBucketLocation
	S3GetBucketStats
	S3ListBucket
	S3ListBucketMultipartUploads
	S3ListBucketVersions

	// Bucket administration.
	S3CreateBucketMetadataTableConfiguration
	S3DeleteBucket
	S3DeleteBucketMetadataTableConfiguration
	S3DeleteBucketPolicy
	S3DeleteBucketWebsite
	S3GetAccelerateConfiguration
	S3GetAnalyticsConfiguration
	S3GetBucketAbac
	S3GetBucketAcl
	S3GetBucketCORS
	S3GetBucketLogging
	S3GetBucketMetadataTableConfiguration
	S3GetBucketNotification
	S3GetBucketObjectLockConfiguration
	S3GetBucketOwnershipControls
	S3GetBucketPolicy
	S3GetBucketPolicyStatus
	S3GetBucketPublicAccessBlock
	S3GetBucketRequestPayment
	S3GetBucketTagging
	S3GetBucketVersioning
	S3GetBucketWebsite
	S3GetEncryptionConfiguration
	S3GetIntelligentTieringConfiguration
	S3GetInventoryConfiguration
	S3GetLifecycleConfiguration
	S3GetMetricsConfiguration
	S3GetReplicationConfiguration
	S3ListTagsForResource
	S3ListenBucketNotification
	S3ManageBucket
	S3PauseReplication
	S3PutAccelerateConfiguration
	S3PutAnalyticsConfiguration
	S3PutBucketAbac
	S3PutBucketAcl
	S3PutBucketCORS
	S3PutBucketLogging
	S3PutBucketNotification
	S3PutBucketObjectLockConfiguration
	S3PutBucketOwnershipControls
	S3PutBucketPolicy
	S3PutBucketPublicAccessBlock
	S3PutBucketRequestPayment
	S3PutBucketTagging
	S3PutBucketVersioning
	S3PutBucketWebsite
	S3PutEncryptionConfiguration
	S3PutIntelligentTieringConfiguration
	S3PutInventoryConfiguration
	S3PutLifecycleConfiguration
	S3PutMetricsConfiguration
	S3PutReplicationConfiguration
	S3TagResource
	S3UntagResource
	S3UpdateBucketMetadataAnnotationTableConfiguration
	S3UpdateBucketMetadataInventoryTableConfiguration
	S3UpdateBucketMetadataJournalTableConfiguration

	// On the service. Bucket policies do not apply to them.
	S3CreateBucket
	S3ListenNotification
	S3ListAllMyBuckets

	numS3Actions
)

var (
	objectActions  = between(S3AbortMultipartUpload, S3GetBucketLocation)
	bucketActions  = between(S3GetBucketLocation, S3CreateBucket)
	serviceActions = between(S3CreateBucket, numS3Actions)

	// adminActions are never granted by the principal "*".
	adminActions = between(S3CreateBucketMetadataTableConfiguration, S3CreateBucket).With(S3BypassGovernanceRetention, S3ListenNotification)

	// taggedActions are those for which s3:ExistingObjectTag has a value.
	taggedActions = S3(S3GetObject, S3GetObjectVersion, S3GetObjectAttributes, S3GetObjectVersionAttributes,
		S3GetObjectAcl, S3GetObjectVersionAcl, S3PutObjectAcl, S3PutObjectVersionAcl,
		S3GetObjectTagging, S3GetObjectVersionTagging, S3PutObjectTagging, S3PutObjectVersionTagging,
		S3DeleteObjectTagging, S3DeleteObjectVersionTagging)
)

// String returns the name in policies, such as "s3:GetObject".
func (a S3Action) String() string { return "s3:" + s3ActionNames[a] }

var s3ActionNames = [numS3Actions]string{
	S3AbortMultipartUpload:                             "AbortMultipartUpload",
	S3BypassGovernanceRetention:                        "BypassGovernanceRetention",
	S3DeleteObject:                                     "DeleteObject",
	S3DeleteObjectTagging:                              "DeleteObjectTagging",
	S3DeleteObjectVersion:                              "DeleteObjectVersion",
	S3DeleteObjectVersionTagging:                       "DeleteObjectVersionTagging",
	S3GetObject:                                        "GetObject",
	S3GetObjectAcl:                                     "GetObjectAcl",
	S3GetObjectAttributes:                              "GetObjectAttributes",
	S3GetObjectLegalHold:                               "GetObjectLegalHold",
	S3GetObjectRetention:                               "GetObjectRetention",
	S3GetObjectTagging:                                 "GetObjectTagging",
	S3GetObjectTorrent:                                 "GetObjectTorrent",
	S3GetObjectVersion:                                 "GetObjectVersion",
	S3GetObjectVersionAcl:                              "GetObjectVersionAcl",
	S3GetObjectVersionAttributes:                       "GetObjectVersionAttributes",
	S3GetObjectVersionForReplication:                   "GetObjectVersionForReplication",
	S3GetObjectVersionTagging:                          "GetObjectVersionTagging",
	S3GetObjectVersionTorrent:                          "GetObjectVersionTorrent",
	S3InitiateReplication:                              "InitiateReplication",
	S3ListMultipartUploadParts:                         "ListMultipartUploadParts",
	S3ObjectOwnerOverrideToBucketOwner:                 "ObjectOwnerOverrideToBucketOwner",
	S3PutObject:                                        "PutObject",
	S3PutObjectAcl:                                     "PutObjectAcl",
	S3PutObjectLegalHold:                               "PutObjectLegalHold",
	S3PutObjectRetention:                               "PutObjectRetention",
	S3PutObjectTagging:                                 "PutObjectTagging",
	S3PutObjectVersionAcl:                              "PutObjectVersionAcl",
	S3PutObjectVersionTagging:                          "PutObjectVersionTagging",
	S3ReplicateDelete:                                  "ReplicateDelete",
	S3ReplicateObject:                                  "ReplicateObject",
	S3ReplicateTags:                                    "ReplicateTags",
	S3RestoreObject:                                    "RestoreObject",
	S3UpdateObjectEncryption:                           "UpdateObjectEncryption",
	S3GetBucketLocation:                                "GetBucketLocation",
	S3GetBucketStats:                                   "GetBucketStats",
	S3ListBucket:                                       "ListBucket",
	S3ListBucketMultipartUploads:                       "ListBucketMultipartUploads",
	S3ListBucketVersions:                               "ListBucketVersions",
	S3CreateBucketMetadataTableConfiguration:           "CreateBucketMetadataTableConfiguration",
	S3DeleteBucket:                                     "DeleteBucket",
	S3DeleteBucketMetadataTableConfiguration:           "DeleteBucketMetadataTableConfiguration",
	S3DeleteBucketPolicy:                               "DeleteBucketPolicy",
	S3DeleteBucketWebsite:                              "DeleteBucketWebsite",
	S3GetAccelerateConfiguration:                       "GetAccelerateConfiguration",
	S3GetAnalyticsConfiguration:                        "GetAnalyticsConfiguration",
	S3GetBucketAbac:                                    "GetBucketAbac",
	S3GetBucketAcl:                                     "GetBucketAcl",
	S3GetBucketCORS:                                    "GetBucketCORS",
	S3GetBucketLogging:                                 "GetBucketLogging",
	S3GetBucketMetadataTableConfiguration:              "GetBucketMetadataTableConfiguration",
	S3GetBucketNotification:                            "GetBucketNotification",
	S3GetBucketObjectLockConfiguration:                 "GetBucketObjectLockConfiguration",
	S3GetBucketOwnershipControls:                       "GetBucketOwnershipControls",
	S3GetBucketPolicy:                                  "GetBucketPolicy",
	S3GetBucketPolicyStatus:                            "GetBucketPolicyStatus",
	S3GetBucketPublicAccessBlock:                       "GetBucketPublicAccessBlock",
	S3GetBucketRequestPayment:                          "GetBucketRequestPayment",
	S3GetBucketTagging:                                 "GetBucketTagging",
	S3GetBucketVersioning:                              "GetBucketVersioning",
	S3GetBucketWebsite:                                 "GetBucketWebsite",
	S3GetEncryptionConfiguration:                       "GetEncryptionConfiguration",
	S3GetIntelligentTieringConfiguration:               "GetIntelligentTieringConfiguration",
	S3GetInventoryConfiguration:                        "GetInventoryConfiguration",
	S3GetLifecycleConfiguration:                        "GetLifecycleConfiguration",
	S3GetMetricsConfiguration:                          "GetMetricsConfiguration",
	S3GetReplicationConfiguration:                      "GetReplicationConfiguration",
	S3ListTagsForResource:                              "ListTagsForResource",
	S3ListenBucketNotification:                         "ListenBucketNotification",
	S3ManageBucket:                                     "ManageBucket",
	S3PauseReplication:                                 "PauseReplication",
	S3PutAccelerateConfiguration:                       "PutAccelerateConfiguration",
	S3PutAnalyticsConfiguration:                        "PutAnalyticsConfiguration",
	S3PutBucketAbac:                                    "PutBucketAbac",
	S3PutBucketAcl:                                     "PutBucketAcl",
	S3PutBucketCORS:                                    "PutBucketCORS",
	S3PutBucketLogging:                                 "PutBucketLogging",
	S3PutBucketNotification:                            "PutBucketNotification",
	S3PutBucketObjectLockConfiguration:                 "PutBucketObjectLockConfiguration",
	S3PutBucketOwnershipControls:                       "PutBucketOwnershipControls",
	S3PutBucketPolicy:                                  "PutBucketPolicy",
	S3PutBucketPublicAccessBlock:                       "PutBucketPublicAccessBlock",
	S3PutBucketRequestPayment:                          "PutBucketRequestPayment",
	S3PutBucketTagging:                                 "PutBucketTagging",
	S3PutBucketVersioning:                              "PutBucketVersioning",
	S3PutBucketWebsite:                                 "PutBucketWebsite",
	S3PutEncryptionConfiguration:                       "PutEncryptionConfiguration",
	S3PutIntelligentTieringConfiguration:               "PutIntelligentTieringConfiguration",
	S3PutInventoryConfiguration:                        "PutInventoryConfiguration",
	S3PutLifecycleConfiguration:                        "PutLifecycleConfiguration",
	S3PutMetricsConfiguration:                          "PutMetricsConfiguration",
	S3PutReplicationConfiguration:                      "PutReplicationConfiguration",
	S3TagResource:                                      "TagResource",
	S3UntagResource:                                    "UntagResource",
	S3UpdateBucketMetadataAnnotationTableConfiguration: "UpdateBucketMetadataAnnotationTableConfiguration",
	S3UpdateBucketMetadataInventoryTableConfiguration:  "UpdateBucketMetadataInventoryTableConfiguration",
	S3UpdateBucketMetadataJournalTableConfiguration:    "UpdateBucketMetadataJournalTableConfiguration",
	S3CreateBucket:                                     "CreateBucket",
	S3ListenNotification:                               "ListenNotification",
	S3ListAllMyBuckets:                                 "ListAllMyBuckets",
}

// foreignActions are about AWS resources that do not exist here. Policies may name them, and no request needs them.
const foreignActions = `
AssociateAccessGrantsIdentityCenter CreateAccessGrant CreateAccessGrantsInstance CreateAccessGrantsLocation CreateAccessPoint
CreateAccessPointForObjectLambda CreateJob CreateMultiRegionAccessPoint CreateStorageLensGroup DeleteAccessGrant
DeleteAccessGrantsInstance DeleteAccessGrantsInstanceResourcePolicy DeleteAccessGrantsLocation DeleteAccessPoint
DeleteAccessPointForObjectLambda DeleteAccessPointPolicy DeleteAccessPointPolicyForObjectLambda DeleteJobTagging
DeleteMultiRegionAccessPoint DeleteStorageLensConfiguration DeleteStorageLensConfigurationTagging DeleteStorageLensGroup
DescribeJob DescribeMultiRegionAccessPointOperation DissociateAccessGrantsIdentityCenter GetAccessGrant GetAccessGrantsInstance
GetAccessGrantsInstanceForPrefix GetAccessGrantsInstanceResourcePolicy GetAccessGrantsLocation GetAccessPoint
GetAccessPointConfigurationForObjectLambda GetAccessPointForObjectLambda GetAccessPointPolicy GetAccessPointPolicyForObjectLambda
GetAccessPointPolicyStatus GetAccessPointPolicyStatusForObjectLambda GetAccountPublicAccessBlock GetDataAccess GetJobTagging
GetMultiRegionAccessPoint GetMultiRegionAccessPointPolicy GetMultiRegionAccessPointPolicyStatus GetMultiRegionAccessPointRoutes
GetStorageLensConfiguration GetStorageLensConfigurationTagging GetStorageLensDashboard GetStorageLensGroup ListAccessGrants
ListAccessGrantsInstances ListAccessGrantsLocations ListAccessPoints ListAccessPointsForObjectLambda ListCallerAccessGrants
ListJobs ListMultiRegionAccessPoints ListStorageLensConfigurations ListStorageLensGroups PutAccessGrantsInstanceResourcePolicy
PutAccessPointConfigurationForObjectLambda PutAccessPointPolicy PutAccessPointPolicyForObjectLambda
PutAccessPointPublicAccessBlock PutAccountPublicAccessBlock PutJobTagging PutMultiRegionAccessPointPolicy
PutStorageLensConfiguration PutStorageLensConfigurationTagging SubmitMultiRegionAccessPointRoutes UpdateAccessGrantsLocation
UpdateJobPriority UpdateJobStatus UpdateStorageLensGroup`

// actionsByName has every action that a policy may name, in lower case.
var actionsByName = func() map[string]S3Actions {
	all := map[string]S3Actions{}
	for a := range numS3Actions {
		all[strings.ToLower(a.String())] = S3(a)
	}
	for name := range strings.FieldsSeq(foreignActions) {
		all["s3:"+strings.ToLower(name)] = S3Actions{}
	}
	return all
}()

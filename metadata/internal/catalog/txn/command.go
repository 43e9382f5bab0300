package txn

import (
	"github.com/partstore/partstore/metadata/internal/codec"
)

// A Command is one change to the registry. In the log and between nodes it is encoded as follows.
//
//	offset  size  field
//	0       1     command version, 1 to 5; it says which of the next three fields are present
//	1       1     kind
//	2       8     in command versions 2 to 5: the proposer's wall clock, in microseconds since 1970
//	        ...   in command version 3: the Origin
//	        ...   in command versions 4 and 5: whether an Origin follows, that Origin, and the pinned buckets
//	        ...   the fields of the command, in the order in which its Code method visits them
//
// The Origin describes the client request that caused the command. The pinned buckets are those that the request
// was authorized for; the command fails if one of them was deleted and created again. ClockedCommand implements
// command versions 2 to 5. Command versions 2 and 3 need cluster version 7, and command versions 4 and 5 need
// cluster version 8.
//
// Each command also has an Apply method, which catalog.Machine.dispatch calls. Apply is not part of this interface
// because its parameter type varies: each catalog package defines its own Machine type.
//
// A node that reads an unknown command version or kind stops applying the log (see metadata/fsm.go). If it
// guessed, its state would diverge from that of the other nodes.
type Command interface {
	CommandKind() Kind
	Code(*codec.Coder)
}

// Kind identifies the type of an encoded command.
type Kind uint8

// The command versions and kinds are part of the log format and must not change.
const (
	CommandVersion        = 1
	ClockedCommandVersion = 2
	OriginCommandVersion  = 3
	PinnedCommandVersion  = 4
	TrustedCommandVersion = 5 // encoded like command version 4, and also means that ClockedCommand.Trusted is set

	KindCreateBucket    Kind = 1
	KindDeleteBucket    Kind = 2
	KindCreateUpload    Kind = 3
	KindCommitPart      Kind = 4
	KindCompleteUpload  Kind = 5
	KindAbortUpload     Kind = 6
	KindPutObject       Kind = 7
	KindDeleteObject    Kind = 8
	KindStartNode       Kind = 9
	KindCreateGroups    Kind = 10
	KindSetDesiredRoles Kind = 11
	KindTakeDigest      Kind = 12
	KindCopyObject      Kind = 13
	KindAppendObject    Kind = 14

	KindCreateUser    Kind = 32
	KindDeleteUser    Kind = 33
	KindCreateKey     Kind = 34
	KindChangeKey     Kind = 35
	KindDeleteKey     Kind = 36
	KindChangeSetting Kind = 37
	KindBindDomain    Kind = 38
	KindUnbindDomain  Kind = 39
	KindExpireObject  Kind = 40

	KindFreeGarbage   Kind = 64
	KindRecordDurable Kind = 65
	KindRecordEvents  Kind = 66
	KindChangeRepair  Kind = 67

	KindSetDriveState Kind = 80
	KindMoveSlot      Kind = 81
	KindSettleSlot    Kind = 82

	KindCompleteLeaving Kind = 83

	KindWidenPart Kind = 84

	KindMoveSlotOn   Kind = 85
	KindUnsettleSlot Kind = 86

	KindRaiseVersion Kind = 87

	KindResealKeys Kind = 88

	KindAddGroups    Kind = 89
	KindSetClass     Kind = 90
	KindChangeGroups Kind = 91
	KindReencodePart Kind = 92
	KindEndGroups    Kind = 93

	KindCloseClass Kind = 94

	KindCreateBucketWithPolicy Kind = 95

	KindChangeUser     Kind = 96
	KindCreateItem     Kind = 97
	KindChangeItem     Kind = 98
	KindDeleteItem     Kind = 99
	KindDisableRootKey Kind = 100

	KindProvision Kind = 101

	KindConfigureBucket Kind = 102
	KindDeleteVersions  Kind = 103
	KindChangeVersion   Kind = 104
	KindCopyVersion     Kind = 105

	KindSetUserQuota Kind = 107

	KindSetHold Kind = 112

	KindSubscribe    Kind = 120
	KindAdvance      Kind = 121
	KindTrimFeed     Kind = 122
	KindSetFeedFull  Kind = 123
	KindControlFeeds Kind = 124

	KindBeginRestore Kind = 109
	KindStepRestore  Kind = 110
	KindHaltRestore  Kind = 111

	KindStartMigration     Kind = 131
	KindChangeMigration    Kind = 132
	KindIndexStubs         Kind = 133
	KindCancelMigration    Kind = 134
	KindDescribeStub       Kind = 135
	KindFillStub           Kind = 136
	KindFailStub           Kind = 137
	KindDropStub           Kind = 138
	KindCreateHiddenUpload Kind = 139
	KindCatchUp            Kind = 150
	KindConcludeMigration  Kind = 151
	KindReopenMigration    Kind = 175
	KindBeginMerge         Kind = 176
	KindMergeVersion       Kind = 177
	KindRefillVersion      Kind = 178

	KindBuildIndex Kind = 114
	KindClearIndex Kind = 115

	KindSplitGroups Kind = 116

	KindSetReplica   Kind = 140
	KindWriteReplica Kind = 141

	KindReportToReplica Kind = 142
	KindSaveCheckpoint  Kind = 143
	KindRestartConsumer Kind = 144
	KindMarkDamaged     Kind = 145

	KindRecordAudit Kind = 118
	KindRecount     Kind = 119

	KindRecordComparison Kind = 160

	KindSetMaintenance Kind = 170
	KindResizeDrive    Kind = 190

	KindPutParts Kind = 185

	KindEncryptUpload Kind = 232
	KindReplacePart   Kind = 233

	KindCreateUploadWithin Kind = 234

	KindAddDrive Kind = 186

	KindDeleteKMSKey Kind = 195

	KindRestorePart  Kind = 200
	KindRecordBackup Kind = 201

	KindReplaceClusterSettings Kind = 210

	KindExpectBackups   Kind = 215
	KindReportBackupRun Kind = 216

	KindSignOut     Kind = 220
	KindConfirmDate Kind = 240
)

// Limits on the values in commands and in the stored state. Encoding enforces the same limits as decoding. A
// command that was encoded can therefore be decoded on every node, even if a client API fails to check a limit.
const (
	MaxNameSize     = 255  // bytes of a bucket, node or zone name, or user ID
	MaxKeySize      = 4096 // bytes of an object key
	MaxHeaders      = 640
	MaxHeaderBytes  = 40 << 10 // the total size of all header names and values of one object
	OldHeaders      = 128      // OldHeaders and OldHeaderBytes replace MaxHeaders and MaxHeaderBytes below cluster version 8
	OldHeaderBytes  = 16 << 10
	MaxTags         = 10
	MaxTagBytes     = 16 << 10
	MaxDataKeySize  = 255 // bytes of a stored data key below cluster version 9; see sse.MaxDataKey
	MaxSlots        = 255
	MaxDrives       = 1024
	MaxGroups       = 4096
	MaxDesiredRoles = 2 // the number of members whose desired Raft role (voter or non-voter) one command may set

	// UsualCommandSize is below the 512 KiB that the Raft library recommends as the limit for an entry. Only a command with
	// a bucket's rules, which it has twice, exceeds it. That needs cluster version 12.
	UsualCommandSize = 480 << 10
	MaxCommandSize   = 2<<20 + 64<<10
)

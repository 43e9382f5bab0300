package catalog

import (
	"fmt"

	"github.com/partstore/partstore/metadata/internal/codec"
)

// A Command is one change to the registry. On the log and between nodes it is
//
//	offset  size  field
//	0       1     command version: 1; since Version7 2 or 3; since Version8 4
//	1       1     kind
//	2       8     from version 2 on: the proposer's wall clock, microseconds since 1970
//	        ...   in version 3: the Origin
//	        ...   in version 4: whether an Origin follows, that Origin, and the pinned buckets
//	        ...   fields of the kind, in the order its code method visits them
//
// A node that meets a version or a kind it does not know must not guess: it
// would drift from its peers. It stops (see metadata/fsm.go).
type Command interface {
	kind() commandKind
	code(*codec.Coder)
	apply(*Machine) (Result, error)
}

type commandKind uint8

// Kinds and version are part of the log format and must not change.
const (
	commandVersion        = 1
	clockedCommandVersion = 2
	originCommandVersion  = 3
	pinnedCommandVersion  = 4

	kindCreateBucket   commandKind = 1
	kindDeleteBucket   commandKind = 2
	kindCreateUpload   commandKind = 3
	kindCommitPart     commandKind = 4
	kindCompleteUpload commandKind = 5
	kindAbortUpload    commandKind = 6
	kindPutObject      commandKind = 7
	kindDeleteObject   commandKind = 8
	kindStartNode      commandKind = 9
	kindCreateGroups   commandKind = 10
	kindSetWishes      commandKind = 11
	kindTakeDigest     commandKind = 12
	kindCopyObject     commandKind = 13
	kindAppendObject   commandKind = 14

	kindCreateUser    commandKind = 32
	kindDeleteUser    commandKind = 33
	kindCreateKey     commandKind = 34
	kindChangeKey     commandKind = 35
	kindDeleteKey     commandKind = 36
	kindChangeSetting commandKind = 37
	kindBindDomain    commandKind = 38
	kindUnbindDomain  commandKind = 39
	kindExpireObject  commandKind = 40

	kindFreeGarbage   commandKind = 64
	kindRecordDurable commandKind = 65
	kindRecordEvents  commandKind = 66
	kindChangeRepair  commandKind = 67

	kindSetDuty    commandKind = 80
	kindMoveSlot   commandKind = 81
	kindSettleSlot commandKind = 82

	kindCompleteLeaving commandKind = 83

	kindWidenPart commandKind = 84

	kindMoveSlotOn   commandKind = 85
	kindUnsettleSlot commandKind = 86

	kindRaiseVersion commandKind = 87

	kindResealKeys commandKind = 88

	kindAddGroups    commandKind = 89
	kindSetClass     commandKind = 90
	kindChangeGroups commandKind = 91
	kindReencodePart commandKind = 92
	kindEndGroups    commandKind = 93

	kindCloseClass commandKind = 94

	kindCreateBucketWithPolicy commandKind = 95

	kindChangeUser     commandKind = 96
	kindCreateItem     commandKind = 97
	kindChangeItem     commandKind = 98
	kindDeleteItem     commandKind = 99
	kindDisableRootKey commandKind = 100

	kindProvision commandKind = 101

	kindConfigureBucket commandKind = 102
	kindDeleteVersions  commandKind = 103
	kindChangeVersion   commandKind = 104
	kindCopyVersion     commandKind = 105

	kindSetUserQuota commandKind = 107

	kindSetHold commandKind = 112

	kindSubscribe    commandKind = 120
	kindAdvance      commandKind = 121
	kindTrimFeed     commandKind = 122
	kindSetFeedFull  commandKind = 123
	kindControlFeeds commandKind = 124

	kindBeginRestore commandKind = 109
	kindStepRestore  commandKind = 110
	kindHaltRestore  commandKind = 111

	kindStartMigration     commandKind = 131
	kindChangeMigration    commandKind = 132
	kindIndexStubs         commandKind = 133
	kindCancelMigration    commandKind = 134
	kindDescribeStub       commandKind = 135
	kindFillStub           commandKind = 136
	kindFailStub           commandKind = 137
	kindDropStub           commandKind = 138
	kindCreateHiddenUpload commandKind = 139
	kindCatchUp            commandKind = 150
	kindConcludeMigration  commandKind = 151

	kindBuildIndex commandKind = 114
	kindClearIndex commandKind = 115

	kindSplitGroups commandKind = 116

	kindSetReplica   commandKind = 140
	kindWriteReplica commandKind = 141

	kindReportToReplica commandKind = 142
	kindSaveCheckpoint  commandKind = 143
	kindRestartConsumer commandKind = 144
	kindMarkDamaged     commandKind = 145

	kindRecordAudit commandKind = 118
	kindRecount     commandKind = 119

	kindRecordComparison commandKind = 160
)

// kinds is what there is to know of each kind of command.
var kinds = [256]struct {
	empty func() Command // to be decoded; nil: nobody knows the kind

	// since is the version of the cluster from which on such commands may be in the log.
	// Without one they are refused; RaiseVersion is not, as it takes another way.
	since Version

	// grows says that a command adds more to the registry than it takes away. A Complete
	// does not: the part rows stay what they are.
	grows bool

	// mends says that the cluster, or who runs it, may need the command while a node is
	// away. It is answered though no other has it; see metadata/elsewhere.go.
	mends bool
}{
	kindCreateBucket:    {empty: func() Command { return &createBucket{} }, since: Version1, grows: true},
	kindDeleteBucket:    {empty: func() Command { return &deleteBucket{} }, since: Version1},
	kindCreateUpload:    {empty: func() Command { return &createUpload{} }, since: Version1, grows: true},
	kindCommitPart:      {empty: func() Command { return &commitPart{} }, since: Version1, grows: true},
	kindCompleteUpload:  {empty: func() Command { return &completeUpload{byRow: true} }, since: Version1},
	kindCompleteLeaving: {empty: func() Command { return &completeUpload{} }, since: Version1},
	kindAbortUpload:     {empty: func() Command { return &abortUpload{} }, since: Version1},
	kindPutObject:       {empty: func() Command { return &putObject{} }, since: Version1, grows: true},
	kindDeleteObject:    {empty: func() Command { return &deleteObject{} }, since: Version1},
	kindStartNode:       {empty: func() Command { return &startNode{} }, since: Version1, mends: true},
	kindCreateGroups:    {empty: func() Command { return &createGroups{} }, since: Version1, mends: true},
	kindSetWishes:       {empty: func() Command { return &SetWishes{} }, since: Version1, mends: true},
	kindTakeDigest:      {empty: func() Command { return &TakeDigest{} }, since: Version1, mends: true},
	kindCopyObject:      {empty: func() Command { return &copyObject{} }, since: Version1, grows: true},
	kindAppendObject:    {empty: func() Command { return &appendObject{} }, since: Version1, grows: true},
	kindCreateUser:      {empty: func() Command { return &createUser{} }, since: Version1, grows: true, mends: true},
	kindDeleteUser:      {empty: func() Command { return &deleteUser{} }, since: Version1, mends: true},
	kindCreateKey:       {empty: func() Command { return &createKey{} }, since: Version1, grows: true, mends: true},
	kindChangeKey:       {empty: func() Command { return &changeKey{} }, since: Version1, mends: true},
	kindDeleteKey:       {empty: func() Command { return &deleteKey{} }, since: Version1, mends: true},
	kindChangeSetting:   {empty: func() Command { return &changeSetting{} }, since: Version1, grows: true},
	kindBindDomain:      {empty: func() Command { return &bindDomain{} }, since: Version1, grows: true},
	kindUnbindDomain:    {empty: func() Command { return &unbindDomain{} }, since: Version1},
	kindExpireObject:    {empty: func() Command { return &expireObject{} }, since: Version1},
	kindFreeGarbage:     {empty: func() Command { return &freeGarbage{} }, since: Version1, mends: true},
	kindRecordDurable:   {empty: func() Command { return &recordDurable{} }, since: Version1, mends: true},
	kindRecordEvents:    {empty: func() Command { return &recordEvents{} }, since: Version1, mends: true},
	kindChangeRepair:    {empty: func() Command { return &changeRepair{} }, since: Version1, mends: true},
	kindSetDuty:         {empty: func() Command { return &setDuty{} }, since: Version1, mends: true},
	kindMoveSlot:        {empty: func() Command { return &moveSlot{one: true} }, since: Version1, mends: true},
	kindMoveSlotOn:      {empty: func() Command { return &moveSlot{} }, since: Version1, mends: true},
	kindSettleSlot:      {empty: func() Command { return &settleSlot{} }, since: Version1, mends: true},
	kindUnsettleSlot:    {empty: func() Command { return &unsettleSlot{} }, since: Version1, mends: true},
	kindWidenPart:       {empty: func() Command { return &widenPart{} }, since: Version1, grows: true},
	kindResealKeys:      {empty: func() Command { return &resealKeys{} }, since: Version2, mends: true},
	kindAddGroups:       {empty: func() Command { return &addGroups{} }, since: Version3, mends: true},
	kindSetClass:        {empty: func() Command { return &setClass{} }, since: Version3, mends: true},
	kindChangeGroups:    {empty: func() Command { return &changeGroups{} }, since: Version3, mends: true},
	kindReencodePart:    {empty: func() Command { return &reencodePart{} }, since: Version3, grows: true},
	kindEndGroups:       {empty: func() Command { return &endGroups{} }, since: Version3, mends: true},
	kindCloseClass:      {empty: func() Command { return &closeClass{} }, since: Version4, mends: true},
	kindRaiseVersion:    {empty: func() Command { return &RaiseVersion{} }},

	kindCreateBucketWithPolicy: {empty: func() Command { return &createBucketWithPolicy{} }, since: Version7, grows: true},

	// Changes do not count as growth: they may revoke access, which must work in a full registry.
	kindChangeUser:     {empty: func() Command { return &changeUser{} }, since: Version7, mends: true},
	kindCreateItem:     {empty: func() Command { return &createItem{} }, since: Version7, grows: true, mends: true},
	kindChangeItem:     {empty: func() Command { return &changeItem{} }, since: Version7, mends: true},
	kindDeleteItem:     {empty: func() Command { return &deleteItem{} }, since: Version7, mends: true},
	kindDisableRootKey: {empty: func() Command { return &disableRootKey{} }, since: Version7, mends: true},

	// A full registry must not keep showing an outdated result.
	kindRecordComparison: {empty: func() Command { return &recordComparison{} }, since: Version8},

	kindSplitGroups: {empty: func() Command { return &splitGroups{} }, since: Version7, mends: true},

	kindSetReplica:   {empty: func() Command { return &setReplica{} }, since: Version7, mends: true},
	kindWriteReplica: {empty: func() Command { return &writeReplica{} }, since: Version7, grows: true},

	kindReportToReplica: {empty: func() Command { return &reportToReplica{} }, since: Version8},
	kindSaveCheckpoint:  {empty: func() Command { return &saveCheckpoint{} }, since: Version8},
	kindRestartConsumer: {empty: func() Command { return &restartConsumer{} }, since: Version8},
	kindMarkDamaged:     {empty: func() Command { return &markDamaged{} }, since: Version8},

	kindSetUserQuota: {empty: func() Command { return &setUserQuota{} }, since: Version7, mends: true},

	kindProvision: {empty: func() Command { return &provision{} }, since: Version7, grows: true, mends: true},
	kindSetHold:   {empty: func() Command { return &setHold{} }, since: Version7, mends: true},

	// A full registry must still let versions be deleted and locks be extended.
	kindConfigureBucket: {empty: func() Command { return &configureBucket{} }, since: Version7},
	kindDeleteVersions:  {empty: func() Command { return &deleteVersions{} }, since: Version7},
	kindChangeVersion:   {empty: func() Command { return &changeVersion{} }, since: Version7},
	kindCopyVersion:     {empty: func() Command { return &copyObject{SourceID: NullVersion} }, since: Version7, grows: true},

	// A restore closes its bucket, so it must be possible to abort it whenever there is a leader.
	kindBeginRestore: {empty: func() Command { return &beginRestore{} }, since: Version7, grows: true},
	kindStepRestore:  {empty: func() Command { return &stepRestore{} }, since: Version7, grows: true},
	kindHaltRestore:  {empty: func() Command { return &haltRestore{} }, since: Version7, mends: true},

	// A migration closes its bucket too. Reading a stub describes it, which must work in a full registry.
	kindStartMigration:     {empty: func() Command { return &startMigration{} }, since: Version7, grows: true},
	kindChangeMigration:    {empty: func() Command { return &changeMigration{} }, since: Version7, mends: true},
	kindIndexStubs:         {empty: func() Command { return &indexStubs{} }, since: Version7, grows: true},
	kindCancelMigration:    {empty: func() Command { return &cancelMigration{} }, since: Version7, mends: true},
	kindDescribeStub:       {empty: func() Command { return &describeStub{} }, since: Version7},
	kindFillStub:           {empty: func() Command { return &fillStub{} }, since: Version7, grows: true},
	kindFailStub:           {empty: func() Command { return &failStub{} }, since: Version7},
	kindDropStub:           {empty: func() Command { return &dropStub{} }, since: Version7},
	kindCreateHiddenUpload: {empty: func() Command { return &createHiddenUpload{} }, since: Version7, grows: true},
	kindCatchUp:            {empty: func() Command { return &catchUp{} }, since: Version8, grows: true},
	kindConcludeMigration:  {empty: func() Command { return &concludeMigration{} }, since: Version8, mends: true},

	// A full registry must still let feeds drain.
	kindSubscribe:    {empty: func() Command { return &subscribe{} }, since: Version7, grows: true},
	kindAdvance:      {empty: func() Command { return &advance{} }, since: Version7},
	kindTrimFeed:     {empty: func() Command { return &trimFeed{} }, since: Version7},
	kindSetFeedFull:  {empty: func() Command { return &setFeedFull{} }, since: Version7},
	kindControlFeeds: {empty: func() Command { return &controlFeeds{} }, since: Version7, mends: true},

	// A damaged index stops garbage collection, so a full registry must be able to clear it.
	kindBuildIndex: {empty: func() Command { return &buildIndex{} }, since: Version7, grows: true, mends: true},
	kindClearIndex: {empty: func() Command { return &clearIndex{} }, since: Version7, mends: true},

	kindRecordAudit: {empty: func() Command { return &recordAudit{} }, since: Version7, mends: true},
	kindRecount:     {empty: func() Command { return &correctCount{} }, since: Version7, mends: true},
}

// since is never for a kind that nobody gave a version.
func (k commandKind) since() Version {
	if v := kinds[k].since; v != 0 {
		return v
	}
	return never
}

// Grows reports whether an encoded command adds to the registry.
func (p Proposal) Grows() bool {
	return len(p.Command) >= 2 && kinds[p.Command[1]].grows && !p.onlyRemoves()
}

// onlyRemoves reports whether a command of a kind that usually grows deletes a setting, or a version
// of a replica.
func (p Proposal) onlyRemoves() bool {
	if kind := commandKind(p.Command[1]); kind != kindChangeSetting && kind != kindSubscribe && kind != kindWriteReplica {
		return false
	}
	cmd, _, _ := DecodeCommand(p.Command)
	if x, ok := cmd.(*clocked); ok {
		cmd = x.Command
	}
	switch x := cmd.(type) {
	case *changeSetting:
		return len(x.Document) == 0
	case *subscribe:
		return len(x.Document) == 0
	case *writeReplica:
		return x.Op == ReplicaDelete
	}
	return false
}

// Mends reports whether an encoded command is answered in one copy, too.
func (p Proposal) Mends() bool { return len(p.Command) >= 2 && kinds[p.Command[1]].mends }

// Proposal is an encoded command that may get into the log.
type Proposal struct {
	Command []byte
	Needs   Version // that the cluster must have
}

// EncodeCommand returns the command's bytes. Values that no node would accept
// are refused here, with ErrInvalid.
func EncodeCommand(cmd Command) (Proposal, error) {
	c := &codec.Coder{Buf: []byte{commandVersion, byte(cmd.kind())}, Needs: uint8(cmd.kind().since())}
	if x, ok := cmd.(*clocked); ok {
		c.Buf[0] = x.version()
	}
	cmd.code(c)
	if c.Err == nil && len(c.Buf) > MaxCommandSize {
		c.Fail("command of %d bytes", len(c.Buf))
	}
	if c.Err != nil {
		return Proposal{}, fmt.Errorf("%w: %w", ErrInvalid, c.Err)
	}
	return Proposal{c.Buf, Version(c.Needs)}, nil
}

// DecodeCommand also returns the version that the command needs.
func DecodeCommand(b []byte) (Command, Version, error) {
	if len(b) < 2 || len(b) > MaxCommandSize {
		return nil, never, fmt.Errorf("%w: command of %d bytes", codec.ErrMalformed, len(b))
	}
	if b[0] < commandVersion || b[0] > pinnedCommandVersion {
		return nil, never, fmt.Errorf("%w: command version %d; this binary reads up to %d", codec.ErrMalformed, b[0], pinnedCommandVersion)
	}
	empty := kinds[b[1]].empty
	if empty == nil {
		return nil, never, fmt.Errorf("%w: command kind %d is unknown", codec.ErrMalformed, b[1])
	}
	cmd := empty()
	switch b[0] {
	case clockedCommandVersion:
		cmd = &clocked{Command: cmd}
	case originCommandVersion:
		cmd = &clocked{Command: cmd, origin: &Origin{}}
	case pinnedCommandVersion:
		cmd = &clocked{Command: cmd, pinned: true}
	}
	c := &codec.Coder{Buf: b[2:], Decoding: true, Needs: uint8(cmd.kind().since())}
	if err := c.DecodeAll(cmd.code); err != nil {
		return nil, never, fmt.Errorf("command kind %d: %w", b[1], err)
	}
	return cmd, Version(c.Needs), nil
}

// Bounds of what a coder accepts. They keep a command decodable by everybody,
// whatever the protocol layer above allows.
const (
	maxNameSize    = 255  // bytes of a bucket, node or zone name, or user ID
	maxKeySize     = 4096 // bytes of an object key
	maxHeaders     = 640
	maxHeaderBytes = 40 << 10 // of all names and values of one object
	oldHeaders     = 128      // these two are the limits below Version8
	oldHeaderBytes = 16 << 10
	maxTags        = 10
	maxTagBytes    = 16 << 10
	maxDataKeySize = 255 // bytes, sealed
	maxSlots       = 255
	maxStores      = 1024
	maxGroups      = 4096
	maxWishes      = 2         // in one command
	MaxCommandSize = 480 << 10 // below Raft's advice of 512 KiB for an entry
)

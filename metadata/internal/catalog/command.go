package catalog

import (
	"cmp"
	"fmt"

	"github.com/partstore/partstore/metadata/internal/catalog/access"
	"github.com/partstore/partstore/metadata/internal/catalog/feeds"
	"github.com/partstore/partstore/metadata/internal/catalog/maintenance"
	"github.com/partstore/partstore/metadata/internal/catalog/objects"
	"github.com/partstore/partstore/metadata/internal/catalog/topology"
	"github.com/partstore/partstore/metadata/internal/catalog/transfer"
	"github.com/partstore/partstore/metadata/internal/catalog/txn"
	"github.com/partstore/partstore/metadata/internal/catalog/verify"
	"github.com/partstore/partstore/metadata/internal/codec"
)

// kinds is what there is to know of each kind of command.
var kinds = [256]struct {
	empty func() txn.Command // to be decoded; nil: nobody knows the kind

	// since is the version of the cluster from which on such commands may be in the log.
	// Without one they are refused; RaiseVersion is not, as it takes another way.
	since txn.Version

	// grows says that a command adds more to the registry than it takes away. A Complete
	// does not: the part rows stay what they are.
	grows bool

	// mends says that the cluster, or who runs it, may need the command while a node is
	// away. It is answered though no other has it; see metadata/secondcopy.go.
	mends bool
}{
	txn.KindCreateBucket:    {empty: func() txn.Command { return &objects.CreateBucket{} }, since: txn.Version1, grows: true},
	txn.KindDeleteBucket:    {empty: func() txn.Command { return &deleteBucket{} }, since: txn.Version1},
	txn.KindCreateUpload:    {empty: func() txn.Command { return &objects.CreateUpload{} }, since: txn.Version1, grows: true},
	txn.KindCommitPart:      {empty: func() txn.Command { return &objects.CommitPart{} }, since: txn.Version1, grows: true},
	txn.KindCompleteUpload:  {empty: func() txn.Command { return &objects.CompleteUploadCommand{ByRow: true} }, since: txn.Version1},
	txn.KindCompleteLeaving: {empty: func() txn.Command { return &objects.CompleteUploadCommand{} }, since: txn.Version1},
	txn.KindAbortUpload:     {empty: func() txn.Command { return &objects.AbortUpload{} }, since: txn.Version1},
	txn.KindPutObject:       {empty: func() txn.Command { return &objects.PutObjectCommand{} }, since: txn.Version1, grows: true},
	txn.KindDeleteObject:    {empty: func() txn.Command { return &objects.DeleteObject{} }, since: txn.Version1},
	txn.KindStartNode:       {empty: func() txn.Command { return &topology.StartNodeCommand{} }, since: txn.Version1, mends: true},
	txn.KindCreateGroups:    {empty: func() txn.Command { return &topology.CreateGroups{} }, since: txn.Version1, mends: true},
	txn.KindSetWishes:       {empty: func() txn.Command { return &topology.SetWishes{} }, since: txn.Version1, mends: true},
	txn.KindTakeDigest:      {empty: func() txn.Command { return &TakeDigest{} }, since: txn.Version1, mends: true},
	txn.KindCopyObject:      {empty: func() txn.Command { return &objects.CopyObjectCommand{} }, since: txn.Version1, grows: true},
	txn.KindAppendObject:    {empty: func() txn.Command { return &objects.AppendObjectCommand{} }, since: txn.Version1, grows: true},
	txn.KindCreateUser:      {empty: func() txn.Command { return &access.CreateUser{} }, since: txn.Version1, grows: true, mends: true},
	txn.KindDeleteUser:      {empty: func() txn.Command { return &deleteUser{} }, since: txn.Version1, mends: true},
	txn.KindCreateKey:       {empty: func() txn.Command { return &access.CreateKey{} }, since: txn.Version1, grows: true, mends: true},
	txn.KindChangeKey:       {empty: func() txn.Command { return &access.ChangeKey{} }, since: txn.Version1, mends: true},
	txn.KindDeleteKey:       {empty: func() txn.Command { return &access.DeleteKey{} }, since: txn.Version1, mends: true},
	txn.KindChangeSetting:   {empty: func() txn.Command { return &feeds.ChangeSetting{} }, since: txn.Version1, grows: true},
	txn.KindBindDomain:      {empty: func() txn.Command { return &objects.BindDomain{} }, since: txn.Version1, grows: true},
	txn.KindUnbindDomain:    {empty: func() txn.Command { return &objects.UnbindDomain{} }, since: txn.Version1},
	txn.KindExpireObject:    {empty: func() txn.Command { return &objects.ExpireObject{} }, since: txn.Version1},
	txn.KindFreeGarbage:     {empty: func() txn.Command { return &objects.FreeGarbage{} }, since: txn.Version1, mends: true},
	txn.KindRecordDurable:   {empty: func() txn.Command { return &maintenance.RecordDurable{} }, since: txn.Version1, mends: true},
	txn.KindRecordEvents:    {empty: func() txn.Command { return &topology.RecordEvents{} }, since: txn.Version1, mends: true},
	txn.KindChangeRepair:    {empty: func() txn.Command { return &topology.ChangeRepair{} }, since: txn.Version1, mends: true},
	txn.KindSetDuty:         {empty: func() txn.Command { return &topology.SetDuty{} }, since: txn.Version1, mends: true},
	txn.KindMoveSlot:        {empty: func() txn.Command { return &topology.MoveSlotCommand{One: true} }, since: txn.Version1, mends: true},
	txn.KindMoveSlotOn:      {empty: func() txn.Command { return &topology.MoveSlotCommand{} }, since: txn.Version1, mends: true},
	txn.KindSettleSlot:      {empty: func() txn.Command { return &topology.SettleSlot{} }, since: txn.Version1, mends: true},
	txn.KindUnsettleSlot:    {empty: func() txn.Command { return &topology.UnsettleSlot{} }, since: txn.Version1, mends: true},
	txn.KindWidenPart:       {empty: func() txn.Command { return &maintenance.WidenPart{} }, since: txn.Version1, grows: true},
	txn.KindResealKeys:      {empty: func() txn.Command { return &objects.ResealKeys{} }, since: txn.Version2, mends: true},
	txn.KindAddGroups:       {empty: func() txn.Command { return &topology.AddGroups{} }, since: txn.Version3, mends: true},
	txn.KindSetClass:        {empty: func() txn.Command { return &topology.SetClass{} }, since: txn.Version3, mends: true},
	txn.KindChangeGroups:    {empty: func() txn.Command { return &topology.ChangeGroups{} }, since: txn.Version3, mends: true},
	txn.KindReencodePart:    {empty: func() txn.Command { return &maintenance.ReencodePart{} }, since: txn.Version3, grows: true},
	txn.KindEndGroups:       {empty: func() txn.Command { return &maintenance.EndGroups{} }, since: txn.Version3, mends: true},
	txn.KindCloseClass:      {empty: func() txn.Command { return &maintenance.CloseClass{} }, since: txn.Version4, mends: true},
	txn.KindRaiseVersion:    {empty: func() txn.Command { return &RaiseVersion{} }},

	txn.KindCreateBucketWithPolicy: {empty: func() txn.Command { return &createBucketWithPolicy{} }, since: txn.Version7, grows: true},

	// Changes do not count as growth: they may revoke access, which must work in a full registry.
	txn.KindChangeUser:     {empty: func() txn.Command { return &access.ChangeUser{} }, since: txn.Version7, mends: true},
	txn.KindCreateItem:     {empty: func() txn.Command { return &access.CreateItem{} }, since: txn.Version7, grows: true, mends: true},
	txn.KindChangeItem:     {empty: func() txn.Command { return &access.ChangeItem{} }, since: txn.Version7, mends: true},
	txn.KindDeleteItem:     {empty: func() txn.Command { return &access.DeleteItem{} }, since: txn.Version7, mends: true},
	txn.KindDisableRootKey: {empty: func() txn.Command { return &access.DisableRootKey{} }, since: txn.Version7, mends: true},

	// A full registry must not keep showing an outdated result.
	txn.KindRecordComparison: {empty: func() txn.Command { return &transfer.RecordComparison{} }, since: txn.Version8},

	txn.KindSplitGroups: {empty: func() txn.Command { return &topology.SplitGroups{} }, since: txn.Version7, mends: true},

	txn.KindSetMaintenance: {empty: func() txn.Command { return &topology.SetMaintenance{} }, since: txn.Version9, mends: true},
	txn.KindResizeStore:    {empty: func() txn.Command { return &topology.ResizeStore{} }, since: txn.Version9, mends: true},

	txn.KindAddStore: {empty: func() txn.Command { return &topology.AddStore{} }, since: txn.Version9, mends: true},

	txn.KindPutParts: {empty: func() txn.Command { return &objects.PutPartsCommand{} }, since: txn.Version9, grows: true},

	txn.KindSetReplica:   {empty: func() txn.Command { return &transfer.SetReplica{} }, since: txn.Version7, mends: true},
	txn.KindWriteReplica: {empty: func() txn.Command { return &transfer.WriteReplica{} }, since: txn.Version7, grows: true},

	txn.KindReportToReplica: {empty: func() txn.Command { return &transfer.ReportToReplica{} }, since: txn.Version8},
	txn.KindSaveCheckpoint:  {empty: func() txn.Command { return &transfer.SaveCheckpoint{} }, since: txn.Version8},
	txn.KindRestartConsumer: {empty: func() txn.Command { return &feeds.RestartConsumer{} }, since: txn.Version8},
	txn.KindMarkDamaged:     {empty: func() txn.Command { return &transfer.MarkDamaged{} }, since: txn.Version8},

	txn.KindSetUserQuota: {empty: func() txn.Command { return &objects.SetUserQuota{} }, since: txn.Version7, mends: true},

	txn.KindProvision: {empty: func() txn.Command { return &provision{} }, since: txn.Version7, grows: true, mends: true},
	txn.KindSetHold:   {empty: func() txn.Command { return &objects.SetHold{} }, since: txn.Version7, mends: true},

	// A full registry must still let versions be deleted and locks be extended.
	txn.KindConfigureBucket: {empty: func() txn.Command { return &objects.ConfigureBucket{} }, since: txn.Version7},
	txn.KindDeleteVersions:  {empty: func() txn.Command { return &objects.DeleteVersions{} }, since: txn.Version7},
	txn.KindChangeVersion:   {empty: func() txn.Command { return &objects.ChangeVersion{} }, since: txn.Version7},
	txn.KindCopyVersion:     {empty: func() txn.Command { return &objects.CopyObjectCommand{SourceID: objects.NullVersion} }, since: txn.Version7, grows: true},

	// A restore closes its bucket, so it must be possible to abort it whenever there is a leader.
	txn.KindBeginRestore: {empty: func() txn.Command { return &transfer.BeginRestore{} }, since: txn.Version7, grows: true},
	txn.KindStepRestore:  {empty: func() txn.Command { return &transfer.StepRestore{} }, since: txn.Version7, grows: true},
	txn.KindHaltRestore:  {empty: func() txn.Command { return &transfer.HaltRestore{} }, since: txn.Version7, mends: true},

	// A migration closes its bucket too. Reading a stub describes it, which must work in a full registry.
	txn.KindStartMigration:     {empty: func() txn.Command { return &transfer.StartMigration{} }, since: txn.Version7, grows: true},
	txn.KindChangeMigration:    {empty: func() txn.Command { return &transfer.ChangeMigration{} }, since: txn.Version7, mends: true},
	txn.KindIndexStubs:         {empty: func() txn.Command { return &transfer.IndexStubs{} }, since: txn.Version7, grows: true},
	txn.KindCancelMigration:    {empty: func() txn.Command { return &transfer.CancelMigration{} }, since: txn.Version7, mends: true},
	txn.KindDescribeStub:       {empty: func() txn.Command { return &transfer.DescribeStub{} }, since: txn.Version7},
	txn.KindFillStub:           {empty: func() txn.Command { return &transfer.FillStub{} }, since: txn.Version7, grows: true},
	txn.KindFailStub:           {empty: func() txn.Command { return &transfer.FailStub{} }, since: txn.Version7},
	txn.KindDropStub:           {empty: func() txn.Command { return &transfer.DropStub{} }, since: txn.Version7},
	txn.KindCreateHiddenUpload: {empty: func() txn.Command { return &objects.CreateHiddenUpload{} }, since: txn.Version7, grows: true},
	txn.KindCatchUp:            {empty: func() txn.Command { return &transfer.CatchUp{} }, since: txn.Version8, grows: true},
	txn.KindConcludeMigration:  {empty: func() txn.Command { return &transfer.ConcludeMigration{} }, since: txn.Version8, mends: true},
	txn.KindReopenMigration:    {empty: func() txn.Command { return &transfer.ReopenMigration{} }, since: txn.Version9, grows: true},

	// A full registry must still let feeds drain.
	txn.KindSubscribe:    {empty: func() txn.Command { return &feeds.Subscribe{} }, since: txn.Version7, grows: true},
	txn.KindAdvance:      {empty: func() txn.Command { return &feeds.AdvanceCommand{} }, since: txn.Version7},
	txn.KindTrimFeed:     {empty: func() txn.Command { return &feeds.TrimFeed{} }, since: txn.Version7},
	txn.KindSetFeedFull:  {empty: func() txn.Command { return &feeds.SetFeedFull{} }, since: txn.Version7},
	txn.KindControlFeeds: {empty: func() txn.Command { return &feeds.ControlFeeds{} }, since: txn.Version7, mends: true},

	// A damaged index stops garbage collection, so a full registry must be able to clear it.
	txn.KindBuildIndex: {empty: func() txn.Command { return &maintenance.BuildIndex{} }, since: txn.Version7, grows: true, mends: true},
	txn.KindClearIndex: {empty: func() txn.Command { return &maintenance.ClearIndex{} }, since: txn.Version7, mends: true},

	txn.KindRecordAudit: {empty: func() txn.Command { return &maintenance.RecordAudit{} }, since: txn.Version7, mends: true},
	txn.KindRecount:     {empty: func() txn.Command { return &verify.CorrectCount{} }, since: txn.Version7, mends: true},
}

// kindSince is never for a kind that nobody gave a version.
func kindSince(k txn.Kind) txn.Version {
	return cmp.Or(kinds[k].since, txn.Never)
}

// Grows reports whether an encoded command adds to the registry.
func (p Proposal) Grows() bool {
	return len(p.Command) >= 2 && kinds[p.Command[1]].grows && !p.onlyRemoves()
}

// onlyRemoves reports whether a command of a kind that usually grows deletes a setting, or a version
// of a replica.
func (p Proposal) onlyRemoves() bool {
	if kind := txn.Kind(p.Command[1]); kind != txn.KindChangeSetting && kind != txn.KindSubscribe && kind != txn.KindWriteReplica {
		return false
	}
	cmd, _, _ := DecodeCommand(p.Command)
	if x, ok := cmd.(*txn.ClockedCommand); ok {
		cmd = x.Command
	}
	switch x := cmd.(type) {
	case *feeds.ChangeSetting:
		return len(x.Document) == 0
	case *feeds.Subscribe:
		return len(x.Document) == 0
	case *transfer.WriteReplica:
		return x.Op == transfer.ReplicaDelete
	}
	return false
}

// Mends reports whether an encoded command is answered in one copy, too.
func (p Proposal) Mends() bool { return len(p.Command) >= 2 && kinds[p.Command[1]].mends }

// Proposal is an encoded command that may get into the log.
type Proposal struct {
	Command []byte
	Needs   txn.Version // that the cluster must have
}

// EncodeCommand returns the command's bytes. Values that no node would accept
// are refused here, with ErrInvalid.
func EncodeCommand(cmd txn.Command) (Proposal, error) {
	c := &codec.Coder{Buf: []byte{txn.CommandVersion, byte(cmd.CommandKind())}, Needs: uint8(kindSince(cmd.CommandKind()))}
	if x, ok := cmd.(*txn.ClockedCommand); ok {
		c.Buf[0] = x.Version()
	}
	cmd.Code(c)
	if c.Err == nil && len(c.Buf) > txn.MaxCommandSize {
		c.Fail("command of %d bytes", len(c.Buf))
	}
	if c.Err != nil {
		return Proposal{}, fmt.Errorf("%w: %w", txn.ErrInvalid, c.Err)
	}
	return Proposal{c.Buf, txn.Version(c.Needs)}, nil
}

// DecodeCommand also returns the version that the command needs.
func DecodeCommand(b []byte) (txn.Command, txn.Version, error) {
	if len(b) < 2 || len(b) > txn.MaxCommandSize {
		return nil, txn.Never, fmt.Errorf("%w: command of %d bytes", codec.ErrMalformed, len(b))
	}
	if b[0] < txn.CommandVersion || b[0] > txn.TrustedCommandVersion {
		return nil, txn.Never, fmt.Errorf("%w: command version %d; this binary reads up to %d", codec.ErrMalformed, b[0], txn.TrustedCommandVersion)
	}
	empty := kinds[b[1]].empty
	if empty == nil {
		return nil, txn.Never, fmt.Errorf("%w: command kind %d is unknown", codec.ErrMalformed, b[1])
	}
	cmd := empty()
	switch b[0] {
	case txn.ClockedCommandVersion:
		cmd = &txn.ClockedCommand{Command: cmd}
	case txn.OriginCommandVersion:
		cmd = &txn.ClockedCommand{Command: cmd, Origin: &txn.Origin{}}
	case txn.PinnedCommandVersion:
		cmd = &txn.ClockedCommand{Command: cmd, Pinned: true}
	case txn.TrustedCommandVersion:
		cmd = &txn.ClockedCommand{Command: cmd, Pinned: true, Trusted: true}
	}
	c := &codec.Coder{Buf: b[2:], Decoding: true, Needs: uint8(kindSince(cmd.CommandKind()))}
	if err := c.DecodeAll(cmd.Code); err != nil {
		return nil, txn.Never, fmt.Errorf("command kind %d: %w", b[1], err)
	}
	return cmd, txn.Version(c.Needs), nil
}

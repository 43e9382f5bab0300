package catalog

import (
	"cmp"
	"fmt"
	"slices"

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

// kinds lists the properties of each kind of command, indexed by txn.Kind.
var kinds = [256]struct {
	empty func() txn.Command // returns a command to decode into; nil if the kind is unknown

	// The field `since` is the lowest cluster version at which the command may be written to the log. If it is
	// zero, the version check refuses the command at every cluster version. It is zero for RaiseVersion on
	// purpose: only the leader may propose that command, and the leader bypasses the check.
	since txn.Version

	// grows is true if the command adds more data to the registry than it removes. Such a command is refused while
	// the registry is full (low on disk space). It is false for CompleteUpload, because the new object reuses the
	// upload's part records.
	grows bool

	// allowOneCopy is true if the cluster or an operator may need the command while a node is offline. In a
	// cluster with a single voter and other members, a command is normally acknowledged only after a second node
	// has stored it. These commands are acknowledged even if no second node is available.
	allowOneCopy bool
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
	txn.KindStartNode:       {empty: func() txn.Command { return &topology.StartNodeCommand{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindCreateGroups:    {empty: func() txn.Command { return &topology.CreateGroups{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindSetDesiredRoles: {empty: func() txn.Command { return &topology.SetDesiredRoles{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindTakeDigest:      {empty: func() txn.Command { return &TakeDigest{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindCopyObject:      {empty: func() txn.Command { return &objects.CopyObjectCommand{} }, since: txn.Version1, grows: true},
	txn.KindAppendObject:    {empty: func() txn.Command { return &objects.AppendObjectCommand{} }, since: txn.Version1, grows: true},
	txn.KindCreateUser:      {empty: func() txn.Command { return &access.CreateUser{} }, since: txn.Version1, grows: true, allowOneCopy: true},
	txn.KindDeleteUser:      {empty: func() txn.Command { return &deleteUser{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindCreateKey:       {empty: func() txn.Command { return &access.CreateKey{} }, since: txn.Version1, grows: true, allowOneCopy: true},
	txn.KindChangeKey:       {empty: func() txn.Command { return &access.ChangeKey{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindDeleteKey:       {empty: func() txn.Command { return &access.DeleteKey{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindChangeSetting:   {empty: func() txn.Command { return &feeds.ChangeSetting{} }, since: txn.Version1, grows: true},
	txn.KindBindDomain:      {empty: func() txn.Command { return &objects.BindDomain{} }, since: txn.Version1, grows: true},
	txn.KindUnbindDomain:    {empty: func() txn.Command { return &objects.UnbindDomain{} }, since: txn.Version1},
	txn.KindExpireObject:    {empty: func() txn.Command { return &objects.ExpireObject{} }, since: txn.Version1},
	txn.KindFreeGarbage:     {empty: func() txn.Command { return &objects.FreeGarbage{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindRecordDurable:   {empty: func() txn.Command { return &maintenance.RecordDurable{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindRecordEvents:    {empty: func() txn.Command { return &topology.RecordEvents{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindChangeRepair:    {empty: func() txn.Command { return &topology.ChangeRepair{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindSetDriveState:   {empty: func() txn.Command { return &topology.SetDriveState{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindMoveSlot:        {empty: func() txn.Command { return &topology.MoveSlotCommand{One: true} }, since: txn.Version1, allowOneCopy: true},
	txn.KindMoveSlotOn:      {empty: func() txn.Command { return &topology.MoveSlotCommand{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindSettleSlot:      {empty: func() txn.Command { return &topology.SettleSlot{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindUnsettleSlot:    {empty: func() txn.Command { return &topology.UnsettleSlot{} }, since: txn.Version1, allowOneCopy: true},
	txn.KindWidenPart:       {empty: func() txn.Command { return &maintenance.WidenPart{} }, since: txn.Version1, grows: true},
	txn.KindResealKeys:      {empty: func() txn.Command { return &objects.ResealKeys{} }, since: txn.Version2, allowOneCopy: true},
	txn.KindAddGroups:       {empty: func() txn.Command { return &topology.AddGroups{} }, since: txn.Version3, allowOneCopy: true},
	txn.KindSetClass:        {empty: func() txn.Command { return &topology.SetClass{} }, since: txn.Version3, allowOneCopy: true},
	txn.KindChangeGroups:    {empty: func() txn.Command { return &topology.ChangeGroups{} }, since: txn.Version3, allowOneCopy: true},
	txn.KindReencodePart:    {empty: func() txn.Command { return &maintenance.ReencodePart{} }, since: txn.Version3, grows: true},
	txn.KindEndGroups:       {empty: func() txn.Command { return &maintenance.EndGroups{} }, since: txn.Version3, allowOneCopy: true},
	txn.KindCloseClass:      {empty: func() txn.Command { return &maintenance.CloseClass{} }, since: txn.Version4, allowOneCopy: true},
	txn.KindRaiseVersion:    {empty: func() txn.Command { return &RaiseVersion{} }},

	txn.KindCreateBucketWithPolicy: {empty: func() txn.Command { return &createBucketWithPolicy{} }, since: txn.Version7, grows: true},

	// Changes to users and policies do not set `grows`. They may revoke access, which must be possible even in a
	// full registry.
	txn.KindChangeUser:     {empty: func() txn.Command { return &access.ChangeUser{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindCreateItem:     {empty: func() txn.Command { return &access.CreateItem{} }, since: txn.Version7, grows: true, allowOneCopy: true},
	txn.KindChangeItem:     {empty: func() txn.Command { return &access.ChangeItem{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindDeleteItem:     {empty: func() txn.Command { return &access.DeleteItem{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindDisableRootKey: {empty: func() txn.Command { return &access.DisableRootKey{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindSignOut:        {empty: func() txn.Command { return &access.SignOut{} }, since: txn.Version12, allowOneCopy: true},

	// RecordComparison stores the result of comparing a bucket with its copy elsewhere. It does not set `grows`,
	// so that a full registry can still replace an outdated result.
	txn.KindRecordComparison: {empty: func() txn.Command { return &transfer.RecordComparison{} }, since: txn.Version8},

	txn.KindSplitGroups: {empty: func() txn.Command { return &topology.SplitGroups{} }, since: txn.Version7, allowOneCopy: true},

	txn.KindSetMaintenance: {empty: func() txn.Command { return &topology.SetMaintenance{} }, since: txn.Version9, allowOneCopy: true},
	txn.KindResizeDrive:    {empty: func() txn.Command { return &topology.ResizeDrive{} }, since: txn.Version9, allowOneCopy: true},

	txn.KindAddDrive: {empty: func() txn.Command { return &topology.AddDrive{} }, since: txn.Version9, allowOneCopy: true},

	txn.KindDeleteKMSKey: {empty: func() txn.Command { return &objects.DeleteKMSKey{} }, since: txn.Version9, allowOneCopy: true},

	txn.KindPutParts: {empty: func() txn.Command { return &objects.PutPartsCommand{} }, since: txn.Version9, grows: true},

	txn.KindSetReplica:   {empty: func() txn.Command { return &transfer.SetReplica{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindWriteReplica: {empty: func() txn.Command { return &transfer.WriteReplica{} }, since: txn.Version7, grows: true},

	txn.KindReportToReplica: {empty: func() txn.Command { return &transfer.ReportToReplica{} }, since: txn.Version8},
	txn.KindSaveCheckpoint:  {empty: func() txn.Command { return &transfer.SaveCheckpoint{} }, since: txn.Version8},
	txn.KindRestartConsumer: {empty: func() txn.Command { return &feeds.RestartConsumer{} }, since: txn.Version8},
	txn.KindMarkDamaged:     {empty: func() txn.Command { return &transfer.MarkDamaged{} }, since: txn.Version8},

	txn.KindSetUserQuota: {empty: func() txn.Command { return &objects.SetUserQuota{} }, since: txn.Version7, allowOneCopy: true},

	txn.KindProvision: {empty: func() txn.Command { return &provision{} }, since: txn.Version7, grows: true, allowOneCopy: true},
	txn.KindSetHold:   {empty: func() txn.Command { return &objects.SetHold{} }, since: txn.Version7, allowOneCopy: true},

	// The next three commands do not set `grows`, because it must be possible to delete object versions and to
	// extend object locks even in a full registry.
	txn.KindConfigureBucket: {empty: func() txn.Command { return &objects.ConfigureBucket{} }, since: txn.Version7},
	txn.KindDeleteVersions:  {empty: func() txn.Command { return &objects.DeleteVersions{} }, since: txn.Version7},
	txn.KindChangeVersion:   {empty: func() txn.Command { return &objects.ChangeVersion{} }, since: txn.Version7},
	txn.KindCopyVersion:     {empty: func() txn.Command { return &objects.CopyObjectCommand{SourceID: objects.NullVersion} }, since: txn.Version7, grows: true},

	// Clients cannot use a bucket during a point-in-time restore, so it must be possible to abort the restore
	// whenever there is a leader. HaltRestore therefore sets allowOneCopy and does not set `grows`.
	txn.KindBeginRestore: {empty: func() txn.Command { return &transfer.BeginRestore{} }, since: txn.Version7, grows: true},
	txn.KindStepRestore:  {empty: func() txn.Command { return &transfer.StepRestore{} }, since: txn.Version7, grows: true},
	txn.KindHaltRestore:  {empty: func() txn.Command { return &transfer.HaltRestore{} }, since: txn.Version7, allowOneCopy: true},

	// Clients cannot use a bucket while a migration writes its stubs, so it must be possible to cancel the
	// migration whenever there is a leader. CancelMigration therefore sets allowOneCopy and does not set `grows`.
	// DescribeStub does not set `grows` either: it runs when a client reads an object whose data is not copied
	// yet, and reads must work in a full registry.
	txn.KindStartMigration:     {empty: func() txn.Command { return &transfer.StartMigration{} }, since: txn.Version7, grows: true},
	txn.KindChangeMigration:    {empty: func() txn.Command { return &transfer.ChangeMigration{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindIndexStubs:         {empty: func() txn.Command { return &transfer.IndexStubs{} }, since: txn.Version7, grows: true},
	txn.KindCancelMigration:    {empty: func() txn.Command { return &transfer.CancelMigration{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindDescribeStub:       {empty: func() txn.Command { return &transfer.DescribeStub{} }, since: txn.Version7},
	txn.KindFillStub:           {empty: func() txn.Command { return &transfer.FillStub{} }, since: txn.Version7, grows: true},
	txn.KindFailStub:           {empty: func() txn.Command { return &transfer.FailStub{} }, since: txn.Version7},
	txn.KindDropStub:           {empty: func() txn.Command { return &transfer.DropStub{} }, since: txn.Version7},
	txn.KindCreateHiddenUpload: {empty: func() txn.Command { return &objects.CreateHiddenUpload{} }, since: txn.Version7, grows: true},
	txn.KindCatchUp:            {empty: func() txn.Command { return &transfer.CatchUp{} }, since: txn.Version8, grows: true},
	txn.KindConcludeMigration:  {empty: func() txn.Command { return &transfer.ConcludeMigration{} }, since: txn.Version8, allowOneCopy: true},
	txn.KindReopenMigration:    {empty: func() txn.Command { return &transfer.ReopenMigration{} }, since: txn.Version9, grows: true},
	txn.KindBeginMerge:         {empty: func() txn.Command { return &transfer.BeginMerge{} }, since: txn.Version10, grows: true},
	txn.KindMergeVersion:       {empty: func() txn.Command { return &transfer.MergeVersion{} }, since: txn.Version10, grows: true},
	txn.KindRefillVersion:      {empty: func() txn.Command { return &transfer.RefillVersion{} }, since: txn.Version10, grows: true},

	// The consumers of change feeds must still be able to record their progress in a full registry.
	txn.KindSubscribe:    {empty: func() txn.Command { return &feeds.Subscribe{} }, since: txn.Version7, grows: true},
	txn.KindAdvance:      {empty: func() txn.Command { return &feeds.AdvanceCommand{} }, since: txn.Version7},
	txn.KindTrimFeed:     {empty: func() txn.Command { return &feeds.TrimFeed{} }, since: txn.Version7},
	txn.KindSetFeedFull:  {empty: func() txn.Command { return &feeds.SetFeedFull{} }, since: txn.Version7},
	txn.KindControlFeeds: {empty: func() txn.Command { return &feeds.ControlFeeds{} }, since: txn.Version7, allowOneCopy: true},

	// Garbage collection stops while the secondary index is damaged. ClearIndex deletes the damaged index, so it
	// must work even in a full registry.
	txn.KindBuildIndex: {empty: func() txn.Command { return &maintenance.BuildIndex{} }, since: txn.Version7, grows: true, allowOneCopy: true},
	txn.KindClearIndex: {empty: func() txn.Command { return &maintenance.ClearIndex{} }, since: txn.Version7, allowOneCopy: true},

	txn.KindRecordAudit: {empty: func() txn.Command { return &maintenance.RecordAudit{} }, since: txn.Version7, allowOneCopy: true},
	txn.KindRecount:     {empty: func() txn.Command { return &verify.CorrectCount{} }, since: txn.Version7, allowOneCopy: true},

	txn.KindEncryptUpload: {empty: func() txn.Command { return &objects.EncryptUpload{} }, since: txn.Version12, grows: true},
	txn.KindReplacePart:   {empty: func() txn.Command { return &objects.ReplacePart{} }, since: txn.Version12, grows: true},

	txn.KindCreateUploadWithin: {empty: func() txn.Command { return &objects.CreateUploadWithin{} }, since: txn.Version12, grows: true},

	txn.KindRestorePart:  {empty: func() txn.Command { return &maintenance.RestorePart{} }, since: txn.Version10, grows: true},
	txn.KindRecordBackup: {empty: func() txn.Command { return &maintenance.RecordBackup{} }, since: txn.Version10, allowOneCopy: true},

	txn.KindExpectBackups:   {empty: func() txn.Command { return &maintenance.ExpectBackups{} }, since: txn.Version11, allowOneCopy: true},
	txn.KindReportBackupRun: {empty: func() txn.Command { return &maintenance.ReportBackupRun{} }, since: txn.Version12, allowOneCopy: true},

	txn.KindConfirmDate: {empty: func() txn.Command { return &maintenance.ConfirmDate{} }, since: txn.Version12, allowOneCopy: true},

	txn.KindReplaceClusterSettings: {
		empty: func() txn.Command { return &topology.ReplaceClusterSettings{} }, since: txn.Version11, allowOneCopy: true,
	},
}

// kindSince returns the cluster version that a kind of command requires, or txn.Never if kinds lists none.
func kindSince(k txn.Kind) txn.Version {
	return cmp.Or(kinds[k].since, txn.Never)
}

// Grows reports whether the command adds data to the registry, and must therefore be refused while the registry is
// full.
func (p Proposal) Grows() bool {
	return len(p.Command) >= 2 && kinds[p.Command[1]].grows && !p.onlyRemoves()
}

// onlyRemoves reports whether the command only deletes data, although the table `kinds` says that its kind grows
// the registry. That is true if it deletes a bucket setting, or deletes an object version in a bucket that is a
// replica of another cluster's bucket.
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

// AllowsOneCopy reports whether the command may be acknowledged while only one node has stored it. See allowOneCopy in
// kinds.
func (p Proposal) AllowsOneCopy() bool {
	return len(p.Command) >= 2 && kinds[p.Command[1]].allowOneCopy
}

// A Proposal is an encoded command that is ready to be proposed.
type Proposal struct {
	Command []byte
	Needs   txn.Version // the lowest cluster version that accepts the command
}

// EncodeCommand encodes a command. It returns ErrInvalid if the command contains a value that nodes could not
// decode, such as a key that is too long.
func EncodeCommand(cmd txn.Command) (Proposal, error) {
	c := &codec.Coder{Buf: []byte{txn.CommandVersion, byte(cmd.CommandKind())}, Needs: uint8(kindSince(cmd.CommandKind()))}
	if x, ok := cmd.(*txn.ClockedCommand); ok {
		c.Buf[0] = x.Version()
	}
	cmd.Code(c)
	checkSize(c, cmd, len(c.Buf))
	if c.Err != nil {
		return Proposal{}, fmt.Errorf("%w: %w", txn.ErrInvalid, c.Err)
	}
	return Proposal{c.Buf, txn.Version(c.Needs)}, nil
}

func checkSize(c *codec.Coder, cmd txn.Command, size int) {
	if size <= txn.UsualCommandSize {
		return
	}
	txn.Needs(c, txn.Version12)
	hasRules := []txn.Kind{txn.KindChangeSetting, txn.KindSubscribe, txn.KindProvision}
	if size > txn.MaxCommandSize || !slices.Contains(hasRules, cmd.CommandKind()) {
		c.Fail("command of %d bytes", size)
	}
}

// DecodeCommand decodes a command, and returns the cluster version that the command requires.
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
	checkSize(c, cmd, len(b))
	if err := c.DecodeAll(cmd.Code); err != nil {
		return nil, txn.Never, fmt.Errorf("command kind %d: %w", b[1], err)
	}
	return cmd, txn.Version(c.Needs), nil
}

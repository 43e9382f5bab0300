package takeover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/partstore/partstore/internal/minio/miniovolume"
	"github.com/partstore/partstore/metadata"
	"github.com/partstore/partstore/node/minio/threeway"
	"github.com/partstore/partstore/node/object"
	"github.com/partstore/partstore/node/ops/bucketsettings"
	"github.com/partstore/partstore/node/transfer/migrate"
	"github.com/partstore/partstore/node/transfer/notify"
)

// settingsRecord describes the settings of a bucket of the volume at the last catch-up.
type settingsRecord struct {
	Digest string             `json:"digest,omitempty"` // of all settings; "" if they must be merged again
	Items  threeway.Base      `json:"items"`            // by setting
	Due    []metadata.Setting `json:"due,omitempty"`    // those that CopySettings must replace
}

const settingQuota metadata.Setting = "quota" // not a document in the registry

const (
	policyOriginal = "policy-source" // the item of the policy before its conversion

	unreadableSettings = "unreadable" // a value of settingsRecord.Digest
)

func (a *accessState) putSettingRecords(changed map[string]settingsRecord) {
	all := map[string]settingsRecord{}
	maps.Copy(all, a.SettingRecords)
	maps.Copy(all, changed)
	a.SettingRecords = all
}

// doubtSettingRecords prepares the records for a restored registry.
func (a *accessState) doubtSettingRecords() {
	all := map[string]settingsRecord{}
	for name, r := range a.SettingRecords {
		all[name] = settingsRecord{Items: r.Items.Restored(), Due: r.Due}
	}
	a.SettingRecords = all
}

// catchUpSettings merges the settings of each bucket that has a migration, except for versioning and object lock.
func (t *Takeover) catchUpSettings(ctx context.Context) error {
	merges, err := t.planSettings(ctx)
	if err != nil || len(merges) == 0 {
		return err
	}
	var lost []string
	pending, done := map[string]settingsRecord{}, map[string]settingsRecord{}
	for _, m := range merges {
		lost = append(lost, m.lost...)
		pending[m.row.Bucket] = settingsRecord{Items: m.Pending, Due: m.due}
		done[m.row.Bucket] = settingsRecord{Digest: m.digest, Items: m.Done, Due: m.due}
	}
	t.logLostAccess(lost)
	err = t.update(func(s *state) {
		s.putSettingRecords(pending)
		s.addLostAccess(lost)
	})
	if err != nil {
		return err
	}
	for _, m := range merges {
		if err := m.apply(ctx); err != nil {
			return fmt.Errorf("take over the settings of bucket %q: %w", m.row.Bucket, err)
		}
	}
	return t.update(func(s *state) { s.putSettingRecords(done) })
}

// planSettings leaves out the buckets whose settings are as they were at the last catch-up.
func (t *Takeover) planSettings(ctx context.Context) (merges []*settingsMerge, _ error) {
	rows, err := t.migrations()
	if err != nil {
		return nil, err
	}
	s := t.snapshot()
	began := s.firstStart(rows)
	for _, name := range sortedKeys(rows) {
		last := s.SettingRecords[name]
		m := &settingsMerge{t: t, Merge: threeway.New(last.Items), row: rows[name], due: slices.Clone(last.Due)}
		m.untouched = isUntouched(systemPath(t.cfg.Dir, "buckets", name, ".metadata.bin"), began)
		m.there, err = t.volume.Bucket(name)
		switch {
		case err == nil && m.there.Unreadable == nil:
			m.digest = digestSettings(m.there)
		case m.untouched: // damage, and not a change by MinIO
			continue
		case errors.Is(err, miniovolume.ErrNoBucket):
			m.digest = deletedInVolume
		default:
			m.digest = unreadableSettings
		}
		if m.digest == last.Digest {
			continue
		}
		if err := m.plan(ctx); err != nil {
			return nil, fmt.Errorf("compare the settings of bucket %q with MinIO's: %w", name, err)
		}
		merges = append(merges, m)
	}
	return merges, nil
}

// settingsMerge is the catch-up of one bucket's settings.
type settingsMerge struct {
	threeway.Merge
	t         *Takeover
	row       metadata.Migration
	there     miniovolume.Bucket
	digest    string // see settingsRecord
	untouched bool   // MinIO has not written the settings since the takeover began

	writes         []object.Setting
	due            []metadata.Setting
	lost, warnings []string
}

func (m *settingsMerge) lose(format string, args ...any) {
	m.lost = append(m.lost, fmt.Sprintf("bucket %q: ", m.row.Bucket)+fmt.Sprintf(format, args...))
}

func (m *settingsMerge) warn(format string, args ...any) {
	m.warnings = append(m.warnings, fmt.Sprintf(format, args...))
}

func (m *settingsMerge) warnOfConflict(setting metadata.Setting) {
	m.warn("its %s setting may have changed both in MinIO and here, so MinIO's is not taken over", setting)
}

func (m *settingsMerge) write(setting metadata.Setting, document []byte) {
	m.writes = append(m.writes, object.Setting{Bucket: m.row.Bucket, Name: setting, Document: document})
}

func (m *settingsMerge) apply(ctx context.Context) error {
	for _, text := range m.warnings {
		if err := m.t.warn("bucket %q: %s", m.row.Bucket, text); err != nil {
			return err
		}
	}
	for _, setting := range m.writes {
		if err := m.t.registry.ChangeSetting(ctx, setting.Bucket, setting.Name, setting.Document); err != nil {
			return err
		}
	}
	return nil
}

// decide also handles a setting without a record. asAtStart says that MinIO has not changed it since the migration began.
func (m *settingsMerge) decide(setting metadata.Setting, here, there string, asAtStart bool) threeway.Outcome {
	if _, recorded := m.Pending[string(setting)]; !recorded {
		m.Pending[string(setting)] = threeway.Entry{Digest: there, Unknown: !m.untouched && (!asAtStart || m.stateWasLost())}
	}
	return m.Decide(string(setting), here, there)
}

// stateWasLost reports whether a catch-up may have happened that the state does not know.
func (m *settingsMerge) stateWasLost() bool { return m.row.Started.Before(m.t.snapshot().Started) }

func (m *settingsMerge) plan(ctx context.Context) error {
	switch m.digest {
	case unreadableSettings:
		m.lose("its settings in MinIO cannot be read, so MinIO's policy and lifecycle rules no longer apply")
		return m.planRemoval(ctx)
	case deletedInVolume:
		return m.planRemoval(ctx)
	}
	manager := m.t.cfg.Manager
	from, err := manager.Migrator.Source(ctx, m.row.Target, m.row.Bucket)
	if err != nil {
		return err
	}
	to := bucketsettings.Destination{
		Bucket: m.row.Bucket, Locked: m.row.ObjectLock, Now: time.Now(), CanEncrypt: manager.Objects.CanEncrypt, MigratedSSE: manager.Objects.MigratedSSE,
	}
	for _, setting := range []metadata.Setting{metadata.SettingPolicy, metadata.SettingLifecycle, metadata.SettingTags, metadata.SettingEncryption} {
		there, err := bucketsettings.Convert(ctx, from, to, setting)
		if err == nil {
			err = m.planDocument(ctx, setting, there)
		}
		if err != nil {
			return err
		}
	}
	return m.planOthers(ctx)
}

// planRemoval takes away the settings that publish or delete objects.
func (m *settingsMerge) planRemoval(ctx context.Context) error {
	var none bucketsettings.Converted
	return errors.Join(m.planDocument(ctx, metadata.SettingPolicy, none), m.planDocument(ctx, metadata.SettingLifecycle, none))
}

func (m *settingsMerge) planDocument(ctx context.Context, setting metadata.Setting, there bucketsettings.Converted) error {
	here, err := m.t.registry.Setting(ctx, m.row.Bucket, setting)
	if err != nil {
		return err
	}
	ours, theirs := bucketsettings.Fingerprint(setting, here), bucketsettings.Fingerprint(setting, there.Stored)
	if setting == metadata.SettingPolicy {
		m.listPolicyLosses(there, ours == theirs)
	}
	outcome := m.decide(setting, ours, theirs, slices.Contains(migrate.Digests(m.row), there.Digest))
	if outcome == threeway.Take {
		if outcome, err = m.admit(ctx, setting, here, there.Stored); err != nil {
			return err
		}
	}
	switch {
	case outcome == threeway.Keep:
	case outcome == threeway.Take && setting == metadata.SettingPolicy && len(here) == 0 && m.hasDeletedObjects():
		m.lose("it stays private, because MinIO's new policy would publish objects that MinIO has deleted; delete them here, and set the policy yourself")
	case outcome == threeway.Take:
		m.write(setting, there.Stored)
		for _, w := range there.Warnings {
			m.warn("%s: %.200s", setting, w.Text)
		}
	case setting == metadata.SettingPolicy:
		narrowed, err := bucketsettings.NarrowPolicy(here, there.Stored)
		m.narrow(setting, here, narrowed)
		m.lose("its policy in MinIO conflicts with the settings here, so it keeps only the public statements that both have")
		return err
	case setting == metadata.SettingLifecycle:
		base := m.Pending[string(setting)]
		if base.Unknown {
			base.Digest = ours // any rule may have been MinIO's
		}
		m.narrow(setting, here, bucketsettings.WithoutRemovedRules(here, base.Digest, theirs))
		m.warn("its lifecycle rules may have changed both in MinIO and here. Rules that MinIO may have changed or removed are removed, and none is added")
	default:
		m.warnOfConflict(setting)
	}
	return nil
}

func (m *settingsMerge) hasDeletedObjects() bool {
	s := m.t.summaryOf(m.row.Bucket)
	return s != nil && len(s.deleted) > 0
}

// narrow logs the document that it replaces, because MinIO's files do not have it.
func (m *settingsMerge) narrow(setting metadata.Setting, here, narrowed []byte) {
	if !bytes.Equal(here, narrowed) {
		m.t.log.Warn("narrowing a bucket setting that conflicts with MinIO's", "bucket", m.row.Bucket, "setting", setting, "was", string(here))
		m.write(setting, narrowed)
	}
}

// admit returns Conflict if another setting here speaks against MinIO's document, and otherwise Take.
func (m *settingsMerge) admit(ctx context.Context, setting metadata.Setting, here, there []byte) (threeway.Outcome, error) {
	if setting == metadata.SettingPolicy && bucketsettings.Denies(here) { // the Deny may limit an ACL
		if acl, err := m.t.registry.Setting(ctx, m.row.Bucket, metadata.SettingACL); err != nil || acl != nil {
			return threeway.Conflict, err
		}
	}
	if there == nil {
		return threeway.Take, nil
	}
	err := m.t.cfg.Manager.Objects.AdmitSetting(ctx, m.row.Bucket, setting, there)
	if errors.Is(err, object.ErrDenied) || errors.Is(err, metadata.ErrNotYet) {
		return threeway.Conflict, nil
	}
	return threeway.Take, err
}

// listPolicyLosses lists what is lost of a policy, once for each version that MinIO has had.
func (m *settingsMerge) listPolicyLosses(there bucketsettings.Converted, copied bool) {
	last, recorded := m.Pending[policyOriginal]
	if last.Digest == there.Digest {
		return
	}
	m.Done[policyOriginal] = threeway.Entry{Digest: there.Digest}
	for _, w := range there.Warnings {
		if w.LosesAccess {
			m.lose("its policy allows less than in MinIO: %.300s", w.Text)
		}
	}
	digests := migrate.Digests(m.row)
	lostAtStart := digests == nil || bucketsettings.LostAccess(digests, migrate.Warnings(m.row))
	if !recorded && !copied && there.Stored != nil && lostAtStart {
		m.lose("its policy was not copied completely; set it yourself")
	}
}

// planOthers handles the settings that a migration does not copy.
func (m *settingsMerge) planOthers(ctx context.Context) error {
	bucket, err := m.t.registry.Bucket(ctx, m.row.Bucket)
	if err != nil {
		return err
	}
	rulesHere, err := m.t.registry.Setting(ctx, m.row.Bucket, metadata.SettingNotification)
	if err != nil {
		return err
	}
	rulesThere, _, err := notify.Stored(notificationRules(m.there))
	if err != nil {
		rulesThere = m.there.Notification // CopySettings reports why they are invalid
	}
	known := m.t.snapshot().Buckets[m.row.Bucket]
	asAtStart := known.Settings == m.digest
	plan := func(setting metadata.Setting, here, there string) {
		switch outcome := m.decide(setting, here, there, asAtStart); {
		case outcome == threeway.Keep, slices.Contains(m.due, setting):
		case outcome == threeway.Take:
			m.due = append(m.due, setting)
		case !known.Pending:
			m.warnOfConflict(setting)
		}
	}
	const notification, replication = metadata.SettingNotification, metadata.SettingReplication
	plan(settingQuota, strconv.FormatInt(bucket.Quota.Bytes, 10), strconv.FormatInt(quotaOf(m.there), 10))
	plan(notification, bucketsettings.Fingerprint(notification, rulesHere), bucketsettings.Fingerprint(notification, rulesThere))
	if m.decide(replication, "", bucketsettings.Fingerprint(replication, m.there.Replication), asAtStart) != threeway.Keep {
		m.warn("MinIO's replication rules are not taken over")
	}
	return nil
}

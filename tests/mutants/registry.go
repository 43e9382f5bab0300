package main

var registryMutants = []mutant{
	{
		name: "a command that some do not know gets into the log", file: "metadata/propose.go",
		old:   "r.refuseGrowth(r.refuseNewer(commands))",
		new:   "r.refuseGrowth(commands)",
		tests: "TestNothingNewerThanTheClusterReachesTheLog",
	}, {
		name: "a part is restored with other content", file: "metadata/internal/catalog/maintenance/restorepart.go",
		old:   " || old.BackupRef(x.Upload).ID != x.ID",
		new:   "",
		tests: "TestInvalidRestoreOfAPartIsRefused", in: catalog,
	}, {
		name: "a part is restored into slots that have moved", file: "metadata/internal/catalog/maintenance/restorepart.go",
		old:   "!m.ForgetMoved(&p.Layout)",
		new:   "false",
		tests: "TestInvalidRestoreOfAPartIsRefused", in: catalog,
	}, {
		name: "the version rises without minimum versions", file: "metadata/clusterversion.go",
		old:   "		err = r.askMinimumVersion(ctx, members.Members, v)\n",
		new:   "",
		tests: "TestTheVersionWaitsForTheLastMember",
	}, {
		name: "the version rises though a member was added", file: "metadata/internal/catalog/raiseversion.go",
		old:   "	if members != x.Members {",
		new:   "	if members < x.Members {",
		tests: "TestAnOldNodeThatJoinsMeanwhileHoldsTheVersionBack",
	}, {
		name: "a leader raises its minimum version while it adds a member", file: "metadata/clusterversion.go",
		old:   "	done, err := r.changeServers(ctx)\n	if err != nil {\n		return err\n	}\n	defer done()\n",
		new:   "",
		tests: "TestMinimumVersionDoesNotRiseWhileAddingAMember",
	}, {
		name: "a new member keeps its minimum version", file: "metadata/members.go",
		old:   "	if err := r.askNewcomer(ctx, s.Node, minVersion); err != nil {\n		return err\n	}\n",
		new:   "",
		tests: "TestLeaderFailsAfterMinimumVersionsWereRaised",
	}, {
		name: "a server does not hear that it is a stale copy", file: "metadata/stalecopy.go",
		old:   "r.checkNotStale(other, known)",
		new:   "r.checkNotStale(other, mark{})",
		tests: "TestAStaleCopyIsNotAdmitted",
	}, {
		name: "a new leader skips its fence", file: "metadata/leader.go",
		old:   "if _, err := r.proposeBatch(txn.CommandBatch{}); err != nil || r.raft.CurrentTerm() != term {",
		new:   "if _ = (txn.CommandBatch{}); r.raft.CurrentTerm() != term {",
		tests: "TestALeaderBeforeItsFenceAnswersNothing",
	}, {
		name: "the read index is not confirmed", file: "metadata/readindex.go",
		old:   "	return index, r.confirmTerm(ctx, term, voters, need)",
		new:   "	_, _ = term, need\n	return index, nil",
		tests: "TestDeposedLeaderDoesNotAnswerFromOldRows|" + virtual,
	}, {
		name: "non-voters confirm too", file: "metadata/readindex.go",
		old:   "	need := (len(voters) + 1) / 2",
		new:   "	need := (len(voters) + 1) / 2\n	for _, s := range r.servers() {\n		if s.Suffrage != raft.Voter {\n			voters = append(voters, codec.ServerOf(s.ID))\n		}\n	}",
		tests: "TestPitfallNonVotersConfirmNothing",
	}, {
		name: "a term answer of another term confirms", file: "metadata/readindex.go",
		old:   "answers <- err == nil && a.term == term",
		new:   "answers <- err == nil && (a.term == term || a.term > 0)",
		tests: "TestDeposedLeaderDoesNotAnswerFromOldRows",
	}, {
		name: "a read does not wait for its index", file: "metadata/readindex.go",
		old:   "if err := r.fsm.applied.wait(ctx, index); err != nil {",
		new:   "if err := r.fsm.applied.wait(ctx, 0*index); err != nil {",
		tests: "TestEveryNodeAnswersWhatAnyNodeWrote|" + virtual,
	}, {
		name: "a caller joins the round under way", file: "metadata/rounds.go",
		old:   "	mine := r.next\n",
		new:   "	mine := r.next\n	if r.newest != nil {\n		mine = r.newest\n	}\n",
		tests: "TestRoundsAnswerOnlyWhatWasAskedLater",
	}, {
		name: "a local negative look-up is trusted", file: "metadata/internal/catalog/objects/upload.go",
		old:   "	if err == nil {\n		return u, nil\n	}\n	return r.Upload(ctx, ref)",
		new:   "	if err == nil || errors.Is(err, txn.ErrUploadNotFound) || errors.Is(err, txn.ErrBucketNotFound) {\n		return u, err\n	}\n	return r.Upload(ctx, ref)",
		tests: "TestCutOffNodeKnowsNothing|" + virtual,
	}, {
		name: "commands of an earlier term are taken", file: "metadata/rpc.go",
		old:   "if term, ok := r.leads(); !ok || q.term != term {",
		new:   "if term, ok := r.leads(); !ok || q.term > term {",
		tests: "TestCommandsOfAnotherTermAreRefused",
	}, {
		name: "the vote is not synced", file: "metadata/internal/disk/sector.go",
		old:   "	if !sync {\n		return nil\n	}\n	if err := s.f.SyncData()",
		new:   "	if sync || !sync {\n		return nil\n	}\n	if err := s.f.SyncData()",
		tests: virtual,
	}, {
		name: "a superseded attempt is forgotten", file: "metadata/internal/catalog/objects/part.go",
		old:   "if superseded, err := m.Has(AttemptKey(x.Part.Layout.Attempt)); superseded || err != nil {",
		new:   "if superseded, err := m.Has(AttemptKey(x.Part.Layout.Attempt)); superseded && false || err != nil {",
		tests: "TestSupersededAttemptIsNotReinstated|TestStateMachineFollowsTheModel",
		in:    catalog,
	}, {
		name: "a part is widened though it is another by now", file: "metadata/internal/catalog/maintenance/reencode.go",
		old:   "	if !found || p.Layout.Attempt != x.Attempt {",
		new:   "	if !found {",
		tests: "TestInvalidReencodingIsRefused",
		in:    catalog,
	}, {
		name: "how an upload ended is forgotten", file: "metadata/internal/catalog/objects/upload.go",
		old:   "		m.PutFor(txn.AttemptLifetime, DoneKey(u.ID), done.Code),\n",
		new:   "",
		tests: "TestCompleteMakesTheObject|TestStateMachineFollowsTheModel",
		in:    catalog,
	}, {
		name: "a refusal is forgotten", file: "metadata/internal/catalog/txn/machine.go",
		old:   "	return r, m.PutFor(AttemptLifetime, key, r.Encode)",
		new:   "	return r, nil",
		tests: "TestARefusalIsFinal|TestStateMachineFollowsTheModel",
		in:    catalog,
	}, {
		name: "the rows do not say how far they are", file: "metadata/internal/catalog/txn/machine.go",
		old:   "	m.Meta.Index, m.Meta.Term = index, term\n	if err := m.Put(MetaKey(), m.Meta.Code); err != nil {\n		return err\n	}\n",
		new:   "	if err := m.Put(MetaKey(), m.Meta.Code); err != nil {\n		return err\n	}\n	m.Meta.Index, m.Meta.Term = index, term\n",
		tests: virtual,
	}, {
		name: "an old incarnation may commit", file: "metadata/internal/catalog/topology/attemptfence.go",
		old:   "return m.Live[a.Incarnation()] && began",
		new:   "return began",
		tests: "TestAttemptsAreFenced",
		in:    catalog,
	}, {
		name: "an attempt never gets too old", file: "metadata/internal/catalog/topology/attemptfence.go",
		old:   "began <= m.Meta.Time && m.Meta.Time-began <= txn.AttemptLifetime",
		new:   "began <= m.Meta.Time",
		tests: "TestAttemptsAreFenced",
		in:    catalog,
	}, {
		name: "a snapshot without what is in memory", file: "metadata/internal/snapshot/checkpoint.go",
		old:   "	flushed, err := d.DB.AsyncFlush()\n	if err != nil {\n		return err\n	}\n",
		new:   "	flushed, err := make(chan struct{}), error(nil)\n	close(flushed)\n",
		tests: virtual,
	}, {
		name: "an ended pipeline blocks its sender", file: "metadata/internal/link/pipeline.go",
		old:   "			if !f.Response().Success { // Success is also false after an error\n				_ = p.Close()\n				return\n			}\n",
		new:   "",
		tests: "TestAFailedPipelineDoesNotBlock", in: "metadata/internal/link",
	}, {
		name: "a voter knows too early that it loses its vote", file: "metadata/internal/link/transport.go",
		old:   "	for t.cfg.Committed() < entry.Index {",
		new:   "	for false && t.cfg.Committed() < entry.Index {",
		tests: "TestAVoteThatIsBeingTakenElectsTheNextLeader",
	}, {
		name: "a voter elects only whom it knows", file: "metadata/internal/link/receive.go",
		old:   "	t.hideCandidate(rpc.Command)\n",
		new:   "",
		tests: "TestAVoterWithAnOldConfigurationElectsAnUnknownCandidate",
	}, {
		name: "a heartbeat changes the term", file: "metadata/internal/link/receive.go",
		old:   "		if ok && t.cfg.InTerm(beat.Term, func() { handle(rpc) }) {",
		new:   "		if handle(rpc); ok && beat != nil {",
		tests: "TestAHeartbeatsTermIsNotTakenBack",
	}, {
		name: "entries of a later term are stored", file: "metadata/internal/link/receive.go",
		old:   "	return n > 0 && a.Entries[n-1].Term > a.Term",
		new:   "	return n < 0 && a.Entries[n-1].Term > a.Term",
		tests: "TestEntriesOfALaterTermAreNotStored",
	}, {
		name: "an entry being removed is damaged", file: "metadata/internal/journal/log.go",
		old:   "		c.writeMu.lock()\n		defer c.writeMu.unlock()\n		if !c.has(index) {",
		new:   "		if !c.has(index) {",
		tests: "TestAnEntryBeingRemovedIsNotDamaged", in: "metadata/internal/journal",
	}, {
		name: "a vote that was not stored counts", file: "metadata/internal/journal/log.go",
		old:   "		case changes:\n",
		new:   "		case changes && false:\n",
		tests: "TestAVoteThatWasNotStoredCountsNowhere",
	}, {
		name: "followers do not wait for slow leaders", file: "metadata/elections.go",
		old:   "		want = r.libraryTimeout(r.adaptive.now())\n",
		new:   "		want = r.libraryTimeout(r.cfg.HeartbeatTimeout)\n",
		tests: "TestElectionsFollowBusyMachines",
	}, {
		name: "leaders do not wait for slow followers", file: "metadata/adaptivetimeout.go",
		old:   "return ever && silent < p.now()-p.base",
		new:   "return ever && silent < 0",
		tests: "TestElectionsFollowBusyMachines",
	}, {
		name: "a deposed leader waits like all others", file: "metadata/elections.go",
		old:   "case led == term:",
		new:   "case led > 1<<60:",
		tests: "TestADeposedLeaderCampaignsAgainIfNotReplaced",
	}, {
		name: "a clock that goes back wraps around", file: "metadata/leader.go",
		old:   "layout.RegistryTime(max(0, r.cfg.elapsed()-r.lead.since).Milliseconds())",
		new:   "layout.RegistryTime((r.cfg.elapsed() - r.lead.since).Milliseconds())",
		tests: "TestAClockThatGoesBackStopsRegistryTime",
	}, {
		name: "parts go with the first of their names", file: "metadata/internal/catalog/objects/copy.go",
		old:   "	case 0:\n		return m.DiscardUpload(id)\n	case 1:",
		new:   "	case 0, 1:\n		return errors.Join(m.DiscardUpload(id), m.Delete(RefCountKey(id)))\n	case ^uint64(0):",
		tests: "TestPartsAreFreedWithTheLastReference|TestStateMachineFollowsTheModel",
		in:    catalog,
	}, {
		name: "a copy of what is there by now", file: "metadata/internal/catalog/objects/object.go",
		old:   "err != nil || now != from {",
		new:   "err != nil || now.Key != from.Key {",
		tests: "TestCopyRequiresAnUnchangedSource|TestStateMachineFollowsTheModel",
		in:    catalog,
	}, {
		name: "a part that an object names is freed", file: "metadata/internal/catalog/objects/garbage.go",
		old:   "		if g.Kept.Has(p.Number) {",
		new:   "		if false && g.Kept.Has(p.Number) {",
		tests: "TestInvalidFreeGarbageChangesNothing",
		in:    catalog,
	}, {
		name: "what an object left is garbage twice", file: "metadata/internal/catalog/objects/garbage.go",
		old:   "errors.Join(m.forgetRest(id), m.Put(",
		new:   "errors.Join(m.Put(",
		tests: "TestUnusedPartsAreQueuedOnce|TestStateMachineFollowsTheModel",
		in:    catalog,
	}, {
		name: "a slot settles only if no other of its group moved since", file: "metadata/internal/catalog/topology/slots.go",
		old:   "	case move.Epoch != x.Epoch:",
		new:   "	case move.Epoch != x.Epoch || g.Epoch != x.Epoch:",
		tests: "TestStateMachineFollowsTheModel",
		in:    catalog,
	}, {
		name: "a repeated delete adds another marker", file: "metadata/internal/catalog/objects/delete.go",
		old:   "return m.Once(x.Request, func() (txn.Result, error) { return m.deleteKey(x.Bucket, x.Key, x.Request) })",
		new:   "return m.deleteKey(x.Bucket, x.Key, x.Request)",
		tests: model, in: catalog,
	}, {
		name: "a legal hold does not protect", file: "metadata/internal/catalog/objects/objectlock.go",
		old:   "txn.LockedError{Hold: l.Hold == HoldOn}",
		new:   "txn.LockedError{}",
		tests: virtual,
	}, {
		name: "bypass ends compliance retention", file: "metadata/internal/catalog/objects/objectlock.go",
		old:   "(l.Mode == txn.Compliance || !bypass)",
		new:   "!bypass",
		tests: model, in: catalog,
	}, {
		name: "the wall clock alone ends a retention", file: "metadata/internal/catalog/objects/objectlock.go",
		old:   "return max(left, l.runningTimeLeft(b.M.Meta.Time))",
		new:   "return left",
		tests: model, in: catalog,
	}, {
		name: "an extension lowers NotBefore", file: "metadata/internal/catalog/objects/objectlock.go",
		old:   "max(l.NotBefore, next.NotBefore)",
		new:   "next.NotBefore",
		tests: model, in: catalog,
	}, {
		name: "stamps follow the proposer's clock", file: "metadata/internal/catalog/objects/versionwrite.go",
		old:   "b.Stamp = txn.Later(last, now)",
		new:   "b.Stamp = now",
		tests: model, in: catalog,
	}, {
		name: "deleting an old version keeps the horizon", file: "metadata/internal/catalog/objects/versionwrite.go",
		old:   "b.Horizon = txn.Later(b.Horizon, txn.Earlier(v.Superseded, b.Stamp))",
		new:   "_ = v",
		tests: model, in: catalog,
	}, {
		name: "a restore does not count its references", file: "metadata/internal/catalog/transfer/bucketrestore.go",
		old:   "		err = m.AddName(o.ID)\n",
		new:   "",
		tests: model, in: catalog,
	}, {
		name: "an added drive does not get the zone of its node", file: "metadata/internal/catalog/topology/adddrive.go",
		old:   "s.Zone = member.Zone",
		new:   "_ = member",
		tests: model, in: catalog,
	}, {
		name: "an obsolete resize changes a drive", file: "metadata/internal/catalog/topology/resizedrive.go",
		old:   "if s.CapacityBytes != x.From {",
		new:   "if false {",
		tests: model, in: catalog,
	}, {
		name: "open uploads do not count against a quota", file: "metadata/internal/catalog/objects/quota.go",
		old:   "u.Bytes + u.NoncurrentBytes + u.UploadBytes",
		new:   "u.Bytes + u.NoncurrentBytes",
		tests: model, in: catalog,
	},
}

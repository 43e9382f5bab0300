package main

const fleetsim = "cmd/partctl/internal/fleetsim"

// moveMutants are wrong decisions and forecasts about moving slots. The fleet simulation must find them.
var moveMutants = []mutant{
	{
		name: "a returning drive does not take its slots back", file: "node/cluster/control/undo.go",
		old:   "return t.DriveState(origin).Since > move.At",
		new:   "return false",
		tests: "TestAnOutageOfAnHourCostsLessThanAnHourOfHealing", in: fleetsim,
	}, {
		name: "rebalancing ignores free space", file: "internal/layout/freespace.go",
		old:   "(p.bytes == nil || p.bytes[group][slot] <= max(p.available[p.spaceAt[taker]], 0))",
		new:   "(p.bytes == nil || len(p.fleet.Departures) == 0 || p.bytes[group][slot] <= max(p.available[p.spaceAt[taker]], 0))",
		tests: "TestASmallNodeTakesWhatFits", in: fleetsim,
	}, {
		name: "a new node gets all its slots at once", file: "node/cluster/control/movelimits.go",
		old:   "case m.count >= m.limit || ",
		new:   "case false && ",
		tests: "TestAFullClusterReopensAndHeals", in: fleetsim,
	}, {
		name: "a replacement drive cannot hold what a full drive held", file: "internal/layout/schedule.go",
		old:   "return fits(to) || p.fitsReplacement(group, slot, to)",
		new:   "return fits(to)",
		tests: "TestAFullClusterReopensAndHeals", in: fleetsim,
	}, {
		name: "balancing counts only slots", file: "internal/layout/evenfill.go",
		old:   "return p.bytes != nil && p.fleet.Uneven()",
		new:   "return false",
		tests: "TestAReturnedNodeGetsItsShare", in: fleetsim,
	}, {
		name: "the free space ignores the groups", file: "internal/layout/capacity.go",
		old:   "	return v.usable(space, v.fleet.Bytes)",
		new:   "	var u Usable\n	for _, free := range space {\n		u.Payload += free * 4 / 6\n	}\n	return u",
		tests: "TestTheCapacityOfUnequalNodes", in: fleetsim,
	}, {
		name: "the time assumes that all nodes share the work", file: "internal/layout/movetime.go",
		old:   "	return longest\n",
		new:   "	sum := 0.0\n	for _, seconds := range w.busy {\n		sum += seconds\n	}\n	return sum / float64(max(len(w.busy), 1))\n",
		tests: "TestRoutineEventsMeetTheTargets", in: fleetsim,
	},
}

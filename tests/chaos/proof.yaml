# Twenty faults in half an hour. Six nodes with scheme 4+2 must lose nothing by them, and
# be clean after each: never more than two nodes are hurt at a time.
faults:
  - {at: 1m, do: upgrade, node: each}

  # One node.
  - {at: 5m, do: kill, node: follower, for: 20s}
  - {at: 6m15s, do: kill, node: leader, for: 20s}
  - {at: 7m30s, do: restart, node: leader}
  - {at: 8m30s, do: freeze, node: follower, for: 20s}
  - {at: 9m45s, do: freeze, node: leader, for: 20s}
  - {at: 11m, do: cut, node: follower, for: 30s}
  - {at: 12m30s, do: cut, node: leader, for: 30s}
  - {at: 14m, do: slow, node: follower, for: 30s}
  - {at: 15m15s, do: slow, node: leader, for: 30s}
  - {at: 16m30s, do: fill, node: 5, for: 30s}
  - {at: 18m, do: wipe, node: 6, for: 10s}

  # Two at a time.
  - {at: 20m30s, do: kill, node: [1, 2], for: 20s}
  - {at: 22m, do: cut, node: [3, 4], for: 20s}
  - {at: 23m30s, do: kill, node: leader, for: 40s}
  - {at: 23m45s, do: kill, node: leader, for: 25s}
  - {at: 25m15s, do: fill, node: 2, for: 40s}
  - {at: 25m25s, do: freeze, node: 4, for: 20s}
  - {at: 29m, do: slow, node: follower, for: 40s}
  - {at: 29m10s, do: wipe, node: leader, for: 10s}

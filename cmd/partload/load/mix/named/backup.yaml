# A backup program: packs go up in parts, old ones are pruned, few come back.
keys: {count: 64}
mix:
  - {do: upload, weight: 10, size: 6MiB-32MiB, part: 5MiB, parallel: 4}
  - {do: abort, weight: 1, size: 5MiB}
  - {do: get, weight: 1}
  - {do: range, weight: 3, size: 64KiB-1MiB}
  - {do: head, weight: 2}
  - {do: list, weight: 1}
  - {do: delete, weight: 2}

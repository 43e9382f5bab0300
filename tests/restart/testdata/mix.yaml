clients: 4
rate: 15/s
nodes: random
keys: {count: 200, preload: 20}
mix:
  - {do: put, weight: 30, size: 1KiB-128KiB}
  - {do: upload, weight: 1, size: 6MiB, part: 5MiB}
  - {do: get, weight: 20}
  - {do: delete, weight: 3}

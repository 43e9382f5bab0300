# Log shippers: many small objects, which are listed, seldom read, and expire.
keys: {count: 20000, preload: 32}
mix:
  - {do: put, weight: 80, size: 1KiB-256KiB}
  - {do: get, weight: 10}
  - {do: list, weight: 5}
  - {do: delete, weight: 5}

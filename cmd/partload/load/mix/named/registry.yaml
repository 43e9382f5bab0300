# A container registry: small manifests and larger layers, a few of which everybody pulls.
keys: {count: 1000, hot: 1.1, preload: 32}
mix:
  - {do: put, weight: 9, size: "1KiB-16KiB:2,64KiB-2MiB:1"}
  - {do: upload, weight: 1, size: 1MiB-16MiB, part: 5MiB}
  - {do: head, weight: 35}
  - {do: get, weight: 52}
  - {do: list, weight: 2}
  - {do: delete, weight: 1}

# A data lake: queries list large files and read their footers and columns.
keys: {count: 64, hot: 0.8}
mix:
  - {do: upload, weight: 1, size: 8MiB-64MiB, part: 8MiB, parallel: 4}
  - {do: range, weight: 40, size: 8KiB-64KiB}
  - {do: range, weight: 40, size: 256KiB-4MiB}
  - {do: head, weight: 14}
  - {do: list, weight: 5}

# Many uploaders at once: 250 clients with four parts each keep 1,000 parts in flight.
clients: 250
keys: {count: 250, preload: 1}
mix:
  - {do: upload, size: 20MiB, part: 5MiB, parallel: 4}

# An init container that waits with the older spellings, and starts from an empty bucket.
services:
  minio:
    image: minio/minio
    command: server /data --console-address ":9001"
    environment: [MINIO_ROOT_USER=minio, MINIO_ROOT_PASSWORD=minio123]
    ports: ["127.0.0.1::9000"]
  init:
    image: minio/mc
    depends_on: [minio]
    entrypoint: >
      /bin/sh -c "
      until (/usr/bin/mc config host add lake http://minio:9000 minio minio123) do echo waiting && sleep 1; done;
      /usr/bin/mc rm -r --force lake/uploads;
      /usr/bin/mc mb lake/uploads;
      /usr/bin/mc policy set public lake/uploads;
      exit 0
      "

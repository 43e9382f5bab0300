# A read-only init container in the server's network, with its own configuration directory.
services:
  minio:
    image: minio/minio
    command: server /data
    environment: {MINIO_ROOT_USER: minio, MINIO_ROOT_PASSWORD: minio123}
    ports: ["127.0.0.1::9000"]
  init:
    image: minio/mc
    network_mode: service:minio
    read_only: true
    tmpfs: /scratch
    working_dir: /scratch
    entrypoint: ["bash", "-euc"]
    command:
      - |
        mc="mc --config-dir /scratch/mc --no-color"
        until $$mc ready local; do sleep 1; done
        printf 'minio\nminio123\n' | $$mc alias set local http://localhost:9000
        for bucket in uploads archive; do
          $$mc ls local | grep -q " $$bucket/" || $$mc mb --with-lock local/$$bucket
        done
        echo '{"seeded":true}' >state.json
        $$mc cp --attr Cache-Control=no-cache state.json local/archive/
        $$mc cp --recursive local/archive/ local/uploads/copy
        $$mc version info local/uploads | grep -q enabled

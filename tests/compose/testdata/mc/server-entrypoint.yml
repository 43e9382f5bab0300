# The server's own entry point creates the bucket.
services:
  minio:
    image: minio/minio
    environment: {MINIO_ROOT_USER: minio, MINIO_ROOT_PASSWORD: minio123}
    ports: ["127.0.0.1::9000"]
    entrypoint:
      - /bin/bash
      - -ec
      - |
        rm -f /tmp/done
        minio server /data &
        until mc alias set local http://localhost:9000 "$$MINIO_ROOT_USER" "$$MINIO_ROOT_PASSWORD"; do sleep 1; done
        mc stat local/uploads || mc mb local/uploads
        mc ilm rule add --expire-days 7 --prefix tmp/ local/uploads
        touch /tmp/done
        wait
    healthcheck:
      test: ["CMD", "test", "-f", "/tmp/done"]
      interval: 1s
      retries: 300

# The image's own entry point runs one command, once the server is healthy.
services:
  minio:
    image: quay.io/minio/minio:latest
    command: ["server", "/data"]
    environment: {MINIO_ROOT_USER: minio, MINIO_ROOT_PASSWORD: minio123}
    ports: ["127.0.0.1::9000"]
    healthcheck:
      test: ["CMD", "mc", "ready", "local"]
      interval: 1s
      retries: 300
  init:
    image: quay.io/minio/mc:latest
    depends_on:
      minio: {condition: service_healthy}
    environment:
      MC_HOST_store: http://minio:minio123@minio:9000
    command: --quiet mb --ignore-existing --with-versioning store/uploads store/reports

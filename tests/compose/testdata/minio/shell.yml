# A shell creates a bucket as a folder.
services:
  minio:
    image: quay.io/minio/minio:latest
    entrypoint: sh
    command: -c 'mkdir -p /export/uploads && /usr/bin/minio server /export'
    environment:
      - MINIO_ACCESS_KEY=minio
      - MINIO_SECRET_KEY=minio123
    ports: ["127.0.0.1::9000"]
    volumes: ["data:/export"]
    healthcheck:
      test: ["CMD", "mc", "ready", "local"]
      interval: 1s
      retries: 300
volumes:
  data:

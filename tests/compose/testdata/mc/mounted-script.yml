# A mounted script seeds a website. It runs as a user without a home.
services:
  minio:
    image: minio/minio
    command: server /data
    environment: &key
      MINIO_ROOT_USER: minio
      MINIO_ROOT_PASSWORD: minio123
    ports: ["127.0.0.1::9000"]
  init:
    image: minio/mc
    user: "1000:1000"
    environment: *key
    volumes: ["${FILES}:/setup:ro"]
    entrypoint: ["/bin/sh", "/setup/seed.sh"]

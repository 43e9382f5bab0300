# Another user, a read-only root file system, and a password from a file.
services:
  minio:
    image: minio/minio
    user: "1000:1000"
    read_only: true
    entrypoint: /usr/bin/docker-entrypoint.sh
    command: server /data
    environment:
      MINIO_ROOT_USER: minio
      MINIO_ROOT_PASSWORD_FILE: /run/secrets/password
    secrets: [password]
    ports: ["127.0.0.1::9000"]
    volumes: ["data:/data"]
    healthcheck:
      test: timeout 5s bash -c ':> /dev/tcp/127.0.0.1/9000' || exit 1
      interval: 1s
      retries: 300
volumes:
  data:
secrets:
  password:
    file: ${PASSWORD_FILE}

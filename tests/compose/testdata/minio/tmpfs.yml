# A store for tests, which is empty after every restart.
services:
  minio:
    image: minio/minio
    entrypoint: ["/bin/bash", "-c", "mkdir -p /data/{uploads,avatars}; exec minio server /data"]
    tmpfs: /data
    environment: {MINIO_ROOT_USER: minioadmin, MINIO_ROOT_PASSWORD: minioadmin}
    ports: ["127.0.0.1::9000"]
    healthcheck:
      test: ["CMD-SHELL", "nc -z localhost 9000 && /usr/bin/mc ready local"]
      interval: 1s
      retries: 300

# The command names the program, and the key is MinIO's default. A published port needs it set.
services:
  minio:
    image: minio/minio
    command: ["minio", "server", "--quiet", "--address", ":9100", "data"]
    environment: {MINIO_ROOT_USER: minioadmin, MINIO_ROOT_PASSWORD: minioadmin}
    ports: ["127.0.0.1::9100"]
    healthcheck:
      test: wget -q --spider http://localhost:9100/minio/health/ready || exit 1
      interval: 1s
      retries: 300

# The conventions of Bitnami's image.
services:
  minio:
    image: bitnami/minio
    environment:
      MINIO_ROOT_USER: minio
      MINIO_ROOT_PASSWORD: minio123
      MINIO_DEFAULT_BUCKETS: uploads,avatars
    ports: ["127.0.0.1::9000"]
    volumes: ["data:/bitnami/minio/data"]
    healthcheck:
      test: curl -sI http://localhost:9000/minio/health/live | grep -q '200 OK'
      interval: 1s
      retries: 300
volumes:
  data:

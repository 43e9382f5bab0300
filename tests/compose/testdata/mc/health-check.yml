# The health check creates the bucket, on another port.
services:
  minio:
    image: minio/minio
    command: server --address :9100 /data
    environment: {MINIO_ACCESS_KEY: minio, MINIO_SECRET_KEY: minio123}
    ports: ["127.0.0.1::9100"]
    healthcheck:
      test: mc alias set self http://127.0.0.1:9100 minio minio123 && mc mb -p self/uploads && mc anonymous set upload self/uploads
      interval: 1s
      retries: 300

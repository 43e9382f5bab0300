#!/bin/sh
set -eu
mc alias set site http://minio:9000 "$MINIO_ROOT_USER" "$MINIO_ROOT_PASSWORD" --api S3v4
mc ready site
mc ls site/uploads >/dev/null 2>&1 || mc mb site/uploads
mc mirror --overwrite --exclude .gitkeep /setup/seed site/uploads/www
mc anonymous set download site/uploads/www
mc anonymous get site/uploads/www | grep -q download

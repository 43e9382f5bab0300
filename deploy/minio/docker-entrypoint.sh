#!/bin/bash
# Starts the image partstore:minio. The arguments are a program to run, or arguments for minio.
if [ "$#" = 0 ]; then
	# Files written for Bitnami's image have no command, and mount their volume below /bitnami.
	data=/data
	[ ! -d /bitnami ] || data=/bitnami/minio/data
	set -- server "${MINIO_VOLUMES:-${MINIO_DATA_DIR:-$data}}"
	unset MINIO_DATA_DIR # or partd would report it as ignored
fi
type -P -- "$1" >/dev/null || set -- minio "$@"
exec "$@"

#!/bin/bash
# Starts the image partstore:minio. The arguments are a program to run, or arguments for minio or mc.

# for_mc succeeds if the arguments are a command of mc, which is the entry point of minio/mc.
for_mc() {
	local command operand first
	while [[ $1 == -* ]]; do
		case $1 in -C | --config-dir | --api | --path | -S | --certs-dir) shift ;; esac
		shift
	done
	command=$1
	shift
	case $command in
	admin | alias | anonymous | batch | config | cors | encrypt | event | events | get | idp | ilm | legalhold | license | mb | mirror | pipe | \
		policy | put | quota | rb | ready | replicate | retention | share | sql | support | tag | undo | version) return 0 ;;
	cat | cp | diff | du | find | head | ls | mv | od | ping | rm | stat | tree | watch) # also names of programs
		for operand; do
			first=${operand%%/*} # an alias, unless it is a local file
			[[ $first != [a-zA-Z]* ]] || [[ -e $first && ! -v MC_HOST_$first ]] || return 0
		done
		;;
	esac
	return 1
}

if [ "$#" = 0 ]; then
	# Files written for Bitnami's image have no command, and mount their volume below /bitnami.
	data=/data
	[ ! -d /bitnami ] || data=/bitnami/minio/data
	set -- server "${MINIO_VOLUMES:-${MINIO_DATA_DIR:-$data}}"
	unset MINIO_DATA_DIR # or partd would report it as ignored
fi
! for_mc "$@" || set -- mc "$@"
type -P -- "$1" >/dev/null || set -- minio "$@"
exec "$@"

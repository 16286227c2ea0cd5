#!/bin/sh
# The container's first program becomes the server, or a program of the image that the first word names:
# docker run kvstash --maxmemory 1gb; docker run kvstash kvstash-cli -h HOST ping.
#
# What compose files and manifests say for the images of Redis and Valkey works too. root.sh gives this program the names
# that they use, and kvstash takes `redis-server --appendonly yes` itself, which then serves on port 6379.
#
# kvstash-sentinel FILE: the file begins with the lines in KVSTASH_SENTINEL, and is the sentinel's from then on.
# A later start with other lines says that they have no effect.
set -eu

# Secrets of Docker and Kubernetes are files: KVSTASH_REQUIREPASS_FILE=/run/secrets/password.
read_secrets() {
    for name in KVSTASH_REQUIREPASS KVSTASH_AUTH_PASSWORD KVSTASH_MASTERAUTH KVSTASH_TLS_KEY_FILE_PASS; do
        file=$(printenv ${name}_FILE) || continue
        value=$(cat "$file")
        export "$name=$value"
        unset ${name}_FILE
    done
}

# Bitnami's images have no command, but variables. This server's own count more, but for the data's place. With its own
# password it was set up for this image, and other variables may be those of an application that uses it.
take_bitnami() {
    [ -z "${KVSTASH_REQUIREPASS:-}${KVSTASH_AUTH_PASSWORD:-}" ] || return 0
    : "${REDIS_PASSWORD:=${VALKEY_PASSWORD:-}}" "${REDIS_MASTER_HOST:=${VALKEY_PRIMARY_HOST:-}}"
    : "${REDIS_PASSWORD_FILE:=${VALKEY_PASSWORD_FILE:-}}"
    [ -z "$REDIS_PASSWORD_FILE" ] || REDIS_PASSWORD=$(cat "$REDIS_PASSWORD_FILE")
    [ "$REDIS_PASSWORD${ALLOW_EMPTY_PASSWORD:-}" ] || return 0
    if [ "${REDIS_TLS_ENABLED:-${VALKEY_TLS_ENABLED:-no}}" != no ]; then
        echo "REDIS_TLS_ENABLED has no effect here: name the files with KVSTASH_TLS_CERT_FILE and the like, and the port with KVSTASH_TLS_PORT" >&2
        exit 1
    fi
    [ -z "$REDIS_PASSWORD" ] || export KVSTASH_REQUIREPASS="$REDIS_PASSWORD"
    [ "${ALLOW_EMPTY_PASSWORD:-no}" = no ] || export KVSTASH_PROTECTED_MODE="${KVSTASH_PROTECTED_MODE:-no}"
    case ${KVSTASH_PORT:-} in
    '' | tcp:*) export KVSTASH_PORT="${REDIS_PORT_NUMBER:-${VALKEY_PORT_NUMBER:-6379}}" ;; # or Kubernetes' for a service
    esac
    export KVSTASH_APPENDONLY="${KVSTASH_APPENDONLY:-${REDIS_AOF_ENABLED:-${VALKEY_AOF_ENABLED:-yes}}}"
    case ${REDIS_REPLICATION_MODE:-${VALKEY_REPLICATION_MODE:-}} in
    slave | replica)
        export KVSTASH_REPLICAOF="$REDIS_MASTER_HOST ${REDIS_MASTER_PORT_NUMBER:-${VALKEY_PRIMARY_PORT_NUMBER:-6379}}"
        export KVSTASH_MASTERAUTH="${REDIS_MASTER_PASSWORD:-${VALKEY_PRIMARY_PASSWORD:-$REDIS_PASSWORD}}"
        ;;
    esac
    for dir in /bitnami/redis/data /bitnami/valkey/data; do
        [ ! -d $dir ] || export KVSTASH_DIR=$dir
    done
}

# redis-server FILE --sentinel is a sentinel.
take_server() {
    program=kvstash
    for word; do
        shift
        if [ "$word" = --sentinel ]; then
            program=kvstash-sentinel
        else
            set -- "$@" "$word"
        fi
    done
    [ $program = kvstash-sentinel ] || set -- redis-server "$@"
    start $program "$@"
}

# The sentinel rewrites its file, so FILE.seed keeps the lines that the file began with.
seed_sentinel() {
    if [ ! -e "$1" ]; then
        (umask 077 && printf '%s\n' "$KVSTASH_SENTINEL" | tee "$1.seed" >"$1")
    elif [ "$(cat "$1.seed" 2>/dev/null)" != "$(printf '%s' "$KVSTASH_SENTINEL")" ]; then
        echo "KVSTASH_SENTINEL has no effect, because $1 exists and may have begun with other lines:" \
            "change that file, or delete it to begin with KVSTASH_SENTINEL" >&2
    fi
}

start() {
    if [ "$1" = kvstash-sentinel ] && [ "${KVSTASH_SENTINEL:-}" ]; then
        seed_sentinel "${2:-}"
    fi
    exec "$@"
}

read_secrets
case ${0##*/} in redis-* | valkey-*) set -- "${0##*/}" "$@" ;; esac
case ${1:-} in docker-entrypoint.sh | */docker-entrypoint.sh) shift ;; esac
if [ $# = 0 ]; then
    take_bitnami
    for name in $(echo "${REDIS_DISABLE_COMMANDS:-${VALKEY_DISABLE_COMMANDS:-}}" | tr , ' '); do
        set -- "$@" --rename-command "$name" ""
    done
fi
first=${1:-}
case $first in -* | *.conf | '') exec kvstash "$@" ;; esac
case ${first##*/} in
redis-server | valkey-server) shift && take_server "$@" ;;
redis-sentinel | valkey-sentinel) shift && start kvstash-sentinel "$@" ;;
*)
    # any other program that is there, also one whose name is a command of this shell's; a file may be a configuration
    ! which "$first" >/dev/null || start "$@"
    exec kvstash "$@"
    ;;
esac

#!/bin/bash
# The image's entry point. It starts the server, or the program that the first argument names:
#
#   docker run kvstash --maxmemory 1gb
#   docker run kvstash kvstash-cli -h HOST ping
#
# It also translates what a service for the images of Redis, Redis Stack, Valkey or Bitnami sets.
# Variables become KVSTASH_DEFAULT_*, so a configuration file and this image's own variables
# override them. Messages name variables, but do not show their values.
set -euf

# Everything that those images read, according to their documentation and entry points:
# kind, name or pattern, treatment, detail. The first row that matches counts.
# A row for REDIS_X also covers VALKEY_X and REDIS_X_FILE, and MASTER also covers PRIMARY.
# A row with "redis" also covers "valkey".
TABLE=(
    # Redis and Valkey
    'program  */docker-entrypoint.sh             wrapper'
    'program  */redis-server                     server'
    'program  */redis-sentinel                   sentinel'
    'file     /usr/local/etc/redis/redis.conf    unread'
    'variable VALKEY_EXTRA_FLAGS                 options'
    'variable SKIP_FIX_PERMS                     harmless'
    'variable SKIP_DROP_PRIVS                    harmless'
    'variable REDIS_VERSION                      harmless'
    # Redis Stack
    'program  */redis-stack-server               server'
    'program  /entrypoint.sh                     server'
    'file     /redis-stack.conf                  config'
    'file     /etc/redis-stack.conf              unread'
    'variable REDIS_ARGS                         options'
    'variable REDIS_DATA_DIR                     setting DIR'
    'variable REDISEARCH_ARGS                    module redisearch.so'
    'variable REDISJSON_ARGS                     module rejson.so'
    'variable REDISBLOOM_ARGS                    module redisbloom.so'
    'variable REDISTIMESERIES_ARGS               module redistimeseries.so'
    'variable REDISGRAPH_ARGS                    module redisgraph.so'
    'variable REDISGEARS_ARGS                    module redisgears.so'
    # Bitnami; "combined" variables depend on each other, so functions below translate them
    'program  /opt/bitnami/scripts/redis/entrypoint.sh      wrapper'
    'program  /opt/bitnami/scripts/redis/run.sh             bitnami'
    'program  /run.sh                                       bitnami'
    'program  /opt/bitnami/scripts/redis-cluster/*          refused cluster'
    'program  /opt/bitnami/scripts/redis-sentinel/*         refused sentinel'
    'file     /opt/bitnami/redis/mounted-etc/redis.conf     config'
    'file     /opt/bitnami/redis/etc/redis.conf             config'
    'file     /opt/bitnami/redis/mounted-etc/overrides.conf config'
    'file     /opt/bitnami/redis-sentinel                   refused sentinel'
    'file     /bitnami/redis-sentinel                       refused sentinel'
    'variable REDIS_EXTRA_FLAGS                  options'
    'variable REDIS_PASSWORD                     setting REQUIREPASS'
    'variable REDIS_ACLFILE                      setting ACLFILE'
    'variable REDIS_PORT_NUMBER                  setting PORT'
    'variable REDIS_MASTER_PASSWORD              setting MASTERAUTH'
    'variable REDIS_REPLICA_IP                   setting REPLICA_ANNOUNCE_IP'
    'variable REDIS_REPLICA_PORT                 setting REPLICA_ANNOUNCE_PORT'
    'variable ALLOW_EMPTY_PASSWORD               combined'
    'variable REDIS_ALLOW_REMOTE_CONNECTIONS     combined'
    'variable REDIS_DISABLE_COMMANDS             combined'
    'variable DISABLE_COMMANDS                   combined'
    'variable REDIS_OVERRIDES_FILE               combined'
    'variable REDIS_AOF_ENABLED                  combined'
    'variable REDIS_RDB_POLICY                   combined'
    'variable REDIS_RDB_POLICY_DISABLED          combined'
    'variable REDIS_REPLICATION_MODE             combined'
    'variable REDIS_MASTER_HOST                  combined'
    'variable REDIS_MASTER_PORT_NUMBER           combined'
    'variable REDIS_TLS_ENABLED                  combined'
    'variable REDIS_TLS_PORT_NUMBER              tls TLS_PORT'
    'variable REDIS_TLS_PORT                     tls TLS_PORT'
    'variable REDIS_TLS_CERT_FILE                tls TLS_CERT_FILE'
    'variable REDIS_TLS_KEY_FILE                 tls TLS_KEY_FILE'
    'variable REDIS_TLS_KEY_FILE_PASS            tls TLS_KEY_FILE_PASS'
    'variable REDIS_TLS_CA_FILE                  tls TLS_CA_CERT_FILE'
    'variable REDIS_TLS_CA_DIR                   tls TLS_CA_CERT_DIR'
    'variable REDIS_TLS_DH_PARAMS_FILE           tls TLS_DH_PARAMS_FILE'
    'variable REDIS_TLS_AUTH_CLIENTS             tls TLS_AUTH_CLIENTS'
    'variable REDIS_IO_THREADS*                  harmless'
    'variable REDIS_DATABASE                     harmless'
    'variable REDIS_DNS_RETRIES                  harmless'
    'variable BITNAMI_DEBUG                      harmless'
    'variable OPENSSL_FIPS                       unread'
    'variable REDIS_NODES                        refused cluster'
    'variable REDIS_CLUSTER_*                    refused cluster'
    'variable REDIS_MASTER_SET                   refused sentinel'
    'variable REDIS_SENTINEL_*                   refused sentinel'
)
declare -A ADVICE=(
    [cluster]='To form a cluster, remove it and set KVSTASH_CLUSTER_ENABLED=yes and'
    [sentinel]='Remove it. For a replica, set REDIS_MASTER_HOST. For a sentinel, use the command'
)
ADVICE[cluster]+=' KVSTASH_CLUSTER_MEMBERS="HOST HOST HOST"; see docs/cluster.md.'
ADVICE[sentinel]+=' "kvstash-sentinel FILE"; see docs/high-availability.md.'

declare -A given=()  # by a variable's name in TABLE: its name in the environment
declare -A unused=() # names in the environment that nothing has applied yet
applied=()           # variables, files and volumes, for the log
options=()           # for the server, before those of the command
config=              # the configuration file found at a fixed path
unread_file=         # such a file that is not read

say() { echo "kvstash-start: $*" >&2; }
fail() { say "$@"; exit 1; }
refuse() { fail "$1 is not supported by this image. ${ADVICE[$2]}"; }

# ---- the table and the environment ---------------------------------------------------------------

# split_row ROW: sets kind, pattern, treatment and detail.
split_row() {
    # shellcheck disable=SC2086 # several words are meant
    set -- $1
    kind=$1 pattern=$2 treatment=$3 detail=${4:-}
}

# look_up KIND NAME: splits the row for NAME, or fails.
look_up() {
    local row
    for row in "${TABLE[@]}"; do
        split_row "$row"
        # shellcheck disable=SC2053 # a pattern is meant
        [[ $kind != "$1" || $2 != $pattern ]] || return 0
    done
    treatment=
    return 1
}

# Kubernetes sets variables such as REDIS_REPLICA_PORT for every Service in the namespace.
is_service_link() {
    [[ ${!1} == tcp://* || $1 == *_SERVICE_@(HOST|PORT*) || $1 == *_PORT_+([0-9])_* ]]
}

collect_variables() {
    local name key
    for name in $(compgen -e); do
        if [[ -z ${!name:-} ]] || is_service_link "$name"; then continue; fi
        key=${name/#VALKEY_/REDIS_}
        for key in "$name" "${key/_PRIMARY_/_MASTER_}"; do
            look_up variable "$key" && break
            key=${key%_FILE}
            look_up variable "$key" && break
        done
        [[ $treatment != harmless && ($treatment || $key == REDIS_*) ]] || continue
        unused[$name]=yes
        # The names come sorted, so REDIS_X wins over VALKEY_X; and X_FILE wins over X.
        [[ ${given[$key]:-} && $name != "${given[$key]}_FILE" ]] || given[$key]=$name
    done
}

# read_secret VARIABLE: sets value to the content of the file that the variable names.
read_secret() {
    value=$(cat -- "${!1}") ||
        fail "cannot read the file that $1 names. Mount it, and let user $EUID read it."
}

read_own_secrets() {
    local name
    for name in KVSTASH_{REQUIREPASS,AUTH_PASSWORD,MASTERAUTH,TLS_KEY_FILE_PASS}; do
        [[ -v ${name}_FILE ]] || continue
        read_secret "${name}_FILE"
        export "$name=$value"
        unset "${name}_FILE"
    done
}

# take KEY: sets value and marks the variable as applied. Fails if it is not set.
take() {
    local name=${given[$1]:-}
    value=
    [[ $name ]] || return 1
    value=${!name}
    if [[ $name == *_FILE_FILE || ($name == *_FILE && $1 != *_FILE) ]]; then
        read_secret "$name"
        [[ $value ]] || return 1
    fi
    [[ -z ${unused[$name]:-} ]] || applied+=("$name")
    unset "unused[$name]"
}

# is_yes KEY [DEFAULT]
is_yes() {
    take "$1" || value=${2:-no}
    value=${value//[\"\'[:space:]]/} # a compose file's list and an env_file keep quotes
    case ${value,,} in
    yes | y | true | on | 1) return 0 ;;
    no | n | false | off | 0) return 1 ;;
    esac
    # Older images started with any value of these two, and "no" is their safe meaning.
    [[ $1 == @(ALLOW_EMPTY_PASSWORD|REDIS_RDB_POLICY_DISABLED) ]] ||
        fail "${given[$1]} must be yes or no."
    say "${given[$1]} is neither yes nor no, so it counts as no."
    return 1
}

set_default() { export "KVSTASH_DEFAULT_$1=$2"; }

add_words() {
    # shellcheck disable=SC2206 # the other images split at spaces too, and keep quotes
    options+=($1)
}

# translate TREATMENT: applies all variables whose rows have it.
translate() {
    local key
    for key in "${!given[@]}"; do
        look_up variable "$key" && [[ $treatment == "$1" ]] && take "$key" || continue
        case $1 in
        setting | tls) set_default "$detail" "$value" ;;
        module) add_words "--loadmodule $detail $value" ;;
        refused) [[ ${value,,} == @(no|false) ]] || refuse "${given[$key]}" "$detail" ;;
        esac
    done
}

# take_options KEY COMMAND...: a shell in the command may have expanded the variable already.
take_options() {
    local words i
    take "$1" || return 0
    # shellcheck disable=SC2206 # as in add_words
    words=($value)
    [[ " ${*:2} " != *" ${words[*]} "* ]] || return 0
    for ((i = 0; i < ${#words[@]}; i++)); do
        if [[ ${words[i]} == --dir && ${words[i + 1]:-} ]] &&
            has_data "${KVSTASH_FORMER_DIR:-}"; then
            set_default DIR "${words[++i]}" # an option would hide data that an older image wrote
        else
            options+=("${words[i]}")
        fi
    done
}

# ---- Bitnami's variables -------------------------------------------------------------------------

translate_persistence() {
    if [[ ${given[REDIS_AOF_ENABLED]:-} ]]; then
        if is_yes REDIS_AOF_ENABLED; then value=yes; else value=no; fi
        set_default APPENDONLY $value
    fi
    if is_yes REDIS_RDB_POLICY_DISABLED; then set_default SAVE ''; fi
    # Bitnami's own example has quotes inside the value: "900#1 300#10"
    if take REDIS_RDB_POLICY; then set_default SAVE "${value//[#\"]/ }"; fi
}

# By default TLS takes over port 6379, and there is no port without TLS.
translate_tls() {
    is_yes REDIS_TLS_ENABLED || return 0
    [[ ${given[REDIS_TLS_CERT_FILE]:-}${KVSTASH_TLS_CERT_FILE:-}$config ]] ||
        fail "${given[REDIS_TLS_ENABLED]} needs a certificate." \
            "Set REDIS_TLS_CERT_FILE, REDIS_TLS_KEY_FILE and REDIS_TLS_CA_FILE."
    set_default TLS_PORT 6379
    translate tls
    [[ ${KVSTASH_DEFAULT_PORT:-6379} != "$KVSTASH_DEFAULT_TLS_PORT" ]] || set_default PORT 0
    [[ -z ${given[REDIS_REPLICATION_MODE]:-} ]] || set_default TLS_REPLICATION yes
}

translate_replication() {
    local host name=${given[REDIS_REPLICATION_MODE]:-}
    take REDIS_REPLICATION_MODE || return 0
    case $value in
    master | primary) ;;
    slave | replica)
        take REDIS_MASTER_HOST ||
            fail "$name asks for a replica, but no primary is named." \
                "Set REDIS_MASTER_HOST or VALKEY_PRIMARY_HOST."
        host=$value
        take REDIS_MASTER_PORT_NUMBER || value=6379
        set_default REPLICAOF "$host $value"
        ;;
    *) say "$name is ignored, because it is not master, primary, slave or replica." ;;
    esac
    # A primary needs it too, because a failover can make it a replica.
    if take REDIS_MASTER_PASSWORD || take REDIS_PASSWORD; then set_default MASTERAUTH "$value"; fi
}

translate_access() {
    local name
    is_yes REDIS_ALLOW_REMOTE_CONNECTIONS yes || set_default BIND '127.0.0.1 -::1'
    is_yes ALLOW_EMPTY_PASSWORD || return 0
    for name in "${!unused[@]}"; do
        [[ $name != @(REDIS|VALKEY)_PASSWORD_FILE ]] || unread_file="the empty file of $name"
    done
    if [[ $unread_file ]]; then
        say "protected mode stays on despite ALLOW_EMPTY_PASSWORD, because $unread_file is not" \
            "used. Remove that file, or set KVSTASH_PROTECTED_MODE=no."
    else
        set_default PROTECTED_MODE no
    fi
}

disable_commands() {
    local name
    take REDIS_DISABLE_COMMANDS || take DISABLE_COMMANDS || return 0
    for name in ${value//,/ }; do options+=(--rename-command "$name" ''); done
}

translate_bitnami() {
    translate refused
    if [[ $style == bitnami || $config == /opt/bitnami/* ||
        ${given[REDIS_PASSWORD]:-}${given[ALLOW_EMPTY_PASSWORD]:-} ]]; then
        set_default PORT 6379
        set_default APPENDONLY yes
    fi
    translate setting
    translate_persistence
    translate_tls
    translate_replication
    translate_access
}

# ---- files and volumes ---------------------------------------------------------------------------

names_config() {
    local word previous=
    for word; do
        [[ $word != @(-|-c|--config|--config=*|--redis-conf*) ]] || return 0
        [[ $word != *.@(conf|yaml|yml) || $previous == --cluster-config-file ]] || return 0
        previous=$word
    done
    [[ ${1:--} != -* ]]
}

# consider_file PATH COMMAND...: treats it as $treatment says. The server reads one file.
consider_file() {
    local path=$1
    shift
    [[ -e $path && $path != "$config" && "$*" != *"$path"* ]] || return 0
    [[ $treatment != refused ]] || refuse "$path" "$detail"
    if [[ $treatment == config && -z $config ]] && ! names_config "$@"; then
        config=$path
        applied+=("$path")
    elif ! grep -qsxF "include $path" -- "${config:-/dev/null}"; then
        unread_file=$path
        say "$path is not read automatically. To use it, name it in the command" \
            "(redis-server $path), or include it from your configuration file."
    fi
}

find_config() {
    local row path
    for row in "${TABLE[@]}"; do
        split_row "$row"
        [[ $kind == file ]] || continue
        if [[ $pattern == */overrides.conf ]] && take REDIS_OVERRIDES_FILE; then
            [[ -e $value ]] || fail "${given[REDIS_OVERRIDES_FILE]} names a file that does not" \
                "exist. Mount the file, or remove the variable."
            consider_file "$value" "$@"
        fi
        for path in "$pattern" "${pattern//redis/valkey}"; do consider_file "$path" "$@"; done
    done
}

has_data() { [[ -e $1/kvstash.id ]]; }

# root.sh creates Bitnami's directories, so that a new named volume inherits their permissions.
# They are sticky; a directory that is not sticky, or is a mount point, comes from the user.
is_volume() { [[ -d $1 ]] && { [[ ! -k $1 ]] || mountpoint -q "$1"; }; }

# Prints the data directory in a volume at /bitnami or below, if there is one.
bitnami_dir() {
    local path products=(/bitnami/redis /bitnami/valkey)
    [[ ${given[*]} != *VALKEY_* ]] || products=(/bitnami/valkey /bitnami/redis)
    for path in "${products[@]/%//data}"; do
        if [[ -d $path && $(ls -A "$path" 2>&1) ]]; then echo "$path" && return; fi
    done
    for path in "${products[@]}"; do
        if is_volume "$path/data" || is_volume "$path"; then echo "$path/data" && return; fi
    done
    if is_volume /bitnami; then echo "${products[0]}/data"; fi
}

use_bitnami_volume() {
    local dir
    dir=$(bitnami_dir)
    [[ $dir ]] || return 0
    if has_data "$dir"; then
        export KVSTASH_FORMER_DIR=$dir
        if [[ $style == none && ${KVSTASH_DIR:-} ]] && ! has_data "$KVSTASH_DIR"; then
            say "KVSTASH_DIR is ignored, because the data are in $dir. To switch, move its files."
            unset KVSTASH_DIR
        fi
    fi
    if [[ ${KVSTASH_DIR:-} ]]; then
        [[ $KVSTASH_DIR -ef $dir ]] || say "$dir is not used, because KVSTASH_DIR is set."
        return 0
    fi
    { mkdir -p "$dir" && [[ -w $dir ]]; } || has_data "${KVSTASH_FORMER_DIR:-}" ||
        fail "user $EUID cannot write to $dir. If Bitnami's image created the volume, add" \
            "'user: \"1001\"' to the service; otherwise run 'chown -R $EUID' on the volume."
    set_default DIR "$dir"
    applied+=("$dir")
}

# Redis Stack's image overrides the dir of its file, so that is not where the volume is.
use_stack_dir() {
    local dir=${KVSTASH_DEFAULT_DIR:-/data} former=${KVSTASH_FORMER_DIR:-}
    [[ $config == /redis-stack.conf && -z ${KVSTASH_DIR:-} ]] || return 0
    if [[ $dir -ef $former ]] || ! has_data "$former"; then export KVSTASH_DIR=$dir; fi
}

# Redis's image keeps its data in the service's working_dir, so the volume may be there.
warn_of_working_dir() {
    [[ ${KVSTASH_DEFAULT_DIR:-} == /data && -z ${KVSTASH_DIR:-} && ! . -ef /data ]] || return 0
    say "the working directory is $PWD, but the data go to /data unless dir is an absolute path." \
        "If your volume is at $PWD, set KVSTASH_DIR=$PWD."
}

# ---- programs ------------------------------------------------------------------------------------

# report WHY: lists what was applied, and what was not.
report() {
    [[ ${#applied[@]} == 0 ]] || say "applied from the setup for another image: ${applied[*]}"
    [[ ${#unused[@]} == 0 ]] || say "ignored: ${!unused[*]} ($1); see docs/containers.md."
}

# The sentinel's file starts with the lines in KVSTASH_SENTINEL. The sentinel rewrites the file, so
# FILE.seed keeps those lines for comparison.
seed_sentinel() {
    [[ $1 ]] || fail "KVSTASH_SENTINEL needs a file: use 'kvstash-sentinel /data/sentinel.conf'."
    if [[ ! -e $1 ]]; then
        (umask 077 && printf '%s\n' "$KVSTASH_SENTINEL" | tee "$1.seed" >"$1")
    elif [[ $(cat "$1.seed" 2>/dev/null) != "$(printf '%s' "$KVSTASH_SENTINEL")" ]]; then
        say "KVSTASH_SENTINEL has no effect, because $1 already exists." \
            "Edit that file, or delete it to have it created from the variable."
    fi
}

start_sentinel() {
    [[ -z ${KVSTASH_SENTINEL:-} ]] || seed_sentinel "${1:-}"
    take_options VALKEY_EXTRA_FLAGS "$@"
    report "a sentinel takes its settings from its file"
    exec kvstash-sentinel "$@" "${options[@]}"
}

# style is "none" without a command, "own" for options or a file, else the program's treatment.
# As in Bitnami's image, another command switches its variables off. So does this image's own
# password: the other variables may then belong to an application that shares the env_file.
start_server() {
    local why="unknown, or without effect in this setup" first=()
    # shellcheck disable=SC2086 # several words are meant
    find_config "$@" ${REDIS_ARGS:-} ${VALKEY_EXTRA_FLAGS:-}
    use_bitnami_volume
    if [[ $style != @(none|bitnami) ]]; then
        why="the service has a command, so pass these settings as options"
    elif [[ $style == none && ${KVSTASH_REQUIREPASS:-}${KVSTASH_AUTH_PASSWORD:-} ]]; then
        why="a KVSTASH_ variable sets the password, so use KVSTASH_ variables for these too"
    else
        translate_bitnami
    fi
    if take REDIS_DATA_DIR; then set_default DIR "$value"; fi
    [[ $style != server ]] || first=(redis-server)
    while [[ ${1:--} != -* ]]; do first+=("$1") && shift; done
    [[ -z $config ]] || first+=(--redis-conf "$config" --daemonize no)
    take_options REDIS_ARGS "${first[@]}" "$@"
    take_options REDIS_EXTRA_FLAGS "$@"
    [[ $style != @(none|bitnami) ]] || disable_commands
    translate module
    options+=("$@")
    take_options VALKEY_EXTRA_FLAGS "$@"
    use_stack_dir
    warn_of_working_dir
    report "$why"
    exec kvstash "${first[@]}" "${options[@]}"
}

# redis-server FILE --sentinel starts a sentinel.
start_server_or_sentinel() {
    local word others=()
    for word; do [[ $word == --sentinel ]] || others+=("$word"); done
    [[ ${#others[@]} == "$#" ]] || start_sentinel "${others[@]}"
    start_server "$@"
}

# look_up_program WORD: a script of the user's at a row's exact path is not the other image's.
look_up_program() {
    local path=/${1#/}
    look_up program "${path//valkey/redis}" || return 1
    [[ $pattern == \** || ! $(type -P -- "$1") || $1 -ef $0 ]]
}

main() {
    read_own_secrets
    collect_variables
    if look_up_program "$0"; then set -- "$0" "$@"; fi # called through a link of root.sh
    while [[ $# != 0 && $1 != -* ]] && look_up_program "$1"; do
        style=$treatment
        case $style in
        wrapper) shift ;;
        refused) refuse "the command $1" "$detail" ;;
        sentinel) start_sentinel "${@:2}" ;;
        *) start_server_or_sentinel "${@:2}" ;;
        esac
    done
    style=own
    case ${1:-} in
    '') style=none ;;
    kvstash) shift ;;
    kvstash-sentinel) start_sentinel "${@:2}" ;;
    -* | *.conf | *.yaml | *.yml) ;;
    *)
        [[ ! -x $(type -P -- "$1") ]] || exec "$@"
        [[ -e $1 ]] || fail "the command starts with '${1%% *}', which is neither a program nor a" \
            "file in this image. Write it as 'redis-server [FILE] [--OPTION VALUE ...]'."
        ;;
    esac
    start_server "$@"
}

main "$@"

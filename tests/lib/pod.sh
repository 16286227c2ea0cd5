# shellcheck shell=bash
# What the tests with containers share: podman, with images of its own in build-containers/. Debian's
# is made there by tests/package/root, and has nothing else. All stays for the next test; begin anew
# with `rm -r build-containers`. Sourced in the project's folder, as root.
./scripts/setup containers
store=$PWD/build-containers log=build-containers/${0##*/}.log
mkdir -p "$store"
# crun refuses a host that has control groups of both versions
pod() { podman --root "$store/images" --runroot "$store/run" --runtime "$(command -v runc)" "$@"; }
# podman's own may be more than this machine allows
limits=(--ulimit "nofile=1024:$(ulimit -H -n)" --ulimit nproc=4000:8000)
# The version of Debian below our image. A test may set another one before it calls make_debian.
debian=$(sed -n 's/^ARG DEBIAN=//p' packaging/container/Dockerfile)
suites=([12]=bookworm [13]=trixie)

# make_debian [ARCH ...]: the images that ours begin with, for this processor or for these
make_debian() {
    local arch tag
    [ $# -gt 0 ] || set -- "$(dpkg --print-architecture)"
    for arch; do
        pod image exists "debian$debian-$arch" || import_debian "$arch" >"$log" 2>&1 ||
            { tail -n 40 "$log"; return 1; }
    done
    for tag in "$debian" "$debian-slim"; do
        tag=docker.io/library/debian:$tag
        ! pod manifest exists "$tag" || pod manifest rm "$tag" >/dev/null
        pod manifest create "$tag" >/dev/null
        for arch; do
            pod manifest add "$tag" "containers-storage:localhost/debian$debian-$arch" >/dev/null
        done
    done
}

import_debian() {
    local root=$store/debian$debian-$1
    rm -rf --one-file-system "$root" &&
        ARCH=$1 SUITE=${suites[debian]} tests/package/root "$root" &&
        tar -C "$root" -c . | pod import -q --arch "$1" - "debian$debian-$1" &&
        rm -rf --one-file-system "$root"
}

# build OPTION ...: an image. What its steps print is in build-containers/log.
build() {
    pod build --pull=never --network host "${limits[@]}" "$@" >"$log" 2>&1 ||
        { tail -n 40 "$log"; return 1; }
}

# build_ours OPTION ...: our image, compiled plainly, as it is only tried. IMAGE_OPTIONS in the
# environment replaces these options of configure.
build_ours() {
    build --build-arg OPTIONS="${IMAGE_OPTIONS---disable-lto CFLAGS=-O1}" \
        --build-arg SOURCE_COMMIT="$(scripts/commit)" -f packaging/container/Dockerfile "$@" .
}

# build_with FOLDER OPTION ...: our image, with that folder's programs in place of the first stage
build_with() {
    local context=$store/context
    rm -rf "$context"
    mkdir -p "$context/packaging" "$context/out/usr/bin"
    cp -r packaging/container "$context/packaging"
    cp LICENSE NOTICE.md "$context"
    install "$1"/kvstash{,-cli,-sentinel} "$context/out/usr/bin"
    strip --strip-debug "$context"/out/usr/bin/*
    debian=$(cut -d . -f 1 /etc/debian_version) # these programs need this machine's libraries
    make_debian
    sed -n "/^FROM.*slim/,$ { s/--from=build //; s/\${DEBIAN}/$debian/; p; }" \
        packaging/container/Dockerfile >"$context/Dockerfile"
    build "${@:2}" "$context"
}

# podman-compose finds podman in the path.
make_podman() {
    mkdir -p "$store/bin"
    printf '#!/bin/sh\nexec %q --root %q --runroot %q --runtime %q "$@"\n' "$(command -v podman)" \
        "$store/images" "$store/run" "$(command -v runc)" >"$store/bin/podman"
    chmod +x "$store/bin/podman"
}

# compose WORD ...: for the caller's $project and $file
compose() {
    PATH=$store/bin:$PATH podman-compose -p "${project:?}" -f "${file:?}" \
        --podman-run-args="--pull=never ${limits[*]}" "$@" >>"$log" 2>&1
}

# becomes TEXT COMMAND...: the command's output contains the text within a minute
becomes() {
    local end=$((SECONDS + 60)) said
    until said=$("${@:2}" 2>&1) && [[ $said == *"$1"* ]]; do
        if [ $SECONDS -ge $end ]; then
            tail -n 40 "$log"
            echo "FAILED: ${*:2} says '$said', not '$1'"
            exit 1
        fi
        sleep 1
    done
}

remove_services() {
    pod rm -fa -t 5 >/dev/null
    pod volume prune -f >/dev/null
    pod network prune -f >/dev/null
}

# let_go: nothing runs or is mounted any more
let_go() {
    [ -z "${name:-}" ] || pod rm -f -t 20 "$name" >/dev/null 2>&1 || true
    umount "$store/images/overlay" 2>/dev/null || true
}

# From the project's folder: docker build -t kvstash -f packaging/container/Dockerfile .
# For other processors, see docs/containers.md. The builder's own one compiles for all of them; only the
# installation of libraries is emulated. Old builders (podman 4, Docker 20) do not say which one they
# have: they need one for amd64.
# With 12, the image has etcd 3.4, as up to 0.9.0 (docs/upgrades.md).
ARG DEBIAN=13
FROM --platform=${BUILDPLATFORM:-linux/amd64} debian:${DEBIAN} AS build
ARG TARGETARCH
WORKDIR /source
# what the build needs stands in debian/control alone; kvstash-trace, which has no use in a
# container, is left out
COPY debian/control debian/control
RUN arch=${TARGETARCH:-$(dpkg --print-architecture)} && \
    dpkg --add-architecture "$arch" && apt-get update -qq && \
    apt-get build-dep -y -qq --no-install-recommends --host-architecture "$arch" \
        --build-profiles=pkg.kvstash.notrace ./ && \
    dpkg-architecture -a "$arch" -q DEB_HOST_GNU_TYPE >/host && \
    apt-get install -y -qq --no-install-recommends "gcc-$(tr _ - </host)"
COPY . .
# Options of configure. With any, such as --disable-lto, the image is not tuned, and is built sooner.
ARG OPTIONS=
# for --version, INFO and crash reports; the image is built without .git
ARG SOURCE_COMMIT=
RUN autoreconf -fi
WORKDIR /source/build-image
# The tuned build (see scripts/build) runs a training program, which must be for this processor.
RUN [ -n "$OPTIONS" ] || [ "$(cat /host)" != "$(dpkg-architecture -q DEB_BUILD_GNU_TYPE)" ] || { \
    ../configure --quiet --host="$(cat /host)" --enable-profile=make && \
    make -s -j"$(nproc)" tests/bench/exec_cost; }
# A builder's /dev/shm is too small for the training.
# Crash reports take the names of functions from the symbol table, so that stays.
RUN if [ -f Makefile ]; then \
        KVTEST_REGIONS=/var/tmp tests/bench/exec_cost 100000 10 && make -s clean && \
        OPTIONS=--enable-profile=use; \
    fi && \
    host=$(cat /host) && ../configure --quiet --prefix=/usr --host="$host" $OPTIONS && \
    make -s -j"$(nproc)" install-binPROGRAMS DESTDIR=/out && \
    "$host-strip" --strip-debug /out/usr/bin/*

# podman 4 would go on with the builder's processor
FROM --platform=${TARGETPLATFORM:-linux/amd64} debian:${DEBIAN}-slim
COPY packaging/container/root.sh /root.sh
RUN sh /root.sh && rm /root.sh
COPY --from=build /out/usr/bin/ /usr/bin/
COPY LICENSE NOTICE.md /usr/share/doc/kvstash/
# they must be for this processor, and find their libraries
RUN kvstash --version && kvstash-cli --version
COPY packaging/container/start.sh /usr/local/bin/kvstash-start
COPY packaging/container/health.sh /usr/local/bin/kvstash-health
# A configuration file, other variables and options all override this default.
ENV KVSTASH_DEFAULT_DIR=/data
# Images up to 0.5.0 wrote here even if a file named another directory.
ENV KVSTASH_FORMER_DIR=/data
# Clients of Redis's image expect this port. It is open unless a port is set.
ENV KVSTASH_EXTRA_PORT=6379
# by number, so that Kubernetes sees with runAsNonRoot that it is not root
USER 999
WORKDIR /data
VOLUME /data
EXPOSE 6379 6380
# the server saves before it ends
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["kvstash-health"]
ENTRYPOINT ["kvstash-start"]

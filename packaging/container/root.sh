#!/bin/sh
# What the image has besides the programs: the libraries that they need, etcd for kvstash-sentinel, redis-cli for health
# checks and by hand, the names of Redis's and Valkey's programs, the user, the directory. In a fresh Debian root, as root.
set -eu
# Debian 13's redis-tools are no longer under a BSD licence, so the image has Valkey's.
case $(cat /etc/debian_version) in
12.*) tools=redis alias=valkey libraries="libconfig9 libcurl4 libgeos-c1v5 libicu72 libmicrohttpd12 libssl3 libutf8proc2" ;;
*) tools=valkey alias=redis libraries="libconfig11 libcurl4t64 libgeos-c1t64 libicu76 libmicrohttpd12t64 libssl3t64 libutf8proc3" ;;
esac
apt-get update -qq
# Debian publishes its images less often than its fixes, and OpenSSL is among their packages.
apt-get upgrade -y -qq
# shellcheck disable=SC2086 # several words are meant
apt-get install -y -qq --no-install-recommends ca-certificates etcd-server libev4 libyaml-0-2 libjansson4 liblz4-1 liblzf1 libpcre2-8-0 libstemmer0d liburing2 libzstd1 $libraries $tools-tools
rm -rf /var/lib/apt/lists/*
for name in redis-server valkey-server redis-stack-server redis-sentinel valkey-sentinel docker-entrypoint.sh; do
    ln -s kvstash-start /usr/local/bin/$name
done
for name in cli benchmark check-aof check-rdb; do
    ln -s $tools-$name /usr/bin/$alias-$name
done
useradd --system --uid 999 --home-dir /data --shell /usr/sbin/nologin kvstash
# open to all, as the container may run as any user (--user, OpenShift); files in it are their owner's alone
install -d -m 1777 -o kvstash -g kvstash /data
# A new named volume takes its permissions from the image's directory, or else only root could write
# to it. start.sh recognizes these directories by their sticky bit.
for product in redis valkey; do
    install -d -m 1777 -o kvstash -g kvstash /bitnami /bitnami/$product /bitnami/$product/data
    mkdir -p /opt/bitnami/scripts/$product
    ln -s /usr/local/bin/kvstash-start /opt/bitnami/scripts/$product/run.sh
    ln -s /usr/local/bin/kvstash-start /opt/bitnami/scripts/$product/entrypoint.sh
done

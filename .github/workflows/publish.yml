# Publishes a tag of scripts/release under the name of the repository in which it runs: archives and
# package as a release, image and chart in GitHub's registry. CONTRIBUTING.md has the procedure.
name: publish

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  files:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container:
      image: debian:12
      # The training needs shared memory. The archive's test mounts file systems in its roots.
      options: --init --shm-size 4g --privileged
    steps:
      - name: Upgrade the libraries, and install git, so that the checkout is a repository
        run: |
          apt-get update
          apt-get upgrade -y
          apt-get install -y --no-install-recommends ca-certificates git openssl python3 xz-utils
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: The tag must name the version of the source
        run: grep -Fx "#define KVSTASH_VERSION \"${GITHUB_REF_NAME#v}\"" lib/base/version.h
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: ./scripts/archive build-files
      - run: tests/package/archive build-files/*.tar.gz glibc-2.34 bookworm
      - run: ./scripts/package && cp build-package/*.deb build-files
      - run: tests/package/distcheck build-files
      - uses: actions/upload-artifact@v4
        with:
          name: files
          path: build-files
          if-no-files-found: error

  publish:
    needs: files
    runs-on: ubuntu-latest
    timeout-minutes: 180
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
        with:
          name: files
          path: build-files
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: azure/setup-helm@v4
      - name: Name the image; registries take only lower case
        run: |
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
          echo "VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
      - name: Pack the chart, with that image as its default
        run: |
          cp -rL packaging/helm build-chart
          sed -i "/^# Build the image/d; s|^  repository: kvstash$|  repository: $IMAGE|" \
            build-chart/values.yaml
          helm package build-chart --destination build-files
          helm template "build-files/kvstash-$VERSION.tgz" --set auth.password=unused |
            grep -F "$IMAGE:$VERSION"
      - name: Log in to the registry
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
      - name: Build and push the image
        run: |
          docker buildx build --push --platform linux/amd64,linux/arm64 --tag "$IMAGE:$VERSION" \
            --build-arg SOURCE_COMMIT="$(scripts/commit)" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --file packaging/container/Dockerfile .
      - run: helm push "build-files/kvstash-$VERSION.tgz" "oci://$IMAGE/charts"
      - name: Publish the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          (cd build-files && sha256sum kvstash* >SHA256SUMS)
          gh release create "$GITHUB_REF_NAME" build-files/* --verify-tag \
            --title "kv-stash $VERSION" --notes-file - <<END
          - [Changes]($GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md)
          - Image: \`$IMAGE:$VERSION\`
          - Chart: \`oci://$IMAGE/charts/kvstash\`

          Check these files with SHA256SUMS. The checksums in the tag are those of another build.
          END

# Builds both images from the sources, with the classic builder or with BuildKit:
#
#   docker build -t partstore .
#   docker build --target minio -t partstore:minio .
#
# Releases are built without an engine, by scripts/package and scripts/release. tests/deploy checks that
# their images have the same settings and files as these.

# Go, Bash and coreutils. docker-compose.yml repeats both defaults.
ARG GO_IMAGE=golang:1.27.5-bookworm
# Debian, with APT sources that it can reach.
ARG DEBIAN_IMAGE=debian:12.11-slim

FROM ${DEBIAN_IMAGE} AS tools
WORKDIR /src
COPY scripts/image-files scripts/lib scripts/lib-minio-image scripts/
COPY deploy/minio deploy/minio
RUN scripts/image-files tools "$(dpkg --print-architecture)" /tools

FROM ${GO_IMAGE} AS programs
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# The build context has no Git history. Without VERSION, the programs report a version such as v1.2.3+devel.
ARG VERSION=
RUN scripts/image-files programs "$(go env GOARCH)" /programs
# Seconds to wait. Older versions of BuildKit fail if several Compose services create one tag at the same moment.
ARG DELAY=0
RUN sleep "$DELAY"

# scripts/image can build /tools and /programs on the host instead. It then uses one of the following
# stages on its own, without the --from flags.

# The replacement for MinIO's server and client images. Like the server's, it has no health check and
# exposes one port: reverse proxies and CI services act on both settings.
FROM scratch AS minio
COPY --from=tools /tools /
COPY --from=programs /programs/partd /programs/partctl /programs/partprobe /programs/NOTICES /programs/LICENSE /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
VOLUME /data
EXPOSE 9000
ENTRYPOINT ["/usr/bin/docker-entrypoint.sh"]
ARG VERSION=devel
ARG REVISION=
LABEL org.opencontainers.image.title="Partstore" \
      org.opencontainers.image.description="Erasure-coded object store that speaks S3 and QingStor" \
      org.opencontainers.image.licenses="Apache-2.0 AND LicenseRef-Debian-packages" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"

# The default image holds four static binaries, the notices that go with them, and nothing
# else: no shell, no package, no user database.
FROM scratch AS standard
COPY --from=programs /programs/partd /programs/partctl /programs/partload /programs/partprobe /programs/NOTICES /programs/LICENSE /
# A named volume mounted here for the first time takes this owner.
COPY --from=programs --chown=65532:65532 /programs/empty /data
COPY --from=programs --chown=65532:65532 /programs/empty /tmp
USER 65532:65532
ENV PATH=/ PARTSTORE_DATA_DIR=/data
VOLUME /data
WORKDIR /data
# S3, the console and QingStor. In this image, console_listen defaults to :9001.
EXPOSE 9000 9001 7070
# Swarm replaces an unhealthy container, so the start period outlasts a slow start. The first success ends it.
HEALTHCHECK --interval=5s --timeout=3s --start-period=3600s --retries=5 CMD ["/partprobe"]
ENTRYPOINT ["/partd"]
CMD ["serve"]
ARG VERSION=devel
ARG REVISION=
LABEL org.opencontainers.image.title="Partstore" \
      org.opencontainers.image.description="Erasure-coded object store that speaks S3 and QingStor" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"

# The image holds four static binaries, the notices that go with them, and nothing
# else: no shell, no package, no user database. scripts/image makes them on the host.
# scripts/package makes the same image without an engine; tests/deploy compares the two.
FROM scratch
COPY bin/image/partd bin/image/partctl bin/image/partload bin/image/partprobe bin/image/NOTICES LICENSE /
# A named volume mounted here for the first time takes this owner.
COPY --chown=65532:65532 bin/image/empty /data
COPY --chown=65532:65532 bin/image/empty /tmp
USER 65532:65532
ENV PATH=/ PARTSTORE_DATA_DIR=/data
VOLUME /data
WORKDIR /data
# S3, the console and QingStor. In this image, console_listen defaults to :9001.
EXPOSE 9000 9001 7070
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s --retries=5 CMD ["/partprobe"]
ENTRYPOINT ["/partd"]
CMD ["serve"]
ARG VERSION=devel
ARG REVISION=
LABEL org.opencontainers.image.title="Partstore" \
      org.opencontainers.image.description="Erasure-coded object store that speaks S3 and QingStor" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="$VERSION" \
      org.opencontainers.image.revision="$REVISION"

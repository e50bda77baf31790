# docker build -f k8s/Dockerfile -t lance:0.6.0 .
# package.py chooses the files, so this image has the same as that of `./dev package`.
FROM mambaorg/micromamba:2 AS micromamba

FROM debian:12 AS build
WORKDIR /source
# These packages have the image's tools. No version is pinned, so that fixes arrive.
# hadolint ignore=DL3008
RUN apt-get update \
  && apt-get install -y --no-install-recommends ca-certificates curl jq netcat-openbsd \
  && rm -rf /var/lib/apt/lists/*
# Debian 12 lacks GCC 16, CMake 4.4 and Python 3.15, so micromamba fetches them.
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY dev .
COPY config/toolchain.sh config/
RUN ./dev setup programs && config/toolchain.sh python
COPY . .
# For `lnc cluster nodes`: --build-arg LANCE_COMMIT=$(git rev-parse --short HEAD)
ARG LANCE_COMMIT
RUN ./dev build release lance lnc \
  && build/tools/python3 -B k8s/package.py build/release /image --unpacked

# A test compares these settings with CONFIG in package.py.
FROM scratch
COPY --from=build /image/ /
ENV PATH=/usr/local/bin:/usr/bin:/bin
USER 1992:1992
WORKDIR /var/lib/lance
VOLUME /var/lib/lance-anonymous
HEALTHCHECK --interval=2s --start-period=300s --retries=15 CMD ["/usr/share/lance/image/health"]
ENTRYPOINT ["/usr/share/lance/image/entrypoint"]

# docker build -f k8s/Dockerfile -t lance:0.6.0 .
# Built by the commands that everybody builds with.
FROM debian:12 AS build
WORKDIR /source
COPY dev .
RUN ./dev setup programs
COPY . .
# For `lnc cluster nodes`: --build-arg LANCE_COMMIT=$(git rev-parse --short HEAD)
ARG LANCE_COMMIT
RUN ./dev build release lance lnc

FROM debian:12-slim
# The Jobs need the tools, and the programs the libraries. No version is pinned, so that fixes arrive.
# hadolint ignore=DL3008
RUN apt-get update \
  && apt-get install -y --no-install-recommends \
    ca-certificates curl jq openssl \
    libcaf-core0.17 libcaf-io0.17 libcurl4 libexpat1 libisal2 liblz4-1 libnuma1 \
    libprometheus-cpp-core1.0 libre2-9 libsnappy1v5 libssl3 libstdc++6 libtomlplusplus3 \
    liburing2 libzstd1 \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /source/build/release/lance /source/build/release/lnc /usr/bin/
COPY --from=build /source/k8s/jobs/ /usr/share/lance/jobs/
USER 1992:1992
ENTRYPOINT ["/usr/bin/lance"]

# Carillon's programs and its PostgreSQL service, from their packages: docker build -t carillon .
FROM debian:12 AS build
COPY . /src
WORKDIR /src
RUN tools/package --out /packages carillon carillon-collector carillon-postgresql

FROM debian:12-slim
COPY --from=build /packages/*.deb /packages/
# Debian's own PostgreSQL server would never run.
RUN mkdir -p /etc/postgresql-common/createcluster.d \
    && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/carillon.conf \
    && apt-get update && apt-get install -y --no-install-recommends ca-certificates /packages/*.deb \
    && rm -rf /packages /var/lib/apt/lists/*
# The chart's pods run with this id, and PostgreSQL needs a name for it.
RUN useradd --uid 7480 --no-create-home --shell /usr/sbin/nologin carillon-pod
VOLUME /var/lib/carillon /var/lib/carillon-collector
EXPOSE 7480/tcp 7480/udp 7481 7490 5433
USER carillon
CMD ["carillond", "--config", "/etc/carillon/carillond.toml"]

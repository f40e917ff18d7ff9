# npm run release && docker build -f etc/docker/Dockerfile -t memdb .
FROM node:26-trixie-slim

COPY release/memdb-server-*.tgz /tmp/
RUN npm install --global --ignore-scripts /tmp/memdb-server-*.tgz \
 && rm -r /tmp/memdb-server-*.tgz /root/.npm \
 && useradd --system --uid 10001 memdb \
 && install -d -o memdb -g memdb -m 750 /var/lib/memdb /etc/memdb

USER memdb
VOLUME /var/lib/memdb
# 6379: for clients of Redis, with MEMDB_REDIS_LISTEN=0.0.0.0:6379.
# 26379: Sentinel, with MEMDB_REDIS_SENTINEL_LISTEN=0.0.0.0:26379. 8080: the command `manager`.
EXPOSE 10000 10100 6379 26379 8080
HEALTHCHECK --start-period=60s CMD ["memdb", "probe"]

# No key is in the image: auth.keys_file, /etc/memdb/keys.toml, is mounted.
ENTRYPOINT ["memdb"]
CMD ["server"]

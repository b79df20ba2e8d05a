# wn for servers: `wn anchor` by default, `wn relay` and all else by its arguments.
# Data is in the one volume, /data; the rest of the file system may be read-only.

FROM node:26-bookworm-slim AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
# Built with the Node.js that it will run on: V8's code cache is good for no other.
RUN npm run build

FROM node:26-bookworm-slim
# ssh refuses to run for a user id without an account: libnss-unknown invents one for any --user.
# tini removes ended processes that ssh and jobs leave behind, which Node.js as process 1 wouldn't.
RUN apt-get update \
 && apt-get install --yes --no-install-recommends ca-certificates git openssh-client tini \
 && groupadd --gid 10001 wn \
 && useradd --uid 10001 --gid wn --home-dir /data --no-create-home wn \
 && apt-get install --yes --no-install-recommends libnss-unknown \
 && rm -r /var/lib/apt/lists/*
ENV NODE_ENV=production \
    HOME=/data \
    WN_HOME=/data/anchor/device
COPY --from=build /src/package.json /src/oclif.manifest.json /src/LICENSE /src/NOTICE /opt/wn/
COPY --from=build /src/bin /opt/wn/bin
COPY --from=build /src/dist /opt/wn/dist
RUN ln -s /opt/wn/bin/wn.js /usr/local/bin/wn \
 && install -d -m 700 -o 10001 -g 10001 /data
USER 10001:10001
VOLUME /data
EXPOSE 5000 5001
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=15s --timeout=5s --start-period=20s --retries=3 \
  CMD ["node", "-e", "fetch('http://127.0.0.1:5001/healthz').then((r) => process.exit(r.ok ? 0 : 1), () => process.exit(1))"]
ENTRYPOINT ["tini", "--", "wn"]
CMD ["anchor", "--root", "/data/anchor", "--listen", ":5000", "--http", ":5001"]

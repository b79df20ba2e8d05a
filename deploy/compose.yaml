# Three anchors and a relay on one machine. For a trial, or one machine of three: an anchor
# that shares its disk with another protects against little. See docs/reference/operations.md.
#
#   docker compose -p wn -f deploy/compose.yaml up --detach --build
#
# To have them vote, by a name of this machine that they and the members reach it by (the KEYs are in their
# logs; copy each whole, since it ends with a secret that makes you the anchor's owner):
#
#   wn anchors add wn://KEY@HOST:5000 && wn anchors add wn://KEY@HOST:5010 && wn anchors add wn://KEY@HOST:5020

x-wn: &wn
  image: wn:local
  build:
    context: ..
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  tmpfs: ['/tmp:size=16m,mode=1777']
  # An anchor and a relay let what is under way end within 10 s.
  stop_grace_period: 15s
  mem_limit: 768m
  pids_limit: 128
  logging:
    driver: json-file
    options:
      max-size: 10m
      max-file: '3'

services:
  anchor-1:
    <<: *wn
    ports: ['5000:5000', '127.0.0.1:5001:5001']
    volumes: ['anchor-1:/data']

  anchor-2:
    <<: *wn
    ports: ['5010:5000', '127.0.0.1:5011:5001']
    volumes: ['anchor-2:/data']

  anchor-3:
    <<: *wn
    ports: ['5020:5000', '127.0.0.1:5021:5001']
    volumes: ['anchor-3:/data']

  relay:
    <<: *wn
    command: [relay, --listen, ':5100']
    environment:
      WN_HOME: /data/relay
    ports: ['5100:5100']
    volumes: ['relay:/data']
    # It has no HTTP; that it takes a connection is all there is to ask.
    healthcheck:
      test:
        - CMD
        - node
        - -e
        - >-
          require('node:net').connect(5100, '127.0.0.1')
          .once('connect', () => process.exit(0)).once('error', () => process.exit(1))
      interval: 15s
      timeout: 5s
      start_period: 20s
      retries: 3

volumes:
  anchor-1:
  anchor-2:
  anchor-3:
  relay:

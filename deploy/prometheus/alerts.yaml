# Alerts for anchors and jobs. Name this file under rule_files in prometheus.yml, and scrape each
# anchor's HTTP port in a job named wn-anchor. After a change: promtool test rules alerts.test.yaml
groups:
  - name: wn-anchor
    rules:
      - alert: WnAnchorDown
        expr: up{job="wn-anchor"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          repair: start wn anchor there, and check its disk

      # An election, a restart and a purge take seconds.
      - alert: WnNoMajority
        expr: wn_anchor_findings{kind="no_majority"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} reaches no majority in {{ $labels.workspace }}'
          repair: 'on a member: wn anchors status --check'

      - alert: WnAnchorCannotVote
        expr: wn_anchor_findings{kind="cannot_vote"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} cannot vote in {{ $labels.workspace }}'
          repair: 'on a member: wn anchors status --check'

      - alert: WnDecisionsForked
        expr: max by (workspace) (wn_anchor_findings{kind="forked_decisions"}) > 0
        labels: { severity: critical }
        annotations:
          summary: 'the decisions of {{ $labels.workspace }} have forked'
          repair: 'stop the pipelines; on a member: wn anchors status --check'

      - alert: WnDecisionsVoid
        expr: max by (workspace) (wn_anchor_findings{kind="void_decisions"}) > 0
        labels: { severity: warning }
        annotations:
          summary: 'a recovery has made decisions of {{ $labels.workspace }} void'
          repair: 'on a member: wn sync && wn anchors void'

      - alert: WnDrawsStopped
        expr: max by (workspace) (wn_anchor_findings{kind="draws_stopped"}) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'void decisions stop draws or claims in {{ $labels.workspace }}'
          repair: 'on a member: wn anchors status --check'

      - alert: WnTicketExpired
        expr: max by (workspace) (wn_anchor_findings{kind="ticket_expired"}) > 0
        labels: { severity: critical }
        annotations:
          summary: 'the ticket of an anchor or of CI has expired in {{ $labels.workspace }}'
          repair: 'on a member: wn anchors status --check'

      # The value is the number of servers.
      - alert: WnServerFailed
        expr: max by (workspace) (wn_anchor_findings{kind="unwritten_elsewhere"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'servers of {{ $labels.workspace }} have failed at a release'
          repair: 'on a member: wn sync, then wn status'

      - alert: WnServerSilent
        expr: max by (workspace) (wn_anchor_findings{kind="server_silent"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'servers of {{ $labels.workspace }} have not answered a release for an hour'
          repair: 'on a member: wn sync, then wn status'

      - alert: WnAnchorLags
        expr: max without (peer) (wn_anchor_peer_sync_age_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot sync {{ $labels.workspace }} with another anchor'
          repair: see peer_not_synced in its log

      # A sync heals most damage before this alert fires.
      - alert: WnAnchorDamaged
        expr: wn_anchor_damaged > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has damaged data in {{ $labels.workspace }}'
          repair: 'check its disk; on a device that has the data: wn sync'

      - alert: WnAnchorDiskFull
        expr: wn_anchor_disk_free_bytes <= wn_anchor_disk_reserve_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has no room for files'
          repair: free some space there

      # A queue that is only slow runs a job now and then. A scheduler has ten minutes to start a
      # worker. Only the leader counts, because an anchor that is cut off has old numbers.
      - alert: WnQueueUnserved
        expr: >-
          max by (workspace, queue) (
            (wn_jobs_due > 0 and max_over_time(wn_jobs_running[5m]) == 0 and resets(wn_jobs_due[5m]) == 0)
            and on (instance, workspace) wn_group_leads == 1
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'no worker takes the jobs of the queue {{ $labels.queue }} in {{ $labels.workspace }}'
          repair: 'start wn worker with that --queue, or read the log of its workers'

      # A worker that stops after a signal hands in its jobs, and doesn't count.
      - alert: WnWorkerLost
        expr: max by (workspace) (increase(wn_jobs_lost_workers_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'jobs of {{ $labels.workspace }} have lost their worker'
          repair: 'on a member: wn sync, then wn list jobs/ "lost>0" and wn job list'

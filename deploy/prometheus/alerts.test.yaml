# promtool test rules alerts.test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  # A restart is no alert, and neither is another job.
  - interval: 1m
    input_series:
      - series: up{job="wn-anchor",instance="a1"}
        values: 1 0 1 0x6
      - series: up{job="other",instance="b"}
        values: 0x9
    alert_rule_test:
      - { alertname: WnAnchorDown, eval_time: 1m }
      - { alertname: WnAnchorDown, eval_time: 7m }
      - alertname: WnAnchorDown
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, job: wn-anchor, instance: a1 }
            exp_annotations:
              summary: a1 does not answer
              repair: 'start wn anchor there, and check its disk'

  # An election is no alert.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="no_majority"}
        values: 0 1 0 1 1 1 0
    alert_rule_test:
      - { alertname: WnNoMajority, eval_time: 1m }
      - { alertname: WnNoMajority, eval_time: 4m }
      - { alertname: WnNoMajority, eval_time: 6m }
      - alertname: WnNoMajority
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a1, workspace: w, kind: no_majority }
            exp_annotations:
              summary: a1 reaches no majority in w
              repair: 'on a member: wn anchors status --check'

  # Only the anchor without a vote is named.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="cannot_vote"}
        values: 0 1 0 1 1 1 0
      - series: wn_anchor_findings{instance="a2",workspace="w",kind="cannot_vote"}
        values: 0x6
    alert_rule_test:
      - { alertname: WnAnchorCannotVote, eval_time: 1m }
      - { alertname: WnAnchorCannotVote, eval_time: 4m }
      - { alertname: WnAnchorCannotVote, eval_time: 6m }
      - alertname: WnAnchorCannotVote
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a1, workspace: w, kind: cannot_vote }
            exp_annotations:
              summary: a1 cannot vote in w
              repair: 'on a member: wn anchors status --check'

  # Two anchors with the finding give one alert, at once.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="forked_decisions"}
        values: 0 1 0
      - series: wn_anchor_findings{instance="a2",workspace="w",kind="forked_decisions"}
        values: 0 1 0
    alert_rule_test:
      - { alertname: WnDecisionsForked, eval_time: 0m }
      - { alertname: WnDecisionsForked, eval_time: 2m }
      - alertname: WnDecisionsForked
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, workspace: w }
            exp_annotations:
              summary: the decisions of w have forked
              repair: 'stop the pipelines; on a member: wn anchors status --check'

  # Two anchors with the finding give one alert, at once.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="void_decisions"}
        values: 0 1 0
      - series: wn_anchor_findings{instance="a2",workspace="w",kind="void_decisions"}
        values: 0 1 0
    alert_rule_test:
      - { alertname: WnDecisionsVoid, eval_time: 0m }
      - { alertname: WnDecisionsVoid, eval_time: 2m }
      - alertname: WnDecisionsVoid
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, workspace: w }
            exp_annotations:
              summary: a recovery has made decisions of w void
              repair: 'on a member: wn sync && wn anchors void'

  # A sync that raises the counter by itself gives no alert.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="draws_stopped"}
        values: 0 1 1 1 0
    alert_rule_test:
      - { alertname: WnDrawsStopped, eval_time: 1m }
      - { alertname: WnDrawsStopped, eval_time: 4m }
      - alertname: WnDrawsStopped
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, workspace: w }
            exp_annotations:
              summary: void decisions stop draws or claims in w
              repair: 'on a member: wn anchors status --check'

  # Two anchors with the finding give one alert, at once.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="ticket_expired"}
        values: 0 1 0
      - series: wn_anchor_findings{instance="a2",workspace="w",kind="ticket_expired"}
        values: 0 1 0
    alert_rule_test:
      - { alertname: WnTicketExpired, eval_time: 0m }
      - { alertname: WnTicketExpired, eval_time: 2m }
      - alertname: WnTicketExpired
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, workspace: w }
            exp_annotations:
              summary: the ticket of an anchor or of CI has expired in w
              repair: 'on a member: wn anchors status --check'

  # A hook that succeeds at its next run gives no alert.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="unwritten_elsewhere"}
        values: 1 0 2 2 2
    alert_rule_test:
      - { alertname: WnServerFailed, eval_time: 3m }
      - alertname: WnServerFailed
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, workspace: w }
            exp_annotations:
              summary: servers of w have failed at a release
              repair: 'on a member: wn sync, then wn status'

  # A server that answers a moment later gives no alert.
  - interval: 1m
    input_series:
      - series: wn_anchor_findings{instance="a1",workspace="w",kind="server_silent"}
        values: 1 0 2 2 2
    alert_rule_test:
      - { alertname: WnServerSilent, eval_time: 3m }
      - alertname: WnServerSilent
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, workspace: w }
            exp_annotations:
              summary: servers of w have not answered a release for an hour
              repair: 'on a member: wn sync, then wn status'

  # One silent peer is enough.
  - interval: 1m
    input_series:
      - series: wn_anchor_peer_sync_age_seconds{instance="a1",workspace="w",peer="p"}
        values: 10+60x7
      - series: wn_anchor_peer_sync_age_seconds{instance="a1",workspace="w",peer="q"}
        values: 10x7
    alert_rule_test:
      - { alertname: WnAnchorLags, eval_time: 5m }
      - alertname: WnAnchorLags
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a1, workspace: w }
            exp_annotations:
              summary: a1 cannot sync w with another anchor
              repair: 'see peer_not_synced in its log'

  # Damage that heals soon is no alert.
  - interval: 1m
    input_series:
      - series: wn_anchor_damaged{instance="a1",workspace="w"}
        values: 1x5 0 1x15
    alert_rule_test:
      - { alertname: WnAnchorDamaged, eval_time: 5m }
      - { alertname: WnAnchorDamaged, eval_time: 21m }
      - alertname: WnAnchorDamaged
        eval_time: 22m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a1, workspace: w }
            exp_annotations:
              summary: a1 has damaged data in w
              repair: 'check its disk; on a device that has the data: wn sync'

  # The disk reaches its reserve.
  - interval: 1m
    input_series:
      - series: wn_anchor_disk_free_bytes{instance="a1"}
        values: 900 100x6
      - series: wn_anchor_disk_reserve_bytes{instance="a1"}
        values: 100x7
    alert_rule_test:
      - { alertname: WnAnchorDiskFull, eval_time: 5m }
      - alertname: WnAnchorDiskFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, instance: a1 }
            exp_annotations:
              summary: a1 has no room for files
              repair: 'free some space there'

  # Nobody serves gpu until minute 12. The other queues are empty, busy with one long job, or have
  # jobs so short that no scrape sees one run. The anchor a2 is cut off, and has old numbers.
  - interval: 1m
    input_series:
      - series: wn_group_leads{instance="a1",workspace="w"}
        values: 1x20
      - series: wn_jobs_due{instance="a1",workspace="w",queue="gpu"}
        values: 1+1x11 12x8
      - series: wn_jobs_running{instance="a1",workspace="w",queue="gpu"}
        values: 0x11 1x8
      - series: wn_jobs_due{instance="a1",workspace="w",queue="default"}
        values: 0x20
      - series: wn_jobs_running{instance="a1",workspace="w",queue="default"}
        values: 0x20
      - series: wn_jobs_due{instance="a1",workspace="w",queue="busy"}
        values: 5x20
      - series: wn_jobs_running{instance="a1",workspace="w",queue="busy"}
        values: 1x20
      - series: wn_jobs_due{instance="a1",workspace="w",queue="short"}
        values: 50-1x20
      - series: wn_jobs_running{instance="a1",workspace="w",queue="short"}
        values: 0x20
      - series: wn_group_leads{instance="a2",workspace="w"}
        values: 0x20
      - series: wn_jobs_due{instance="a2",workspace="w",queue="default"}
        values: 3x20
      - series: wn_jobs_running{instance="a2",workspace="w",queue="default"}
        values: 0x20
    alert_rule_test:
      - { alertname: WnQueueUnserved, eval_time: 9m }
      - { alertname: WnQueueUnserved, eval_time: 12m }
      - { alertname: WnQueueUnserved, eval_time: 20m }
      - alertname: WnQueueUnserved
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, workspace: w, queue: gpu }
            exp_annotations:
              summary: no worker takes the jobs of the queue gpu in w
              repair: 'start wn worker with that --queue, or read the log of its workers'

  # Two anchors that count a loss give one alert, for 15 minutes. A restart of a2 is no loss.
  - interval: 1m
    input_series:
      - series: wn_jobs_lost_workers_total{instance="a1",workspace="w"}
        values: 0 0 1x23
      - series: wn_jobs_lost_workers_total{instance="a2",workspace="w"}
        values: 0 0 1x17 0x5
    alert_rule_test:
      - { alertname: WnWorkerLost, eval_time: 1m }
      - { alertname: WnWorkerLost, eval_time: 18m }
      - { alertname: WnWorkerLost, eval_time: 22m }
      - alertname: WnWorkerLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, workspace: w }
            exp_annotations:
              summary: jobs of w have lost their worker
              repair: 'on a member: wn sync, then wn list jobs/ "lost>0" and wn job list'

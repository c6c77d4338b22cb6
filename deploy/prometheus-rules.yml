# Alert rules for Ccr (docs/MONITORING.md). The manager decides what is a problem, and how severe it is.
# So an alert agrees with 'ccrctl check', which prints its cause and the first command to run.
# A problem that turns critical with its age has no 'for', because the change of severity would restart that wait.
groups:
  - name: ccr
    rules:
      - alert: CcrNodeDown
        expr: up{job=~"ccr.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The node cannot be scraped."
          runbook: TROUBLESHOOTING.md#node-down

      # A manager with databases is left out: it sees their failed transactions, but not most of the commits.
      - alert: CcrManyRollbacks
        expr: |
          sum by (job, instance) (rate(ccr_action_duration_seconds_count{ccr_outcome="rolled_back"}[5m]))
            / sum by (job, instance) (rate(ccr_action_duration_seconds_count[5m])) > 0.5
          or
          sum by (job, instance) (rate(ccr_transaction_duration_seconds_count{ccr_outcome="rolled_back"}[5m]))
            / sum by (job, instance) (rate(ccr_transaction_duration_seconds_count[5m])) > 0.5
            unless on (job, instance) (ccr_action_duration_seconds_count or ccr_database_up)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Most transactions are rolled back."
          runbook: TROUBLESHOOTING.md#many-rollbacks

      - alert: CcrInDoubt
        expr: ccr_problems{ccr_kind="in-doubt"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A transaction is in doubt, and holds its locks."
          runbook: TROUBLESHOOTING.md#in-doubt

      - alert: CcrUnconfirmed
        expr: ccr_problems{ccr_kind="unconfirmed"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A decided transaction is not confirmed by all its branches."
          runbook: TROUBLESHOOTING.md#unconfirmed

      - alert: CcrHeuristicDamage
        expr: ccr_problems{ccr_kind="heuristic-damage"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A transaction has heuristic damage."
          runbook: TROUBLESHOOTING.md#heuristic-damage

      - alert: CcrQuarantined
        expr: ccr_problems{ccr_kind="quarantined"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A transaction is quarantined."
          runbook: TROUBLESHOOTING.md#quarantined

      - alert: CcrPreparedBranches
        expr: ccr_problems{ccr_kind="prepared-branches"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A branch stays prepared in a database."
          runbook: TROUBLESHOOTING.md#prepared-branches

      - alert: CcrOrphanedBranches
        expr: ccr_problems{ccr_kind="orphaned-branches"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A database has prepared branches of another log."
          runbook: TROUBLESHOOTING.md#orphaned-branches

      - alert: CcrDatabaseUnreachable
        expr: ccr_problems{ccr_kind="database-unreachable"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A database does not respond."
          runbook: TROUBLESHOOTING.md#database-unreachable

      - alert: CcrPeerUnreachable
        expr: ccr_problems{ccr_kind="peer-unreachable"} > 0
        for: 2m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A peer does not respond."
          runbook: TROUBLESHOOTING.md#peer-unreachable

      - alert: CcrLogSpace
        expr: ccr_problems{ccr_kind="log-space"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The transaction log is near its limit."
          runbook: TROUBLESHOOTING.md#log-space

      - alert: CcrLogFull
        expr: ccr_problems{ccr_kind="log-full"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The transaction log is full."
          runbook: TROUBLESHOOTING.md#log-full

      - alert: CcrDiskSpace
        expr: ccr_problems{ccr_kind="disk-space"} > 0
        for: 5m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The disk is nearly full."
          runbook: TROUBLESHOOTING.md#disk-space

      - alert: CcrDiskFull
        expr: ccr_problems{ccr_kind="disk-full"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The disk is full."
          runbook: TROUBLESHOOTING.md#disk-full

      - alert: CcrCertificateExpiry
        expr: ccr_problems{ccr_kind="certificate-expiry"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A certificate expires soon, or has expired."
          runbook: TROUBLESHOOTING.md#certificate-expiry

      - alert: CcrArtemisUnprotected
        expr: ccr_problems{ccr_kind="artemis-unprotected"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: An ARTEMIS group is not protected."
          runbook: TROUBLESHOOTING.md#artemis-unprotected

      - alert: CcrStoreUnreachable
        expr: ccr_problems{ccr_kind="store-unreachable"} > 0
        for: 30s
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The log store does not respond."
          runbook: TROUBLESHOOTING.md#store-unreachable

      - alert: CcrStoreDegraded
        expr: ccr_problems{ccr_kind="store-degraded"} > 0
        for: 2m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The log store is degraded."
          runbook: TROUBLESHOOTING.md#store-degraded

      - alert: CcrTakeoverFailed
        expr: ccr_problems{ccr_kind="takeover-failed"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The log of a lost process cannot be taken over."
          runbook: TROUBLESHOOTING.md#takeover-failed

      - alert: CcrServerLost
        expr: ccr_problems{ccr_kind="server-lost"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A Server is lost."
          runbook: TROUBLESHOOTING.md#server-lost

      - alert: CcrDraining
        expr: ccr_problems{ccr_kind="draining"} > 0
        for: 1h
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The node has been drained for an hour."
          runbook: TROUBLESHOOTING.md#draining

      - alert: CcrManagerFailed
        expr: ccr_problems{ccr_kind="manager-failed"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The manager has failed."
          runbook: TROUBLESHOOTING.md#manager-failed

      - alert: CcrCheckFailed
        expr: ccr_problems{ccr_kind="check-failed"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.ccr_node }}: A health check cannot run."
          runbook: TROUBLESHOOTING.md#check-failed

# Alert rules for Ccr (docs/MONITORING.md). The manager decides what is a problem, and how severe it is.
# So an alert agrees with 'ccrctl check', which prints its cause and the first command to run.
# A problem that turns critical with its age has no 'for', because the change of severity would restart that wait.
groups:
  - name: ccr
    rules:
      # The replicas of an application have the slots NAME-r1, NAME-r2 and so on. Here their ccr_node is NAME.
      - record: ccr:application_problems
        expr: |
          max by (job, namespace, ccr_node, ccr_kind, ccr_severity) (
            label_replace(ccr_problems{ccr_node=~".+-r[0-9]+"}, "ccr_node", "$1", "ccr_node", "(.+)-r[0-9]+"))

      # One series for each problem of a node or of a whole application, with its worst severity.
      - record: ccr:problems
        expr: |
          ccr_problems{ccr_node!~".+-r[0-9]+"} > 0
          or ccr:application_problems{ccr_severity="critical"} > 0
          or ignoring (ccr_severity) ccr:application_problems > 0

      - alert: CcrApplicationDown
        expr: |
          max by (job, namespace, ccr_node) (max_over_time(ccr:application_problems{ccr_kind=~"in-doubt"}[1d]))
            unless on (job, namespace, ccr_node) ccr:application_problems
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.ccr_node }}: No replica is left, so nobody recovers its transactions."
          runbook: TROUBLESHOOTING.md#application-down

      - alert: CcrNodeDown
        expr: up{job=~"ccr.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: The node cannot be scraped."
          runbook: TROUBLESHOOTING.md#node-down

      # A manager with databases is left out: it sees their failed transactions, but not most of the commits.
      # So is an application that tells failures from the rollbacks that it asked for. The floor is three in 5 minutes.
      - alert: CcrManyRollbacks
        expr: |
          (sum by (job, instance) (rate(ccr_action_duration_seconds_count{ccr_outcome="rolled_back"}[5m])) > 0.01)
            / sum by (job, instance) (rate(ccr_action_duration_seconds_count[5m])) > 0.5
            unless on (job, instance) ccr_problems{ccr_kind=~"transactions-failing"}
          or
          (sum by (job, instance) (rate(ccr_transaction_duration_seconds_count{ccr_outcome="rolled_back"}[5m])) > 0.01)
            / sum by (job, instance) (rate(ccr_transaction_duration_seconds_count[5m])) > 0.5
            unless on (job, instance) (ccr_action_duration_seconds_count or ccr_database_up)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: Most transactions are rolled back."
          runbook: TROUBLESHOOTING.md#many-rollbacks

      # Its severity can change with each commit, which must not restart the wait.
      - alert: CcrTransactionsFailing
        expr: max without (ccr_severity) (ccr:problems{ccr_kind="transactions-failing"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.ccr_node }}: Transactions are failing."
          runbook: TROUBLESHOOTING.md#transactions-failing

      - alert: CcrInDoubt
        expr: ccr:problems{ccr_kind="in-doubt"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A transaction is in doubt, and holds its locks."
          runbook: TROUBLESHOOTING.md#in-doubt

      - alert: CcrUnconfirmed
        expr: ccr:problems{ccr_kind="unconfirmed"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A decided transaction is not confirmed by all its branches."
          runbook: TROUBLESHOOTING.md#unconfirmed

      - alert: CcrHeuristicDamage
        expr: ccr:problems{ccr_kind="heuristic-damage"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A transaction has heuristic damage."
          runbook: TROUBLESHOOTING.md#heuristic-damage

      - alert: CcrQuarantined
        expr: ccr:problems{ccr_kind="quarantined"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A transaction is quarantined."
          runbook: TROUBLESHOOTING.md#quarantined

      - alert: CcrPreparedBranches
        expr: |
          ccr:problems{ccr_kind="prepared-branches"} > 0
            unless ignoring (ccr_kind, ccr_severity) ccr:problems{ccr_kind=~"in-doubt|unconfirmed"}
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A branch stays prepared in a database."
          runbook: TROUBLESHOOTING.md#prepared-branches

      - alert: CcrOrphanedBranches
        expr: ccr:problems{ccr_kind="orphaned-branches"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A database has prepared branches of another log."
          runbook: TROUBLESHOOTING.md#orphaned-branches

      - alert: CcrForeignBranches
        expr: ccr:problems{ccr_kind="foreign-branches"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: Sessions wait for another program's prepared transaction."
          runbook: TROUBLESHOOTING.md#foreign-branches

      - alert: CcrDatabaseUnreachable
        expr: |
          ccr:problems{ccr_kind="database-unreachable"} > 0
            unless ignoring (ccr_kind, ccr_severity) ccr:problems{ccr_kind=~"store-unreachable"}
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A database does not respond."
          runbook: TROUBLESHOOTING.md#database-unreachable

      - alert: CcrPeerUnreachable
        expr: ccr:problems{ccr_kind="peer-unreachable"} > 0
        for: 2m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A peer does not respond."
          runbook: TROUBLESHOOTING.md#peer-unreachable

      - alert: CcrLogSpace
        expr: ccr:problems{ccr_kind="log-space"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The transaction log is near its limit."
          runbook: TROUBLESHOOTING.md#log-space

      - alert: CcrLogFull
        expr: ccr:problems{ccr_kind="log-full"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The transaction log is full."
          runbook: TROUBLESHOOTING.md#log-full

      - alert: CcrDiskSpace
        expr: ccr:problems{ccr_kind="disk-space"} > 0
        for: 5m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The disk is nearly full."
          runbook: TROUBLESHOOTING.md#disk-space

      - alert: CcrDiskFull
        expr: ccr:problems{ccr_kind="disk-full"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The disk is full."
          runbook: TROUBLESHOOTING.md#disk-full

      - alert: CcrCertificateExpiry
        expr: ccr:problems{ccr_kind="certificate-expiry"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A certificate expires soon, or has expired."
          runbook: TROUBLESHOOTING.md#certificate-expiry

      - alert: CcrArtemisUnprotected
        expr: ccr:problems{ccr_kind="artemis-unprotected"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: An ARTEMIS group is not protected."
          runbook: TROUBLESHOOTING.md#artemis-unprotected

      - alert: CcrStoreUnreachable
        expr: ccr:problems{ccr_kind="store-unreachable"} > 0
        for: 30s
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The log store does not respond."
          runbook: TROUBLESHOOTING.md#store-unreachable

      - alert: CcrStoreDegraded
        expr: ccr:problems{ccr_kind="store-degraded"} > 0
        for: 2m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The log store is degraded."
          runbook: TROUBLESHOOTING.md#store-degraded

      - alert: CcrTakeoverFailed
        expr: ccr:problems{ccr_kind="takeover-failed"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The log of a lost process cannot be taken over."
          runbook: TROUBLESHOOTING.md#takeover-failed

      - alert: CcrServerLost
        expr: ccr:problems{ccr_kind="server-lost"} > 0
        for: 1m
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: A Server is lost."
          runbook: TROUBLESHOOTING.md#server-lost

      - alert: CcrDraining
        expr: ccr:problems{ccr_kind="draining"} > 0
        for: 1h
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The node has been drained for an hour."
          runbook: TROUBLESHOOTING.md#draining

      - alert: CcrManagerFailed
        expr: ccr:problems{ccr_kind="manager-failed"} > 0
        labels: { severity: "{{ $labels.ccr_severity }}" }
        annotations:
          summary: "{{ $labels.ccr_node }}: The manager has failed."
          runbook: TROUBLESHOOTING.md#manager-failed

      - alert: CcrCheckFailed
        expr: ccr:problems{ccr_kind="check-failed"} > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.ccr_node }}: A health check cannot run."
          runbook: TROUBLESHOOTING.md#check-failed

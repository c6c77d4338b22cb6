# The spec is deploy/prometheus-rules.yml, indented. A test keeps the two equal.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: ccr
spec:
  # Alert rules for Ccr (docs/operations/monitoring.md). The manager decides what is a problem, and how severe it is.
  # So an alert agrees with 'ccrctl check', which prints its cause and the first command to run.
  # A problem that turns critical with its age has no 'for', because the change of severity would restart that wait.
  # runbook_url needs the external label ccr_docs: the URL at which you serve the directory docs.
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

        # For the summaries. As a label of an alert, the subject would split one alert into several.
        - record: ccr:subjects
          expr: |
            max by (job, namespace, ccr_node, ccr_kind, ccr_subject) (
              label_replace(ccr_problem_subject{}, "ccr_node", "$1", "ccr_node", "(.+)-r[0-9]+"))

        - alert: CcrApplicationDown
          expr: |
            max by (job, namespace, ccr_node) (max_over_time(ccr:application_problems{ccr_kind=~"in-doubt"}[1d]))
              unless on (job, namespace, ccr_node) ccr:application_problems
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: "{{ $labels.ccr_node }}: No replica is left, so nobody recovers its transactions."
            runbook: operations/troubleshooting.md#application-down
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#application-down{{ end }}"

        - alert: CcrNodeDown
          expr: up{job=~"ccr.*"} == 0
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: "{{ $labels.instance }}: The node cannot be scraped."
            runbook: operations/troubleshooting.md#node-down
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#node-down{{ end }}"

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
            runbook: operations/troubleshooting.md#many-rollbacks
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#many-rollbacks{{ end }}"

        # Its severity can change with each commit, which must not restart the wait.
        - alert: CcrTransactionsFailing
          expr: max without (ccr_severity) (ccr:problems{ccr_kind="transactions-failing"}) > 0
          for: 1m
          labels: { severity: critical }
          annotations:
            summary: >-
              {{ $labels.ccr_node }}: Transactions are failing.
              {{- range printf "ccr:subjects{job=%q,namespace=%q,ccr_node=%q,ccr_kind=%q}" $labels.job $labels.namespace
              $labels.ccr_node $labels.ccr_kind | query }} Most often at {{ .Labels.ccr_subject }}.{{ end }}
            runbook: operations/troubleshooting.md#transactions-failing
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#transactions-failing{{ end }}"

        - alert: CcrBlocker
          expr: ccr:problems{ccr_kind="blocker"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A transaction keeps a lock that others fail on."
            runbook: operations/troubleshooting.md#blocker
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#blocker{{ end }}"

        - alert: CcrInDoubt
          expr: ccr:problems{ccr_kind="in-doubt"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A transaction is in doubt, and holds its locks."
            runbook: operations/troubleshooting.md#in-doubt
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#in-doubt{{ end }}"

        - alert: CcrUnconfirmed
          expr: ccr:problems{ccr_kind="unconfirmed"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A decided transaction is not confirmed by all its branches."
            runbook: operations/troubleshooting.md#unconfirmed
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#unconfirmed{{ end }}"

        - alert: CcrHeuristicDamage
          expr: ccr:problems{ccr_kind="heuristic-damage"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A transaction has heuristic damage."
            runbook: operations/troubleshooting.md#heuristic-damage
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#heuristic-damage{{ end }}"

        - alert: CcrQuarantined
          expr: ccr:problems{ccr_kind="quarantined"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A transaction is quarantined."
            runbook: operations/troubleshooting.md#quarantined
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#quarantined{{ end }}"

        - alert: CcrPreparedBranches
          expr: |
            ccr:problems{ccr_kind="prepared-branches"} > 0
              unless ignoring (ccr_kind, ccr_severity) ccr:problems{ccr_kind=~"in-doubt|unconfirmed"}
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: >-
              {{ $labels.ccr_node }}: A branch stays prepared in a database.
              {{- range printf "ccr:subjects{job=%q,namespace=%q,ccr_node=%q,ccr_kind=%q}" $labels.job $labels.namespace
              $labels.ccr_node $labels.ccr_kind | query }} Database: {{ .Labels.ccr_subject }}.{{ end }}
            runbook: operations/troubleshooting.md#prepared-branches
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#prepared-branches{{ end }}"

        - alert: CcrOrphanedBranches
          expr: ccr:problems{ccr_kind="orphaned-branches"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: >-
              {{ $labels.ccr_node }}: A database has prepared branches of another log.
              {{- range printf "ccr:subjects{job=%q,namespace=%q,ccr_node=%q,ccr_kind=%q}" $labels.job $labels.namespace
              $labels.ccr_node $labels.ccr_kind | query }} Database: {{ .Labels.ccr_subject }}.{{ end }}
            runbook: operations/troubleshooting.md#orphaned-branches
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#orphaned-branches{{ end }}"

        - alert: CcrForeignBranches
          expr: ccr:problems{ccr_kind="foreign-branches"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: >-
              {{ $labels.ccr_node }}: Sessions wait for another program's prepared transaction.
              {{- range printf "ccr:subjects{job=%q,namespace=%q,ccr_node=%q,ccr_kind=%q}" $labels.job $labels.namespace
              $labels.ccr_node $labels.ccr_kind | query }} Database: {{ .Labels.ccr_subject }}.{{ end }}
            runbook: operations/troubleshooting.md#foreign-branches
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#foreign-branches{{ end }}"

        - alert: CcrDatabaseUnreachable
          expr: |
            ccr:problems{ccr_kind="database-unreachable"} > 0
              unless ignoring (ccr_kind, ccr_severity) ccr:problems{ccr_kind=~"store-unreachable"}
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: >-
              {{ $labels.ccr_node }}: A database does not respond.
              {{- range printf "ccr:subjects{job=%q,namespace=%q,ccr_node=%q,ccr_kind=%q}" $labels.job $labels.namespace
              $labels.ccr_node $labels.ccr_kind | query }} Database: {{ .Labels.ccr_subject }}.{{ end }}
            runbook: operations/troubleshooting.md#database-unreachable
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#database-unreachable{{ end }}"

        - alert: CcrPeerUnreachable
          expr: ccr:problems{ccr_kind="peer-unreachable"} > 0
          for: 2m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: >-
              {{ $labels.ccr_node }}: A peer does not respond.
              {{- range printf "ccr:subjects{job=%q,namespace=%q,ccr_node=%q,ccr_kind=%q}" $labels.job $labels.namespace
              $labels.ccr_node $labels.ccr_kind | query }} Peer: {{ .Labels.ccr_subject }}.{{ end }}
            runbook: operations/troubleshooting.md#peer-unreachable
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#peer-unreachable{{ end }}"

        - alert: CcrPortUnreachable
          expr: ccr:problems{ccr_kind="port-unreachable"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A port of a peer is closed."
            runbook: operations/troubleshooting.md#port-unreachable
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#port-unreachable{{ end }}"

        - alert: CcrCertificateRejected
          expr: ccr:problems{ccr_kind="certificate-rejected"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A node does not accept its peer's certificate."
            runbook: operations/troubleshooting.md#certificate-rejected
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#certificate-rejected{{ end }}"

        - alert: CcrLogSpace
          expr: ccr:problems{ccr_kind="log-space"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The transaction log is near its limit."
            runbook: operations/troubleshooting.md#log-space
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#log-space{{ end }}"

        - alert: CcrLogFull
          expr: ccr:problems{ccr_kind="log-full"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The transaction log is full."
            runbook: operations/troubleshooting.md#log-full
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#log-full{{ end }}"

        - alert: CcrDiskSpace
          expr: ccr:problems{ccr_kind="disk-space"} > 0
          for: 5m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The disk is nearly full."
            runbook: operations/troubleshooting.md#disk-space
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#disk-space{{ end }}"

        - alert: CcrDiskFull
          expr: ccr:problems{ccr_kind="disk-full"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The disk is full."
            runbook: operations/troubleshooting.md#disk-full
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#disk-full{{ end }}"

        - alert: CcrCertificateExpiry
          expr: ccr:problems{ccr_kind="certificate-expiry"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A certificate expires soon, or has expired."
            runbook: operations/troubleshooting.md#certificate-expiry
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#certificate-expiry{{ end }}"

        - alert: CcrArtemisUnprotected
          expr: ccr:problems{ccr_kind="artemis-unprotected"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: An ARTEMIS group is not protected."
            runbook: operations/troubleshooting.md#artemis-unprotected
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#artemis-unprotected{{ end }}"

        - alert: CcrStoreUnreachable
          expr: ccr:problems{ccr_kind="store-unreachable"} > 0
          for: 30s
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The log store does not respond."
            runbook: operations/troubleshooting.md#store-unreachable
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#store-unreachable{{ end }}"

        - alert: CcrStoreDegraded
          expr: ccr:problems{ccr_kind="store-degraded"} > 0
          for: 2m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The log store is degraded."
            runbook: operations/troubleshooting.md#store-degraded
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#store-degraded{{ end }}"

        - alert: CcrTakeoverFailed
          expr: ccr:problems{ccr_kind="takeover-failed"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The log of a lost process cannot be taken over."
            runbook: operations/troubleshooting.md#takeover-failed
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#takeover-failed{{ end }}"

        - alert: CcrServerLost
          expr: ccr:problems{ccr_kind="server-lost"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A Server is lost."
            runbook: operations/troubleshooting.md#server-lost
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#server-lost{{ end }}"

        - alert: CcrDraining
          expr: ccr:problems{ccr_kind="draining"} > 0
          for: 1h
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The node has been drained for an hour."
            runbook: operations/troubleshooting.md#draining
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#draining{{ end }}"

        - alert: CcrManagerFailed
          expr: ccr:problems{ccr_kind="manager-failed"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The manager has failed."
            runbook: operations/troubleshooting.md#manager-failed
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#manager-failed{{ end }}"

        - alert: CcrOutboxBacklog
          expr: ccr:problems{ccr_kind="outbox-backlog"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The outbox has messages that are not being sent."
            runbook: operations/troubleshooting.md#outbox-backlog
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#outbox-backlog{{ end }}"

        - alert: CcrDeadLetters
          expr: ccr:problems{ccr_kind="dead-letters"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The outbox has dead letters."
            runbook: operations/troubleshooting.md#dead-letters
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#dead-letters{{ end }}"

        - alert: CcrCompensationOverdue
          expr: ccr:problems{ccr_kind="compensation-overdue"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A compensation is overdue."
            runbook: operations/troubleshooting.md#compensation-overdue
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#compensation-overdue{{ end }}"

        - alert: CcrMessagesHeld
          expr: ccr:problems{ccr_kind="messages-held"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The outbox holds messages after a clone, a restore or a failover."
            runbook: operations/troubleshooting.md#messages-held
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#messages-held{{ end }}"

        - alert: CcrConsumerWaiting
          expr: ccr:problems{ccr_kind="consumer-waiting"} > 0
          for: 1m
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A consumer takes no messages."
            runbook: operations/troubleshooting.md#consumer-waiting
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#consumer-waiting{{ end }}"

        - alert: CcrMessagesParked
          expr: ccr:problems{ccr_kind="messages-parked"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A consumer's error queue has messages."
            runbook: operations/troubleshooting.md#messages-parked
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#messages-parked{{ end }}"

        - alert: CcrHandlerHung
          expr: ccr:problems{ccr_kind="handler-hung"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: A consumer's handler has outlived its transaction."
            runbook: operations/troubleshooting.md#handler-hung
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#handler-hung{{ end }}"

        - alert: CcrStandbyLeftOut
          expr: ccr:problems{ccr_kind="standby-left-out"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: Commits do not wait for a standby."
            runbook: operations/troubleshooting.md#standby-left-out
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#standby-left-out{{ end }}"

        - alert: CcrJournalDamaged
          expr: ccr:problems{ccr_kind="journal-damaged"} > 0
          labels: { severity: "{{ $labels.ccr_severity }}" }
          annotations:
            summary: "{{ $labels.ccr_node }}: The file Server has replaced its journal."
            runbook: operations/troubleshooting.md#journal-damaged
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#journal-damaged{{ end }}"

        - alert: CcrCheckFailed
          expr: ccr:problems{ccr_kind="check-failed"} > 0
          for: 2m
          labels: { severity: warning }
          annotations:
            summary: "{{ $labels.ccr_node }}: A health check cannot run."
            runbook: operations/troubleshooting.md#check-failed
            runbook_url:
              "{{ with $externalLabels.ccr_docs }}{{ . }}/operations/troubleshooting.md#check-failed{{ end }}"

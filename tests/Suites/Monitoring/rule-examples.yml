# For 'promtool test rules'. Each series has one value a minute.
rule_files: [../../../deploy/prometheus-rules.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="ccr",instance="down"}', values: 0x20 }
      - { series: 'up{job="web",instance="of another product"}', values: 0x20 }
      - series: ccr_problems{instance="in doubt",ccr_kind="in-doubt",ccr_severity="critical"}
        values: 0x19 1
      - series: ccr_problems{instance="peer restarts",ccr_kind="peer-unreachable",ccr_severity="warning"}
        values: 0x19 1
      - series: ccr_problems{instance="late",ccr_kind="unconfirmed",ccr_severity="warning"}
        values: 0x19 1
      - series: ccr_problems{instance="late",ccr_kind="orphaned-branches",ccr_severity="warning"}
        values: 0x19 1
      - series: ccr_problems{instance="unchecked",ccr_kind="check-failed",ccr_severity="unknown"}
        values: 1x20
      - { series: 'ccr_action_duration_seconds_count{instance="failing",ccr_outcome="rolled_back"}', values: 0+9x20 }
      - { series: 'ccr_action_duration_seconds_count{instance="failing",ccr_outcome="committed"}', values: 0+1x20 }
      - { series: 'ccr_transaction_duration_seconds_count{instance="node",ccr_outcome="rolled_back"}', values: 0+1x20 }
      - { series: 'ccr_action_duration_seconds_count{instance="fine",ccr_outcome="committed"}', values: 0+9x20 }
      - { series: 'ccr_transaction_duration_seconds_count{instance="fine",ccr_outcome="rolled_back"}', values: 0+1x20 }
    promql_expr_test:
      - expr: sum by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="CcrUnconfirmed",instance="late",severity="warning"}', value: 1 }
          - { labels: '{alertname="CcrOrphanedBranches",instance="late",severity="warning"}', value: 1 }
          - { labels: '{alertname="CcrNodeDown",instance="down",severity="critical"}', value: 1 }
          - { labels: '{alertname="CcrInDoubt",instance="in doubt",severity="critical"}', value: 1 }
          - { labels: '{alertname="CcrCheckFailed",instance="unchecked",severity="warning"}', value: 1 }
          - { labels: '{alertname="CcrManyRollbacks",instance="failing",severity="warning"}', value: 1 }
          - { labels: '{alertname="CcrManyRollbacks",instance="node",severity="warning"}', value: 1 }
  # One cause is one alert, and the last replica is missed. A quiet hour and wanted rollbacks raise none.
  - interval: 1m
    input_series:
      - series: >-
          ccr_problems{job="a",instance="1",ccr_node="bills-r1",ccr_kind="in-doubt",ccr_severity="critical"}
        values: 1x20
      - series: >-
          ccr_problems{job="a",instance="2",ccr_node="bills-r2",ccr_kind="in-doubt",ccr_severity="warning"}
        values: 1x20
      - series: >-
          ccr_problems{job="a",instance="2",ccr_node="bills-r2",ccr_kind="prepared-branches",ccr_severity="critical"}
        values: 1x20
      - series: >-
          ccr_problems{job="a",instance="3",ccr_node="shop-r1",ccr_kind="in-doubt",ccr_severity="critical"}
        values: 0x5 stale
      - series: >-
          ccr_problems{job="a",instance="4",ccr_node="moved-r1",ccr_kind="in-doubt",ccr_severity="critical"}
        values: 0x5 stale
      - series: >-
          ccr_problems{job="a",instance="5",ccr_node="moved-r2",ccr_kind="in-doubt",ccr_severity="critical"}
        values: _x5 0x15
      - series: >-
          ccr_problems{job="a",instance="6",ccr_node="sales-r1",ccr_kind="transactions-failing",ccr_severity="warning"}
        values: 1x20
      - series: >-
          ccr_problems{job="a",instance="7",ccr_node="sales-r2",ccr_kind="transactions-failing",ccr_severity="critical"}
        values: 1x20
      - series: >-
          ccr_problems{job="a",instance="8",ccr_node="quotes-r1",ccr_kind="transactions-failing",ccr_severity="warning"}
        values: 0x20
      - { series: 'ccr_action_duration_seconds_count{job="a",instance="8",ccr_outcome="rolled_back"}', values: 0+9x20 }
      - series: ccr_action_duration_seconds_count{instance="quiet",ccr_outcome="rolled_back"}
        values: 0x2 1x3 2x3 3x3 4x3 5x2
    promql_expr_test:
      - expr: count by (alertname, ccr_node, severity) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="CcrInDoubt",ccr_node="bills",severity="critical"}', value: 1 }
          - { labels: '{alertname="CcrApplicationDown",ccr_node="shop",severity="critical"}', value: 1 }
          - { labels: '{alertname="CcrTransactionsFailing",ccr_node="sales",severity="critical"}', value: 1 }
  # A summary names the databases of its own application, once each. A link needs the external label.
  - interval: 1m
    external_labels: { ccr_docs: "https://wiki.example.com/ccr" }
    input_series:
      - series: ccr_problems{job="a",ccr_node="shop-r1",ccr_kind="database-unreachable",ccr_severity="critical"}
        values: 1x5
      - series: >-
          ccr_problem_subject{job="a",pod="1",ccr_node="shop-r1",ccr_kind="database-unreachable",ccr_subject="stock"}
        values: 1x5
      - series: >-
          ccr_problem_subject{job="a",pod="2",ccr_node="shop-r2",ccr_kind="database-unreachable",ccr_subject="stock"}
        values: 1x5
      - series: >-
          ccr_problem_subject{job="a",pod="1",ccr_node="bills-r1",ccr_kind="database-unreachable",ccr_subject="other"}
        values: 1x5
    alert_rule_test:
      - alertname: CcrDatabaseUnreachable
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              { job: a, ccr_node: shop, ccr_kind: database-unreachable, ccr_severity: critical, severity: critical }
            exp_annotations:
              summary: "shop: A database does not respond. Database: stock."
              runbook: operations/troubleshooting.md#database-unreachable
              runbook_url: https://wiki.example.com/ccr/operations/troubleshooting.md#database-unreachable
  - interval: 1m
    input_series:
      - { series: 'ccr_problems{ccr_node="tokyo",ccr_kind="peer-unreachable",ccr_severity="warning"}', values: 1x5 }
      - { series: 'ccr_problem_subject{ccr_node="tokyo",ccr_kind="peer-unreachable",ccr_subject="osaka"}', values: 1x5 }
    alert_rule_test:
      - alertname: CcrPeerUnreachable
        eval_time: 5m
        exp_alerts:
          - exp_labels: { ccr_node: tokyo, ccr_kind: peer-unreachable, ccr_severity: warning, severity: warning }
            exp_annotations:
              summary: "tokyo: A peer does not respond. Peer: osaka."
              runbook: operations/troubleshooting.md#peer-unreachable
              runbook_url:
                ""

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

# promtool test rules rules_test.yml. Each alert has its case, and one in which it
# stays silent.
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: all is well
    interval: 1m
    input_series:
      - {series: 'surehook_in_flight{instance="a"}', values: '0x180'}
      - {series: 'surehook_store_up{instance="a"}', values: '1x180'}
      - {series: 'surehook_webhooks_failing{instance="a"}', values: '0x180'}
      - {series: 'webhook_ssrf_blocked_total{instance="a"}', values: '0x180'}
      - {series: 'webhook_dead_total{instance="a",event_class="other"}', values: '7x180'}
      - {series: 'surehook_ended_total{instance="a",code="endpoint_disabled"}', values: '3x180'}
      - {series: 'outbox_undispatched_age_seconds{instance="a"}', values: '0 1 0 2 0+0x170'}
      - {series: 'surehook_secret_unavailable_total{instance="a"}', values: '3x180'}
      - {series: 'surehook_node_leases{instance="a",state="live"}', values: '2x180'}
      - {series: 'surehook_node_leases{instance="a",state="expired"}', values: '0x180'}
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="other",le="10"}', values: '0+96x180'}
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="other",le="30"}', values: '0+96x180'}
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="other",le="60"}', values: '0+100x180'}
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="other",le="+Inf"}', values: '0+100x180'}
      - {series: 'surehook_oldest_unsent_seconds{instance="a"}', values: '0 400 0 20x170'}
      - {series: 'surehook_job_last_success_age_seconds{instance="a",name="tenant retention"}', values: '3500x180'}
      # A publisher backdates occurred_at.
      - {series: 'webhook_delivery_latency_seconds_bucket{instance="a",event_class="other",first_attempt="succeeded",le="30"}', values: '0x180'}
      - {series: 'webhook_delivery_latency_seconds_bucket{instance="a",event_class="other",first_attempt="succeeded",le="+Inf"}', values: '0+100x180'}
    alert_rule_test:
      - {eval_time: 2h, alertname: SurehookDown}
      - {eval_time: 2h, alertname: SurehookStoreUnreachable}
      - {eval_time: 2h, alertname: SurehookWebhookFailing}
      - {eval_time: 2h, alertname: SurehookSSRFBlocked}
      - {eval_time: 2h, alertname: SurehookDeadLettersGrowing}
      - {eval_time: 2h, alertname: SurehookDeliveriesEnded}
      - {eval_time: 2h, alertname: SurehookUndispatched}
      - {eval_time: 2h, alertname: SurehookSlowDelivery}
      - {eval_time: 2h, alertname: SurehookSecretUnavailable}
      - {eval_time: 2h, alertname: SurehookCannotSend}
      - {eval_time: 2h, alertname: SurehookNodeGone}
      - {eval_time: 2h, alertname: SurehookDiskFull}
      - {eval_time: 2h, alertname: SurehookPublishFailing}
      - {eval_time: 2h, alertname: SurehookPaused}
      - {eval_time: 2h, alertname: SurehookNoDeliveringNode}
      - {eval_time: 2h, alertname: SurehookBacklogStalled}
      - {eval_time: 2h, alertname: SurehookBacklogOld}
      - {eval_time: 2h, alertname: SurehookRetentionOverdue}
      - {eval_time: 2h, alertname: SurehookSettingsDiffer}
      - {eval_time: 2h, alertname: SurehookEmailFailing}
      - {eval_time: 2h, alertname: SurehookSourceFailing}
      - {eval_time: 2h, alertname: SurehookOutboxUnread}
      - {eval_time: 2h, alertname: SurehookOutboxSecondReader}

  - name: a webhook has failed ten times in a row, as both nodes see
    interval: 1m
    input_series:
      - {series: 'surehook_webhooks_failing{instance="a"}', values: '0 1x20'}
      - {series: 'surehook_webhooks_failing{instance="b"}', values: '0 1x20'}
    alert_rule_test:
      - {eval_time: 9m, alertname: SurehookWebhookFailing}
      - eval_time: 12m
        alertname: SurehookWebhookFailing
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "1 endpoint(s) are failing"
              description: "Their deliveries are being retried. Find them with `surehook endpoints list --state failing`, and tell their owners before they are disabled."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookwebhookfailing

  - name: addresses that the guard refuses, over two nodes; twenty in an hour are borne
    interval: 1m
    input_series:
      - {series: 'webhook_ssrf_blocked_total{instance="a"}', values: '0 0+0.125x120 15.5+0.25x120'}
      - {series: 'webhook_ssrf_blocked_total{instance="b"}', values: '0 0+0.125x120 15.5+0.25x120'}
    alert_rule_test:
      - {eval_time: 2h, alertname: SurehookSSRFBlocked}
      - eval_time: 4h
        alertname: SurehookSSRFBlocked
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "30 attempts in an hour were blocked by the SSRF guard"
              description: "An endpoint resolves to a private address. Search the log for ssrf_blocked to find it."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookssrfblocked

  - name: dead letters, of one class
    interval: 1m
    input_series:
      - {series: 'webhook_dead_total{instance="a",event_class="inbound"}', values: '0x60 0+1x60 60x120'}
      - {series: 'webhook_dead_total{instance="a",event_class="other"}', values: '5x240'}
    alert_rule_test:
      - {eval_time: 1h, alertname: SurehookDeadLettersGrowing}
      - eval_time: 2h1m
        alertname: SurehookDeadLettersGrowing
        exp_alerts:
          - exp_labels: {severity: warning, event_class: inbound}
            exp_annotations:
              summary: "60 deliveries of class inbound failed in the last hour"
              description: "`surehook dead-letters list` shows the cause. Replay them before their events expire."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdeadlettersgrowing
      - {eval_time: 4h, alertname: SurehookDeadLettersGrowing} # they grow no longer

  - name: what waited for a webhook that was disabled
    interval: 1m
    input_series:
      - {series: 'surehook_ended_total{instance="a",code="endpoint_disabled"}', values: '0x60 0+2x60 120x120'}
      - {series: 'surehook_ended_total{instance="a",code="event_unavailable"}', values: '0x240'}
    alert_rule_test:
      - {eval_time: 1h, alertname: SurehookDeliveriesEnded}
      - eval_time: 2h1m
        alertname: SurehookDeliveriesEnded
        exp_alerts:
          - exp_labels: {severity: warning, code: endpoint_disabled}
            exp_annotations:
              summary: "120 deliveries ended in the last hour without an attempt: endpoint_disabled"
              description: "endpoint_disabled: enable the endpoint and replay them. event_unavailable: their tenant or partner was suspended for too long."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdeliveriesended

  - name: an outbox that nobody empties
    interval: 1m
    input_series:
      - {series: 'outbox_undispatched_age_seconds{instance="a"}', values: '0 0 0+60x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SurehookUndispatched}
      - eval_time: 7m
        alertname: SurehookUndispatched
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "An enqueued event has waited 5m 0s"
              description: "No delivery node is running, or the store rejects the event. Search the log for failures of the job outbox."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookundispatched

  - name: one delivery of ten takes up to two minutes
    interval: 1m
    input_series:
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="inbound",le="30"}', values: '0+90x60'}
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="inbound",le="60"}', values: '0+90x60'}
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="inbound",le="120"}', values: '0+100x60'}
      - {series: 'surehook_queue_delay_seconds_bucket{instance="a",event_class="inbound",le="+Inf"}', values: '0+100x60'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SurehookSlowDelivery}
      - eval_time: 30m
        alertname: SurehookSlowDelivery
        exp_alerts:
          - exp_labels: {severity: warning, event_class: inbound}
            exp_annotations:
              summary: "p95 of the wait for a first attempt in class inbound is 90 s"
              description: "Retried deliveries are excluded. Check surehook_oldest_due_seconds, surehook_in_flight and store_batch_seconds."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookslowdelivery

  - name: a secret that cannot be decrypted
    interval: 1m
    input_series:
      - {series: 'surehook_secret_unavailable_total{instance="a"}', values: '0x10 1x60'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SurehookSecretUnavailable}
      - eval_time: 12m
        alertname: SurehookSecretUnavailable
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Secrets cannot be decrypted: nothing is sent to their endpoints"
              description: "A node has the wrong master key, or a stored secret was altered. The log names the endpoints. Deliveries wait, unless their profile has a fixed schedule."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#secret_unavailable
      - {eval_time: 40m, alertname: SurehookSecretUnavailable}

  - name: a node that nobody buries
    interval: 1m
    input_series:
      - {series: 'surehook_node_leases{instance="a",state="live"}', values: '1x10'}
      - {series: 'surehook_node_leases{instance="a",state="expired"}', values: '0 1 0 1x7'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SurehookNodeGone}
      - eval_time: 6m
        alertname: SurehookNodeGone
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "1 node lease(s) expired, and their deliveries have not been released"
              description: "A running node releases them within a minute. Start one, or look for a transaction that locks rows of surehook.nodes."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehooknodegone

  - name: a node whose clock falls behind
    interval: 1m
    input_series:
      - {series: 'surehook_clock_offset_seconds{instance="a"}', values: '2x10'}
      - {series: 'surehook_clock_offset_seconds{instance="b"}', values: '0x3 -360x6'}
    alert_rule_test:
      - {eval_time: 3m, alertname: SurehookClockOffset}
      - {eval_time: 5m, alertname: SurehookClockOffset}
      - eval_time: 7m
        alertname: SurehookClockOffset
        exp_alerts:
          - exp_labels: {severity: warning, instance: b}
            exp_annotations:
              summary: "The clock of b differs from the database's by 6m 0s"
              description: "Receivers reject requests whose timestamp is a few minutes off. Check time synchronization on the node and on the database server."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookclockoffset

  - name: one node stops, then the other, and one returns
    interval: 1m
    input_series:
      - {series: 'surehook_in_flight{instance="a"}', values: '0 stale'}
      - {series: 'surehook_in_flight{instance="b"}', values: '0x9 stale _x4 0'}
    alert_rule_test:
      - {eval_time: 9m, alertname: SurehookDown}
      - {eval_time: 11m, alertname: SurehookDown}
      - eval_time: 12m
        alertname: SurehookDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No Surehook node is up"
              description: "No events are accepted or delivered. Check the processes and the scrape targets. A node that is waiting for its database at startup serves no metrics."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdown
      - {eval_time: 15m, alertname: SurehookDown}

  - name: one node loses its store briefly, and the other for good
    interval: 1m
    input_series:
      - {series: 'surehook_store_up{instance="a"}', values: '1 0 1x10'}
      - {series: 'surehook_store_up{instance="b"}', values: '1 0x10'}
    alert_rule_test:
      - {eval_time: 1m, alertname: SurehookStoreUnreachable}
      - eval_time: 2m
        alertname: SurehookStoreUnreachable
        exp_alerts:
          - exp_labels: {severity: critical, instance: b}
            exp_annotations:
              summary: "b cannot write to its store"
              description: "The node cannot accept events. Its /readyz response gives the cause. Check the database, the network and the disk."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookstoreunreachable

  - name: sources that are idle, that reconnect, or that one node works through
    interval: 1m
    input_series:
      - {series: 'surehook_source_state{instance="a",source="idle",state="running"}', values: '1x60'}
      - {series: 'surehook_source_state{instance="a",source="idle",state="disconnected"}', values: '0x20 1x4 0x35'}
      - {series: 'surehook_source_lag_messages{instance="a",source="idle"}', values: '0x40 3 0x19'}
      - {series: 'surehook_source_messages_total{instance="a",source="idle",result="accepted"}', values: '7x41 10x18'}
      - {series: 'surehook_source_lag_messages{instance="a",source="pay"}', values: '-1x60'}
      - {series: 'surehook_source_messages_total{instance="a",source="pay",result="accepted"}', values: '0x60'}
      - {series: 'surehook_source_lag_messages{instance="a",source="busy"}', values: '9000x60'}
      - {series: 'surehook_source_lag_messages{instance="b",source="busy"}', values: '9000x60'}
      - {series: 'surehook_source_messages_total{instance="a",source="busy",result="accepted"}', values: '0x60'}
      - {series: 'surehook_source_messages_total{instance="b",source="busy",result="skipped"}', values: '0+100x60'}
    alert_rule_test:
      - {eval_time: 20m, alertname: SurehookSourceStalled}
      - {eval_time: 25m, alertname: SurehookSourceStalled}
      - {eval_time: 41m, alertname: SurehookSourceStalled}
      - {eval_time: 1h, alertname: SurehookSourceStalled}

  - name: one node loses a broker, and another source cannot store its messages
    interval: 1m
    input_series:
      - {series: 'surehook_source_state{instance="a",source="orders",state="disconnected"}', values: '0x30'}
      - {series: 'surehook_source_state{instance="b",source="orders",state="disconnected"}', values: '0 1x19 0x9'}
      - {series: 'surehook_source_state{instance="a",source="jobs",state="blocked"}', values: '0 1x19 0x9'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SurehookSourceStalled}
      - eval_time: 11m
        alertname: SurehookSourceStalled
        exp_alerts:
          - exp_labels: {severity: critical, source: orders}
            exp_annotations:
              summary: "Source orders is stalled"
              description: "A node cannot reach the broker or store its messages, or messages wait and none is consumed. Run surehook sources list for the last error."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehooksourcestalled
          - exp_labels: {severity: critical, source: jobs}
            exp_annotations:
              summary: "Source jobs is stalled"
              description: "A node cannot reach the broker or store its messages, or messages wait and none is consumed. Run surehook sources list for the last error."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehooksourcestalled
      - {eval_time: 21m, alertname: SurehookSourceStalled}

  - name: a running source stops consuming while messages wait
    interval: 1m
    input_series:
      - {series: 'surehook_source_state{instance="a",source="orders",state="running"}', values: '1x40'}
      - {series: 'surehook_source_lag_messages{instance="a",source="orders"}', values: '50+10x40'}
      - {series: 'surehook_source_messages_total{instance="a",source="orders",result="accepted"}', values: '0+10x5 50x24 60+10x9'}
    alert_rule_test:
      - {eval_time: 15m, alertname: SurehookSourceStalled}
      - eval_time: 21m
        alertname: SurehookSourceStalled
        exp_alerts:
          - exp_labels: {severity: critical, source: orders}
            exp_annotations:
              summary: "Source orders is stalled"
              description: "A node cannot reach the broker or store its messages, or messages wait and none is consumed. Run surehook sources list for the last error."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehooksourcestalled
      - {eval_time: 32m, alertname: SurehookSourceStalled}

  - name: a full disk, on which small events still fit now and then
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="disk_full"}', values: '0 1 0 1x10'}
      - {series: 'surehook_store_up{instance="a"}', values: '1 0 1 0x10'}
    alert_rule_test:
      - {eval_time: 0m, alertname: SurehookDiskFull}
      - eval_time: 2m
        alertname: SurehookDiskFull
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "The store's disk is full: events get 503"
              description: "Enlarge the volume, or find the largest tenants with `surehook usage --top 10 --sort bytes --since 30d` or at /console/usage, and follow docs/full-disk.md. On PostgreSQL, /readyz stays 200, so that the console remains available."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#disk_full
      - {eval_time: 10m, alertname: SurehookStoreUnreachable}

  - name: events fail although the health check passes
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="store_failing"}', values: '0 1x10'}
      - {series: 'surehook_store_up{instance="a"}', values: '1x11'}
    alert_rule_test:
      - {eval_time: 2m, alertname: SurehookPublishFailing}
      - eval_time: 3m
        alertname: SurehookPublishFailing
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, code: store_failing}
            exp_annotations:
              summary: "a reaches its store, but cannot store events or their deliveries"
              description: "The log and the console's overview give the cause. Look for a lock on Surehook's tables, or a revoked privilege."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#store_failing

  - name: a pause raises one alert
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="paused"}', values: '0 1x30'}
      - {series: 'surehook_oldest_unsent_seconds{instance="a"}', values: '0+60x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SurehookPaused}
      - eval_time: 30m
        alertname: SurehookPaused
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "The installation is paused: events are accepted, but nothing is sent"
              description: "Run surehook status to see who paused it, why, and when pending deliveries begin to expire."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#paused
      - {eval_time: 30m, alertname: SurehookBacklogOld}

  - name: only an API node is left
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="no_delivering_node"}', values: '0 1x10'}
    alert_rule_test:
      - {eval_time: 2m, alertname: SurehookNoDeliveringNode}
      - eval_time: 3m
        alertname: SurehookNoDeliveringNode
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No delivering node is running: accepted events are waiting"
              description: "Only nodes with --deliver=false are up. Start a delivering node, or read its log."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#no_delivering_node

  - name: one endpoint is stalled while others get attempts
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="deliveries_stalled"}', values: '0x10 1x20'}
      - {series: 'webhook_attempts_total{instance="a",result="succeeded"}', values: '0+5x30'}
    alert_rule_test:
      - {eval_time: 12m, alertname: SurehookBacklogStalled}
      - eval_time: 14m
        alertname: SurehookBacklogStalled
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Due deliveries get no attempts, although their receivers were working"
              description: "GET /v1/problems names the endpoints. Read the other problems and the log of each delivering node."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#deliveries_stalled

  - name: an ordered endpoint falls behind by 40 s each minute
    interval: 1m
    input_series:
      - {series: 'surehook_oldest_unsent_seconds{instance="a"}', values: '0+40x30'}
      - {series: 'webhook_attempts_total{instance="a",result="succeeded"}', values: '0+60x30'}
    alert_rule_test:
      - {eval_time: 12m, alertname: SurehookBacklogOld}
      - {eval_time: 30m, alertname: SurehookBacklogStalled}
      - eval_time: 15m
        alertname: SurehookBacklogOld
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A delivery has waited 10m 0s for its first attempt"
              description: "An endpoint gets events faster than it takes them, or an ordered endpoint is retrying an earlier event. The waiting_reason of the pending deliveries gives the cause."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookbacklogold

  - name: retention stops succeeding
    interval: 1m
    input_series:
      - {series: 'surehook_job_last_success_age_seconds{instance="a",name="retention"}', values: '0+60x420'}
      - {series: 'surehook_job_last_success_age_seconds{instance="a",name="outbox"}', values: '0x420'}
    alert_rule_test:
      - {eval_time: 6h, alertname: SurehookRetentionOverdue}
      - eval_time: 7h
        alertname: SurehookRetentionOverdue
        exp_alerts:
          - exp_labels: {severity: critical, name: retention, instance: a}
            exp_annotations:
              summary: "The job retention has not succeeded for 7h 0m 0s"
              description: "Expired data stays, and the disk fills. GET /v1/problems on the node that reports this metric gives the cause."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookretentionoverdue

  - name: retention fails because a day cannot be dropped
    interval: 1m
    input_series:
      - {series: 'surehook_job_last_success_age_seconds{instance="a",name="retention"}', values: '0+60x40'}
      - {series: 'surehook_job_last_success_age_seconds{instance="a",name="tenant retention"}', values: '0+60x40'}
      - {series: 'surehook_problem{instance="a",code="job_failing"}', values: '0 1x40'}
    alert_rule_test:
      - {eval_time: 20m, alertname: SurehookRetentionOverdue}
      - eval_time: 30m
        alertname: SurehookRetentionOverdue
        exp_alerts:
          - exp_labels: {severity: critical, name: retention, instance: a}
            exp_annotations:
              summary: "The job retention has not succeeded for 30m 0s"
              description: "Expired data stays, and the disk fills. GET /v1/problems on the node that reports this metric gives the cause."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookretentionoverdue

  - name: settings differ during a rolling restart, and later for good
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="settings_differ"}', values: '1x10 0x10 1x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SurehookSettingsDiffer}
      - eval_time: 45m
        alertname: SurehookSettingsDiffer
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "The nodes have different settings, or a retention period is missing"
              description: "GET /v1/problems names the settings and the nodes. The longest retention applies meanwhile."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#settings_differ

  - name: a job fails on a node that reaches its store, and on one that does not
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="job_failing"}', values: '0 1x10'}
      - {series: 'surehook_problem{instance="b",code="job_failing"}', values: '0 1x10'}
      - {series: 'surehook_store_up{instance="b"}', values: '1 0x10'}
    alert_rule_test:
      - {eval_time: 0m, alertname: SurehookJobFailing}
      - {eval_time: 5m, alertname: SurehookJobFailing}
      - eval_time: 6m
        alertname: SurehookJobFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: job_failing}
            exp_annotations:
              summary: "A background job keeps failing on a"
              description: "GET /v1/problems names the job, and the log gives the cause. Look for a lock on Surehook's tables, or a revoked privilege."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#job_failing

  - name: a node loses its name servers
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="resolver_unreachable"}', values: '0 1x10'}
    alert_rule_test:
      - {eval_time: 2m, alertname: SurehookCannotSend}
      - eval_time: 3m
        alertname: SurehookCannotSend
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, code: resolver_unreachable}
            exp_annotations:
              summary: "a cannot send to some endpoints: resolver_unreachable"
              description: "GET /v1/problems on that node gives the cause. Deliveries wait, unless their profile has a fixed schedule."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookcannotsend

  - name: a clock steps
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="clock_untrusted"}', values: '0 1x10'}
    alert_rule_test:
      - {eval_time: 0m, alertname: SurehookClockUntrusted}
      - {eval_time: 2m, alertname: SurehookClockUntrusted}
      - eval_time: 3m
        alertname: SurehookClockUntrusted
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: clock_untrusted}
            exp_annotations:
              summary: "a does not trust its clock, and holds back expiry and disabling"
              description: "The clock stepped, differs from the database's, or follows long downtime. Check the time now: a steady clock is trusted after 30 minutes, even if it is wrong."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#clock_untrusted

  - name: deliveries expire before a node's first scrape, and again later
    interval: 1m
    input_series:
      - {series: 'surehook_expired_deliveries_total{instance="a"}', values: '5x100 8x100'}
    alert_rule_test:
      - eval_time: 1m
        alertname: SurehookDeliveriesExpired
        exp_alerts: &expired
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Deliveries were still pending when their events expired"
              description: "Search the log for 'pending deliveries expired' to find the endpoints. Resume or delete them, or keep events for longer."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdeliveriesexpired
      - {eval_time: 90m, alertname: SurehookDeliveriesExpired}
      - {eval_time: 102m, alertname: SurehookDeliveriesExpired, exp_alerts: *expired}

  - name: the SMTP server is down
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="email_failing"}', values: '0 1x20'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SurehookEmailFailing}
      - eval_time: 11m
        alertname: SurehookEmailFailing
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Email cannot be sent: the SMTP server is down or refuses Surehook"
              description: "Owners are not told of failing endpoints. The log and the console's overview give the server's error. The messages stay queued."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#email_failing

  - name: a broken transform fills the budget for refusals
    interval: 1m
    input_series:
      - {series: 'surehook_source_refusal_budget_ratio{instance="a",source="code",limit="space"}', values: '0.4x4 0.6x4 0x4'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SurehookSourceRefusalsAtRisk}
      - eval_time: 7m
        alertname: SurehookSourceRefusalsAtRisk
        exp_alerts:
          - exp_labels: {severity: warning, source: code, limit: space}
            exp_annotations:
              summary: "The refused messages of source code have used 60% of their space limit"
              description: "Without room, a broker source stops and a refused webhook gets 503. Correct the source, and run surehook sources reprocess or discard."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#refusals_at_risk
      - {eval_time: 11m, alertname: SurehookSourceRefusalsAtRisk}

  - name: an outbox table has refused rows until they are corrected
    interval: 1m
    input_series:
      - {series: 'surehook_source_refused_rows{instance="reader",source="shop"}', values: '0x4 3x4 0x4'}
      - {series: 'surehook_source_refused_rows{instance="standby",source="shop"}', values: '0x14'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SurehookOutboxRowsRefused}
      - eval_time: 7m
        alertname: SurehookOutboxRowsRefused
        exp_alerts:
          - exp_labels: {severity: warning, source: shop}
            exp_annotations:
              summary: "The outbox table of source shop has refused rows: 3"
              description: "Their events are not delivered. surehook sources refusals gives the reasons. Delete the rows, or correct them and run surehook sources reprocess."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#outbox_rows_refused
      - {eval_time: 11m, alertname: SurehookOutboxRowsRefused}

  - name: enqueued events are refused until they are corrected
    interval: 1m
    input_series:
      - {series: 'surehook_problem{instance="a",code="enqueued_events_refused"}', values: '0x4 1x4 0x4'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SurehookEnqueuedEventsRefused}
      - eval_time: 7m
        alertname: SurehookEnqueuedEventsRefused
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "Events that were enqueued in a transaction have failed"
              description: "They are kept, but not delivered. Usually their tenant is missing. The log has each event's ID and the reason."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#enqueued_events_refused
      - {eval_time: 11m, alertname: SurehookEnqueuedEventsRefused}

  - name: a source has the wrong password
    interval: 1m
    input_series:
      - {series: 'surehook_source_failure{instance="a",source="orders",reason="credentials"}', values: '0 1x20'}
      - {series: 'surehook_source_state{instance="a",source="orders",state="disconnected"}', values: '0 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: SurehookSourceFailing}
      - eval_time: 6m
        alertname: SurehookSourceFailing
        exp_alerts:
          - exp_labels: {severity: critical, source: orders, reason: credentials}
            exp_annotations:
              summary: "Source orders is failing: credentials"
              description: "The log, the console's overview and surehook sources list give the error."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#source_failing
      - {eval_time: 15m, alertname: SurehookSourceStalled}

  - name: the only reader of an outbox table is killed, and its source is retired later
    interval: 15s
    input_series:
      # a is killed at 45s. b and c report it 70 s later at the latest.
      - {series: 'surehook_source_state{instance="a",source="shop",state="running"}', values: '1x3 stale'}
      - {series: 'surehook_source_lag_messages{instance="a",source="shop"}', values: '5x3 stale'}
      - {series: 'surehook_source_failure{instance="b",source="shop",reason="stopped"}', values: '_x8 1x71 stale'}
      - {series: 'surehook_source_failure{instance="c",source="shop",reason="stopped"}', values: '_x8 1x71 stale'}
    alert_rule_test:
      - {eval_time: 1m, alertname: SurehookOutboxUnread}
      - eval_time: 2m
        alertname: SurehookOutboxUnread
        exp_alerts:
          - exp_labels: {severity: critical, source: shop}
            exp_annotations:
              summary: "No node reads the outbox table of source shop"
              description: "New rows wait in the table. Start a node with this source, or run surehook sources retire if you removed it on purpose."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookoutboxunread
      - {eval_time: 19m, alertname: SurehookOutboxSecondReader}
      - {eval_time: 19m, alertname: SurehookSourceFailing}
      - {eval_time: 19m, alertname: SurehookSourceStalled}
      - {eval_time: 20m, alertname: SurehookOutboxUnread}

  - name: another installation drains an outbox table for 20 minutes
    interval: 15s
    input_series:
      # It starts at 30s, and a reports it 30 s later.
      - {series: 'surehook_source_failure{instance="a",source="shop",reason="second_reader"}', values: '0x3 1x79 0x20'}
      - {series: 'surehook_source_state{instance="a",source="shop",state="blocked"}', values: '0x3 1x79 0x20'}
      - {series: 'surehook_source_failure{instance="b",source="shop",reason="second_reader"}', values: '0x104'}
    alert_rule_test:
      - {eval_time: 0m, alertname: SurehookOutboxSecondReader}
      - eval_time: 1m
        alertname: SurehookOutboxSecondReader
        exp_alerts:
          - exp_labels: {severity: critical, source: shop}
            exp_annotations:
              summary: "The outbox table of source shop has a second reader"
              description: "Another installation or source takes some of its events, or this store is new or a copy and refuses to read. surehook sources list says which. Stop the reader that should not run."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookoutboxsecondreader
      - {eval_time: 20m, alertname: SurehookOutboxUnread}
      - {eval_time: 20m, alertname: SurehookSourceFailing}
      - {eval_time: 20m, alertname: SurehookSourceStalled}
      - {eval_time: 21m, alertname: SurehookOutboxSecondReader}
      - {eval_time: 21m, alertname: SurehookSourceStalled}

  - name: a store failure that sources meet fires one alert for each node
    interval: 1m
    input_series:
      # Only the sources fail on a, and the API too on b. c cannot reach its store, and d has a full disk.
      - {series: 'surehook_source_failure{instance="a",job="s",source="orders",reason="store"}', values: '1x20'}
      - {series: 'surehook_source_failure{instance="a",job="s",source="jobs",reason="store"}', values: '1x20'}
      - {series: 'surehook_source_state{instance="a",job="s",source="orders",state="blocked"}', values: '1x20'}
      - {series: 'surehook_problem{instance="a",job="s",code="store_failing"}', values: '0x20'}
      - {series: 'surehook_source_failure{instance="b",job="s",source="orders",reason="store"}', values: '1x20'}
      - {series: 'surehook_problem{instance="b",job="s",code="store_failing"}', values: '1x20'}
      - {series: 'surehook_source_failure{instance="c",job="s",source="orders",reason="store"}', values: '1x20'}
      - {series: 'surehook_store_up{instance="c",job="s"}', values: '0x20'}
      - {series: 'surehook_source_failure{instance="d",job="s",source="orders",reason="store"}', values: '1x20'}
      - {series: 'surehook_problem{instance="d",job="s",code="disk_full"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 15m, alertname: SurehookSourceFailing}
      - {eval_time: 15m, alertname: SurehookSourceStalled}
      - eval_time: 15m
        alertname: SurehookPublishFailing
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, job: s, code: store_failing}
            exp_annotations:
              summary: "a reaches its store, but cannot store events or their deliveries"
              description: "The log and the console's overview give the cause. Look for a lock on Surehook's tables, or a revoked privilege."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#store_failing
          - exp_labels: {severity: critical, instance: b, job: s, code: store_failing}
            exp_annotations:
              summary: "b reaches its store, but cannot store events or their deliveries"
              description: "The log and the console's overview give the cause. Look for a lock on Surehook's tables, or a revoked privilege."
              runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#store_failing

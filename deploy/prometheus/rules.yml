# Alerts on Surehook's metrics (docs/metrics.md). Load it by rule_files in
# prometheus.yml. Figures of the store are the same on every node, hence max;
# figures of a process are summed.
groups:
  - name: surehook
    rules:
      # Every node exports this gauge, whatever its role and the name of its job. If
      # Prometheus scrapes several installations or a log relay, add a job selector.
      - alert: SurehookDown
        expr: absent(surehook_in_flight)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No Surehook node is up"
          description: "No events are accepted or delivered. Check the processes and the scrape targets. A node that is waiting for its database at startup serves no metrics."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdown

      - alert: SurehookStoreUnreachable
        expr: surehook_store_up == 0 unless on (instance) surehook_problem{code="disk_full"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write to its store"
          description: "The node cannot accept events. Its /readyz response gives the cause. Check the database, the network and the disk."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookstoreunreachable

      - alert: SurehookDiskFull
        expr: max(max_over_time(surehook_problem{code="disk_full"}[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "The store's disk is full: events get 503"
          description: "Enlarge the volume, or find the largest tenants with `surehook usage --top 10 --sort bytes --since 30d` or at /console/usage, and follow docs/full-disk.md. On PostgreSQL, /readyz stays 200, so that the console remains available."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#disk_full

      # A source also stores its position and its refused messages, which the problem does not cover.
      # label_replace gives both cases the same labels, so that a node has one alert.
      - alert: SurehookPublishFailing
        expr: |
          (
            surehook_problem{code="store_failing"} == 1
            or (
              label_replace(max without (source, reason) (surehook_source_failure{reason="store"}), "code", "store_failing", "", "") > 0
              unless on (instance) surehook_problem{code="disk_full"} == 1
            )
          ) unless on (instance) surehook_store_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches its store, but cannot store events or their deliveries"
          description: "The log and the console's overview give the cause. Look for a lock on Surehook's tables, or a revoked privilege."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#store_failing

      - alert: SurehookPaused
        expr: max(surehook_problem{code="paused"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The installation is paused: events are accepted, but nothing is sent"
          description: "Run surehook status to see who paused it, why, and when pending deliveries begin to expire."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#paused

      - alert: SurehookNoDeliveringNode
        expr: max(surehook_problem{code="no_delivering_node"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No delivering node is running: accepted events are waiting"
          description: "Only nodes with --deliver=false are up. Start a delivering node, or read its log."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#no_delivering_node

      - alert: SurehookBacklogStalled
        expr: max(surehook_problem{code="deliveries_stalled"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Due deliveries get no attempts, although their receivers were working"
          description: "GET /v1/problems names the endpoints. Read the other problems and the log of each delivering node."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#deliveries_stalled

      # One slow receiver can cause this alert, so it does not page.
      - alert: SurehookBacklogOld
        expr: max(surehook_oldest_unsent_seconds) > 300 unless on () surehook_problem{code="paused"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A delivery has waited {{ $value | humanizeDuration }} for its first attempt"
          description: "An endpoint gets events faster than it takes them, or an ordered endpoint is retrying an earlier event. The waiting_reason of the pending deliveries gives the cause."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookbacklogold

      # A run may take hours, so the shorter limit applies only while a job is failing.
      - alert: SurehookRetentionOverdue
        expr: |
          surehook_job_last_success_age_seconds{name=~".*retention"} > 6 * 3600
          or surehook_job_last_success_age_seconds{name="retention"} > 1200 and on (instance) surehook_problem{code="job_failing"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The job {{ $labels.name }} has not succeeded for {{ $value | humanizeDuration }}"
          description: "Expired data stays, and the disk fills. GET /v1/problems on the node that reports this metric gives the cause."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookretentionoverdue

      - alert: SurehookSettingsDiffer
        expr: max(surehook_problem{code="settings_differ"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The nodes have different settings, or a retention period is missing"
          description: "GET /v1/problems names the settings and the nodes. The longest retention applies meanwhile."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#settings_differ

      - alert: SurehookJobFailing
        expr: surehook_problem{code="job_failing"} == 1 unless on (instance) surehook_store_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A background job keeps failing on {{ $labels.instance }}"
          description: "GET /v1/problems names the job, and the log gives the cause. Look for a lock on Surehook's tables, or a revoked privilege."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#job_failing

      - alert: SurehookCannotSend
        expr: surehook_problem{code=~"resolver_unreachable|proxy_unreachable|destination_unknown|profile_missing|endpoint_damaged"} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot send to some endpoints: {{ $labels.code }}"
          description: "GET /v1/problems on that node gives the cause. Deliveries wait, unless their profile has a fixed schedule."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookcannotsend

      - alert: SurehookClockUntrusted
        expr: surehook_problem{code="clock_untrusted"} == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not trust its clock, and holds back expiry and disabling"
          description: "The clock stepped, differs from the database's, or follows long downtime. Check the time now: a steady clock is trusted after 30 minutes, even if it is wrong."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#clock_untrusted

      - alert: SurehookDeliveriesExpired
        expr: sum(increase(surehook_expired_deliveries_total[1h])) > 0 or sum(surehook_expired_deliveries_total unless surehook_expired_deliveries_total offset 1h) > 0
        labels: {severity: warning}
        annotations:
          summary: "Deliveries were still pending when their events expired"
          description: "Search the log for 'pending deliveries expired' to find the endpoints. Resume or delete them, or keep events for longer."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdeliveriesexpired

      - alert: SurehookEmailFailing
        expr: max(surehook_problem{code="email_failing"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Email cannot be sent: the SMTP server is down or refuses Surehook"
          description: "Owners are not told of failing endpoints. The log and the console's overview give the server's error. The messages stay queued."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#email_failing

      - alert: SurehookWebhookFailing
        expr: max(surehook_webhooks_failing) > 0
        for: 10m # a retry after 5 minutes may end a short outage
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} endpoint(s) are failing"
          description: "Their deliveries are being retried. Find them with `surehook endpoints list --state failing`, and tell their owners before they are disabled."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookwebhookfailing

      - alert: SurehookSSRFBlocked
        expr: sum(increase(webhook_ssrf_blocked_total[1h])) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} attempts in an hour were blocked by the SSRF guard"
          description: "An endpoint resolves to a private address. Search the log for ssrf_blocked to find it."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookssrfblocked

      - alert: SurehookDeadLettersGrowing
        expr: sum by (event_class) (increase(webhook_dead_total[1h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} deliveries of class {{ $labels.event_class }} failed in the last hour"
          description: "`surehook dead-letters list` shows the cause. Replay them before their events expire."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdeadlettersgrowing

      - alert: SurehookDeliveriesEnded
        expr: sum by (code) (increase(surehook_ended_total[1h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} deliveries ended in the last hour without an attempt: {{ $labels.code }}"
          description: "endpoint_disabled: enable the endpoint and replay them. event_unavailable: their tenant or partner was suspended for too long."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookdeliveriesended

      - alert: SurehookUndispatched
        expr: max(outbox_undispatched_age_seconds) > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "An enqueued event has waited {{ $value | humanizeDuration }}"
          description: "No delivery node is running, or the store rejects the event. Search the log for failures of the job outbox."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookundispatched

      # One slow receiver with a twentieth of the traffic can cause this alert, so it does not page.
      - alert: SurehookSlowDelivery
        expr: |
          histogram_quantile(0.95, sum by (le, event_class) (rate(surehook_queue_delay_seconds_bucket[15m]))) > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p95 of the wait for a first attempt in class {{ $labels.event_class }} is {{ $value | printf \"%.0f\" }} s"
          description: "Retried deliveries are excluded. Check surehook_oldest_due_seconds, surehook_in_flight and store_batch_seconds."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookslowdelivery

      - alert: SurehookSecretUnavailable
        expr: sum(increase(surehook_secret_unavailable_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Secrets cannot be decrypted: nothing is sent to their endpoints"
          description: "A node has the wrong master key, or a stored secret was altered. The log names the endpoints. Deliveries wait, unless their profile has a fixed schedule."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#secret_unavailable

      - alert: SurehookNodeGone
        expr: max(surehook_node_leases{state="expired"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} node lease(s) expired, and their deliveries have not been released"
          description: "A running node releases them within a minute. Start one, or look for a transaction that locks rows of surehook.nodes."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehooknodegone

      - alert: SurehookClockOffset
        expr: abs(surehook_clock_offset_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the database's by {{ $value | humanizeDuration }}"
          description: "Receivers reject requests whose timestamp is a few minutes off. Check time synchronization on the node and on the database server."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookclockoffset

      # The store's own alerts cover the reason "store", and the next two rules their own reasons.
      - alert: SurehookSourceFailing
        expr: max by (source, reason) (surehook_source_failure{reason!~"store|stopped|second_reader"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Source {{ $labels.source }} is failing: {{ $labels.reason }}"
          description: "The log, the console's overview and surehook sources list give the error."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#source_failing

      # A node waits a minute before it reports this, so the rule does not wait again.
      - alert: SurehookOutboxUnread
        expr: max by (source) (surehook_source_failure{reason="stopped"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "No node reads the outbox table of source {{ $labels.source }}"
          description: "New rows wait in the table. Start a node with this source, or run surehook sources retire if you removed it on purpose."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookoutboxunread

      # Every further minute sends more events to the wrong store.
      - alert: SurehookOutboxSecondReader
        expr: max by (source) (surehook_source_failure{reason="second_reader"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "The outbox table of source {{ $labels.source }} has a second reader"
          description: "Another installation or source takes some of its events, or this store is new or a copy and refuses to read. surehook sources list says which. Stop the reader that should not run."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehookoutboxsecondreader

      - alert: SurehookSourceRefusalsAtRisk
        expr: max by (source, limit) (surehook_source_refusal_budget_ratio) >= 0.5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The refused messages of source {{ $labels.source }} have used {{ $value | humanizePercentage }} of their {{ $labels.limit }} limit"
          description: "Without room, a broker source stops and a refused webhook gets 503. Correct the source, and run surehook sources reprocess or discard."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#refusals_at_risk

      - alert: SurehookOutboxRowsRefused
        expr: max by (source) (surehook_source_refused_rows) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The outbox table of source {{ $labels.source }} has refused rows: {{ $value }}"
          description: "Their events are not delivered. surehook sources refusals gives the reasons. Delete the rows, or correct them and run surehook sources reprocess."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#outbox_rows_refused

      - alert: SurehookEnqueuedEventsRefused
        expr: max(surehook_problem{code="enqueued_events_refused"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Events that were enqueued in a transaction have failed"
          description: "They are kept, but not delivered. Usually their tenant is missing. The log has each event's ID and the reason."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#enqueued_events_refused

      - alert: SurehookSourceStalled
        expr: |
          (
            max by (source) (surehook_source_state{state!="running"}) > 0
            or (max by (source) (surehook_source_lag_messages) > 0 unless sum by (source) (increase(surehook_source_messages_total[5m])) > 0)
          ) unless max by (source) (surehook_source_failure) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Source {{ $labels.source }} is stalled"
          description: "A node cannot reach the broker or store its messages, or messages wait and none is consumed. Run surehook sources list for the last error."
          runbook_url: https://github.com/surehook/surehook/blob/main/docs/alerts.md#surehooksourcestalled

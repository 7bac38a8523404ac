# Alerts on Surehook's metrics (docs/metrics.md). Load it by rule_files in
# prometheus.yml. Figures of the store are the same on every node, hence max;
# figures of a process are summed.
groups:
  - name: surehook
    rules:
      - alert: SurehookWebhookFailing
        expr: max(surehook_webhooks_failing) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} webhook(s) have failed 10 or more times in a row"
          description: "Their deliveries wait and are tried again. `surehook webhooks list` names them; tell their owners before they are disabled."

      - alert: SurehookSSRFBlocked
        expr: sum(increase(webhook_ssrf_blocked_total[1h])) > 20
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} attempts in an hour led to addresses that the guard refuses"
          description: "Somebody's name points to a private address, by mistake or to look around. The log has the webhook ids: code=ssrf_blocked."

      - alert: SurehookDeadLettersGrowing
        expr: sum by (event_class) (increase(webhook_dead_total[1h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} deliveries of class {{ $labels.event_class }} died in the last hour"
          description: "`surehook dead-letters list` says why. They can be replayed while their events are kept."

      - alert: SurehookDeliveriesEnded
        expr: sum by (code) (increase(surehook_ended_total[1h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} deliveries ended in the last hour without an attempt: {{ $labels.code }}"
          description: "endpoint_disabled: they waited for a webhook that was disabled; replay them once it is enabled. event_unavailable: their partner was suspended for too long."

      - alert: SurehookUndispatched
        expr: max(outbox_undispatched_age_seconds) > 60
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "An event has waited {{ $value | humanizeDuration }} for its fan-out"
          description: "No node that delivers takes events out of the outbox, or the store refuses them. The log says: the outbox couldn't be fanned out."

      - alert: SurehookSlowDelivery
        expr: |
          histogram_quantile(0.95, sum by (le, event_class) (rate(webhook_delivery_latency_seconds_bucket{first_attempt="succeeded"}[15m]))) > 30
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "p95 from event to delivery of class {{ $labels.event_class }} is {{ $value | printf \"%.0f\" }} s"
          description: "Receivers that failed at first don't count, so it is ours: look at surehook_oldest_due_seconds, surehook_in_flight and store_batch_seconds."

      - alert: SurehookSecretUnavailable
        expr: sum(increase(surehook_secret_unavailable_total[15m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Secrets can't be unsealed: attempts fail with secret_unavailable"
          description: "A node runs with another master key, or a stored secret was altered. The log names the webhooks; their deliveries are tried again."

      - alert: SurehookNodeGone
        expr: max(surehook_node_leases{state="expired"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} node(s) are gone without a word and nobody frees their deliveries"
          description: "A node that lives does so within a minute. Start one, or look for a transaction that holds rows of surehook.nodes."

      - alert: SurehookClockOffset
        expr: abs(surehook_clock_offset_seconds) > 30
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the database's by {{ $value | humanizeDuration }}"
          description: "Receivers reject requests whose timestamp is a few minutes off. Check time synchronization on the node and on the database server."

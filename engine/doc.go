// Package engine is Surehook as a library: it accepts events and delivers them as webhooks
// from inside your program.
//
//	store, _ := sqlite.Open(ctx, "surehook.db", sqlite.Options{})
//	e, _ := engine.New(engine.Options{Store: store, MasterKeys: keys})
//	_ = e.Start(ctx)
//	defer e.Stop(ctx)
//	receipt, err := e.Publish(ctx, surehook.Event{Tenant: "acme", Type: "order.paid", Data: body})
//
// An accepted event is delivered at least once to every endpoint that matched when it was
// accepted, or becomes a dead letter that can be replayed, unless the endpoint is deleted or the
// event is erased or expires first. That holds across crashes of the process and, with a store
// that syncs, of the machine. An event is accepted when [Engine.Publish] returns no error.
// [Engine.Enqueue] accepts or rejects each event separately, so its nil error is not enough:
// the Err of the event's [Receipt] must be nil too.
//
// The engine checks no permissions. An [Actor] only names the caller in the audit log.
//
// # Run an engine
//
//   - Start and stop: [New], [Engine.Start], [Engine.Stop], [Engine.Alive]
//   - List events, attempts and dead letters: [Engine.Store]
//   - Replace certificates: [Engine.SetTLS]
//   - Monitor: [Engine.Stats], [Engine.Lanes], [Engine.LaneStats], [Engine.StoreFailure], [Engine.HandoffsLost]
//
// # Publish events
//
//   - Publish: [Engine.Publish], [Engine.Enqueue]
//   - Cancel a scheduled event: [Engine.CancelEvent]
//   - Cancel pending deliveries: [Engine.CancelDeliveries]
//   - Erase events' data: [Engine.Erase]
//
// # Manage endpoints
//
//   - Register: [Engine.CreateWebhook], [Engine.UpdateWebhook], [Engine.DeleteWebhook]
//   - Send in another sender's format: [Engine.PutProfile], [Engine.Profile], [Engine.Profiles], [Engine.DeleteProfile]
//   - Keep endpoints in a file: [Engine.Declare]
//   - Rotate secrets: [Engine.RotateSecret], [Engine.RotateSecretTo], [Engine.SetSecret], [Engine.RevokePrevious]
//   - Test: [Engine.TestWebhook], [Engine.SendTest], [Engine.Preview]
//   - Set up an IAM role: [Engine.ExternalID], [Engine.AWSPrincipal]
//   - Explain a delivery: [Engine.SentRequest], [Engine.WaitingReason], [Engine.EndpointWaitingReason]
//
// # Send events again
//
//   - Replay now: [Engine.Replay], [Engine.ReplayDeadLetters]
//   - Replay in the background: [Engine.StartReplay], [Engine.CancelReplay]
//   - Recover from an outage: [Engine.CountUndelivered], [Engine.SendUndelivered], [Engine.UndeliveredProgress], [Engine.Skipped]
//
// # Stop deliveries
//
//   - All of them, for a while: [Engine.Pause], [Engine.Resume], [Engine.Paused]
//
// A store that was restored from a backup starts paused.
//
// # Pull events
//
//   - From an endpoint: [Engine.Pull], [Engine.Ack], [Engine.InboxState], [Engine.PullStats]
//   - From a session: [Engine.OpenSession], [Engine.PullSession], [Engine.AckSession], [Engine.CloseSession]
//   - Watch subjects: [Engine.NewID], [Engine.CreateSentinel], [Engine.ChangeSentinelSecret], [Engine.RemoveSentinel]
//
// # Manage tenants
//
//   - Tenants: [Engine.PutTenant], [Engine.UpdateTenant], [Engine.DeleteTenant], [Engine.OffboardTenant]
//   - Partners: [Engine.PutPartner], [Engine.DeletePartner]
//
// # Only for the server
//
// Surehook's server needs these methods, and a program that embeds the engine does not.
// They can change in any release.
//
//   - Other ways in: [Engine.EnqueueValidated], [Engine.EnqueueFromSource], [Engine.EnqueueObserved]
//   - Dry runs: [Engine.CheckEvent], [Engine.CheckWebhook], [Engine.CheckUpdate], [Engine.CheckURL], [Engine.CheckReplay],
//     [Engine.CheckSentinel], [Engine.PatchTo], [Engine.IsCurrentSecret], [Engine.Matching], [Engine.Subscribed]
//   - The Svix API: [Engine.Application], [Engine.SaveApplication], [Engine.DeleteApplication], [Engine.CreateSvixWebhook],
//     [Engine.CheckSvixWebhook], [Engine.RotateSvixSecret], [Engine.ReadSecret], [Engine.Resend], [Engine.StartTask]
//   - Authorization: [Engine.TenantID], [Engine.CachedTenantID], [Engine.TenantSuspended], [Engine.UntilSuspended],
//     [Engine.Partner], [Engine.PartnerOf], [Engine.NamePartner], [Engine.Acknowledge], [Engine.AcknowledgeSession]
//   - Responses and pages: [Engine.Endpoint], [Engine.Held], [Engine.EffectiveLimits], [Engine.Adaptive], [Engine.DefaultProfile],
//     [Engine.DestinationTypes], [Engine.MaxEventBytes], [Engine.ExampleRequest], [Engine.SentinelCounts]
//   - Other: [Engine.ReplayEvents], [Engine.ChangeSentinel], [Engine.SealAnswer], [Engine.OpenAnswer]
package engine

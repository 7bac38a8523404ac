package layout

// Notes are the notes that a page shows after a change, by what its URL says.
var Notes = map[string]string{
	"created":     "Endpoint created.",
	"saved":       "Changes saved.",
	"paused":      "Endpoint paused.",
	"resumed":     "Endpoint resumed. Pending deliveries are being sent.",
	"sending":     "Deliveries resumed.",
	"enabled":     "Endpoint enabled.",
	"disabled":    "Endpoint disabled.",
	"deleted":     "Deleted.",
	"rotated":     "Signing secret rotated.",
	"secondary":   "The secondary signature now uses the new signing secret.",
	"revoked":     "The previous secret no longer signs requests.",
	"key":         "API key revoked.",
	"offboarded":  "Tenant offboarded. Its keys, sessions and endpoints have ended. To remove its data too, erase its events below.",
	"erased":      "The tenant’s events are erased. To remove its name and contacts too, delete the tenant below.",
	"unwatched":   "Sentinel paused.",
	"watched":     "Sentinel resumed.",
	"secret":      "Signing secret changed. The previous secret stays valid for 10 minutes.",
	"unwatching":  "Sentinel removed.",
	"closed":      "Session closed.",
	"started":     "Replay started. It continues if you leave this page.",
	"cancelled":   "Replay canceled. Deliveries that were already queued will still be sent.",
	"discarded":   "Discarded.",
	"unscheduled": "Event canceled. It will not be delivered.",
	"retried":     "Retry started. A row that is refused again returns to this list.",
}

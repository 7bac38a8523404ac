package engine

// socketLimits fits the requests in flight and the outbound connections, idle ones
// included, into the process's limit on open files (0 if there is none). A third
// of that limit is left for the API, the database and DNS lookups.
func socketLimits(maxInFlight, openFiles int) (requests, connections int) {
	connections = 2*maxInFlight + 64 // test deliveries and challenges do not count as in flight
	if openFiles == 0 {
		return maxInFlight, connections
	}
	return min(maxInFlight, max(openFiles/2, 1)), min(connections, max(openFiles*2/3, 1))
}

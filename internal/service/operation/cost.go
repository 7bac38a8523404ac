package operation

// Cost selects the resources that a call may use, and the budget that it waits for.
type Cost int

// The cost classes, from the cheapest to the most expensive.
const (
	undeclared Cost = iota
	// Publishing uses the reserved database connections, and never waits for a budget.
	Publishing
	// Change is a small write, or a call that waits for another system. It shares database
	// connections with lookups, but takes no turn, because it can be idle for a minute.
	Change
	// Lookup is a read that an index serves: one object, or one page.
	Lookup
	// Expensive is a call whose work grows with the stored data or with the caller's
	// expressions: a search, statistics, a replay or a preview.
	Expensive
	// Export is an Expensive call that returns the data of many events.
	Export
)

// CostOf returns the cost of a call that sets the given inputs.
func (s *Spec) CostOf(given []string) Cost {
	cost := s.Cost
	for _, input := range given {
		cost = max(cost, s.CostWith[input])
	}
	return cost
}

// searchesBy is the CostWith of a list whose filters examine rows that they do not return.
func searchesBy(filters ...string) map[string]Cost {
	costs := make(map[string]Cost, len(filters))
	for _, filter := range filters {
		costs[filter] = Expensive
	}
	return costs
}

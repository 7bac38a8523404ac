package status

var WorstEndpoints = (*Service).worstEndpoints

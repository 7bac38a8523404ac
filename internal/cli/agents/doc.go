// Package agents has the commands for AI agents: sentinel and mcp.
package agents

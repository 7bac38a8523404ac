// Package tenants has the tenants, partners and usage commands.
package tenants

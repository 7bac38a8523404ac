package uncompilable

var _ = missing

package accept

// SecretHeader reports whether a header's name suggests a credential or a signature.
func SecretHeader(name string) bool { return authenticates(FoldHeader(name)) }

module verifiers

go 1.27.0

require (
	github.com/google/go-github/v93 v93.0.0
	github.com/stripe/stripe-go/v85 v85.2.0
)

require github.com/google/go-querystring v1.2.0 // indirect

// Command verifiers checks the body on standard input with a vendor's library:
//
//	verifiers github|stripe SECRET HEADER_VALUE
//
// It is a separate module, so that Surehook does not depend on these libraries.
package main

import (
	"io"
	"log"
	"os"

	"github.com/google/go-github/v93/github"
	"github.com/stripe/stripe-go/v85/webhook"
)

func main() {
	body, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	format, secret, header := os.Args[1], os.Args[2], os.Args[3]
	if format == "github" {
		err = github.ValidateSignature(header, body, []byte(secret))
	} else {
		err = webhook.ValidatePayload(body, header, secret)
	}
	if err != nil {
		log.Fatal(err)
	}
}

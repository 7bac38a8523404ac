// Gh stands in for the GitHub CLI. It sends its arguments and environment to the test's
// server at FAKE_GITHUB, and prints the response. The tests start it hundreds of times,
// so it imports nothing that is slow to initialize.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
)

// result is the test's type played.
type result struct {
	Stdout, Stderr string
	Code           int
	Flood          int
}

func main() {
	r, err := ask()
	if err != nil {
		fmt.Fprintln(os.Stderr, "error connecting to api.github.com")
		os.Exit(1)
	}
	fmt.Fprint(os.Stdout, r.Stdout)
	fmt.Fprint(os.Stderr, r.Stderr)
	if _, err := os.Stdout.Write(bytes.Repeat([]byte("x"), r.Flood)); err != nil {
		os.Exit(1)
	}
	os.Exit(r.Code)
}

func ask() (r result, err error) {
	body, err := json.Marshal(map[string]any{"args": os.Args[1:], "env": os.Environ()})
	if err != nil {
		return r, err
	}
	response, err := http.Post(os.Getenv("FAKE_GITHUB")+"/run", "application/json", bytes.NewReader(body))
	if err != nil {
		return r, err
	}
	defer response.Body.Close()
	err = json.NewDecoder(response.Body).Decode(&r)
	return r, err
}
